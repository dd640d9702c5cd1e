import type { Diagnostic } from '@codemirror/lint';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Schema } from '../api/schema';
import { check } from './check';

const PAUSE_MILLISECONDS = 450;

/** The mistakes in the text, found when the user pauses. A new schema has it checked again. */
export function useDiagnostics(
  graph: string,
  text: string,
  schema: Schema | undefined,
): Diagnostic[] {
  const subject = useMemo(() => ({ graph, text, schema }), [graph, text, schema]);
  const [checked, setChecked] = useState<{ subject: object; diagnostics: Diagnostic[] }>();
  useEffect(() => {
    const controller = new AbortController();
    const timer = setTimeout(async () => {
      const diagnostics = await check(subject.graph, subject.text, controller.signal);
      if (!controller.signal.aborted) setChecked({ subject, diagnostics });
    }, PAUSE_MILLISECONDS);
    return () => {
      clearTimeout(timer);
      controller.abort();
    };
  }, [subject]);
  return useMemo(
    () => (checked?.subject === subject ? checked.diagnostics : []),
    [checked, subject],
  );
}
