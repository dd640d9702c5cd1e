import { useEffect, useState } from 'preact/hooks';
import { explained } from '../api/cypher';
import { runQuery, toApiError } from '../api/query';
import type { Schema } from '../api/schema';
import { type Question, questionsFor } from './questions';

/** The questions that the user may ask, or undefined while they are being checked. */
export function useQuestions(graph: string, schema: Schema): Question[] | undefined {
  const [found, setFound] = useState<{ schema: Schema; questions: Question[] }>();
  useEffect(() => {
    const controller = new AbortController();
    const checks = questionsFor(graph, schema).map(async (question) =>
      (await isRefused(graph, question, controller.signal)) ? [] : [question],
    );
    Promise.all(checks).then((allowed) => {
      if (!controller.signal.aborted) setFound({ schema, questions: allowed.flat() });
    });
    return () => controller.abort();
  }, [graph, schema]);
  return found?.schema === schema ? found.questions : undefined;
}

/** EXPLAIN needs the same privileges as the statement. */
function isRefused(graph: string, question: Question, signal: AbortSignal): Promise<boolean> {
  const { statement } = explained(question.statement);
  return runQuery({ graph, statement, readOnly: true, signal }).then(
    () => false,
    (cause) => toApiError(cause).code === 'Neo.ClientError.Security.Forbidden',
  );
}
