import { useEffect, useState } from 'preact/hooks';
import { isForbidden } from '../api/errors';
import { rightsFor } from '../api/needs';
import { requireRights } from '../api/rights';
import type { Schema } from '../api/schema';
import { type Question, questionsFor } from './questions';

/** The questions that the user may ask, or undefined while they are being checked. */
export function useQuestions(graph: string, schema: Schema): Question[] | undefined {
  const [found, setFound] = useState<{ schema: Schema; questions: Question[] }>();
  useEffect(() => {
    const controller = new AbortController();
    const checks = questionsFor(graph, schema).map(async (question) =>
      (await isRefused(graph, question)) ? [] : [question],
    );
    Promise.all(checks).then((allowed) => {
      if (!controller.signal.aborted) setFound({ schema, questions: allowed.flat() });
    });
    return () => controller.abort();
  }, [graph, schema]);
  return found?.schema === schema ? found.questions : undefined;
}

function isRefused(graph: string, { statement }: Question): Promise<boolean> {
  return requireRights(rightsFor(statement), graph).then(() => false, isForbidden);
}
