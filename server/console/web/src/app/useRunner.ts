// The runs that the user asks for. Only these can write, and only the user cancels them.
import { useEffect, useRef, useState } from 'preact/hooks';
import { runsPrivately } from '../api/cypher';
import { type ApiError, type QueryResult, runQuery, toApiError } from '../api/query';
import { parseParameters } from '../editor/parameters';
import { type Moment, toOptionalIso } from '../time/instant';
import type { Question } from './address';
import { drawsSchema, isPlainQuery, timeClauseOf } from './statement';

export interface Answer {
  question: Question;
  result: QueryResult;
  moment: Moment;
  /** A time clause in the statement replaces both times of the request, so the sliders do not apply. */
  timeClause: string;
  hasWritten: boolean;
  /** Whether the statement is run again when the moment changes. */
  isRepeatable: boolean;
  isDiagram: boolean;
}

export interface Runner {
  isRunning: boolean;
  error: ApiError | undefined;
  /** Whether the statement of a link was not run because it does more than read. */
  isWithheld: boolean;
  run(question: Question, moment: Moment, origin: 'user' | 'link'): void;
  cancel(): void;
}

const ROWS_MAX = 10_000;

async function answer(
  graph: string,
  question: Question,
  wanted: Moment,
  readOnly: boolean,
  signal: AbortSignal,
): Promise<Answer> {
  const { statement } = question;
  const timeClause = timeClauseOf(statement);
  const moment: Moment = timeClause ? {} : wanted;
  const result = await runQuery({
    graph,
    statement,
    parameters: parseParameters(question.parametersText),
    asOf: toOptionalIso(moment.at),
    validAt: toOptionalIso(moment.validAt),
    rowsMax: ROWS_MAX,
    readOnly,
    // A second run for the receipt could spend budget again.
    receipt: runsPrivately(statement),
    signal,
  });
  // Only a read is ever cut off before its summary.
  const hasWritten = (result.summary?.queryType ?? 'r') !== 'r' && !result.summary?.queryPlan;
  return {
    question,
    result,
    moment,
    timeClause: hasWritten ? '' : timeClause,
    hasWritten,
    isRepeatable: !hasWritten && isPlainQuery(statement),
    isDiagram: drawsSchema(statement),
  };
}

export function useRunner(graph: string, onAnswer: (answer: Answer) => void): Runner {
  const [state, setState] = useState<{ isRunning?: true; isWithheld?: true; error?: ApiError }>({});
  const current = useRef<AbortController | undefined>(undefined);
  const listener = useRef(onAnswer);
  listener.current = onAnswer;
  useEffect(() => () => current.current?.abort(), []);

  async function run(question: Question, moment: Moment, origin: 'user' | 'link'): Promise<void> {
    if (current.current) return;
    const isLink = origin === 'link';
    if (isLink && !isPlainQuery(question.statement)) return setState({ isWithheld: true });
    current.current = new AbortController();
    setState({ isRunning: true });
    try {
      listener.current(await answer(graph, question, moment, isLink, current.current.signal));
      setState({});
    } catch (cause) {
      const error = toApiError(cause);
      setState(isLink && error.code.endsWith('.AccessMode') ? { isWithheld: true } : { error });
    } finally {
      current.current = undefined;
    }
  }

  return {
    isRunning: state.isRunning ?? false,
    isWithheld: state.isWithheld ?? false,
    error: state.error,
    run,
    cancel: () => current.current?.abort(),
  };
}
