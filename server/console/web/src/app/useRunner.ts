// The runs that the user asks for. Only these can write, and only the user cancels them.
import { useEffect, useRef, useState } from 'preact/hooks';
import { runsPrivately } from '../api/cypher';
import { interruption } from '../api/http';
import { effectOf } from '../api/needs';
import {
  type ApiError,
  type QueryRequest,
  type QueryResult,
  runQuery,
  toApiError,
} from '../api/query';
import { forgetRights, noteAllowed } from '../api/rights';
import { parseParameters } from '../editor/parameters';
import { type Moment, toOptionalIso } from '../time/instant';
import type { Question } from './address';
import {
  forgetRun,
  isRunning,
  keepRun,
  keptRun,
  leavesOpen,
  NOT_WRITTEN,
  newRunId,
  type Outcome,
  outcomeOf,
  type Run,
  readSpending,
  stop,
  unknownOutcome,
} from './outcome';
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

interface State {
  /** `asking` means that the answer was lost, and the server is being asked what has happened. */
  phase?: 'running' | 'stopping' | 'asking';
  error?: ApiError;
  /** What became of a run that may have changed something, and has no answer. */
  outcome?: Outcome;
  /** Set if the outcome is unknown, but may be found out later. */
  checkAgain?: () => void;
  /** Whether the statement of a link was not run because it does more than read. */
  isWithheld?: boolean;
  /** Whether a run was left out because it came too soon after the same one. */
  isRepeatIgnored?: boolean;
}

export interface Runner extends State {
  isRunning: boolean;
  run(question: Question, moment: Moment, origin: 'user' | 'link'): void;
  cancel(): void;
}

/** The work that keeps the runner busy. */
interface Work {
  connection: AbortController;
  /** Undefined until a statement that may change something has been sent. */
  run?: Run;
  isAnswered?: boolean;
  isCancelled?: boolean;
  /** Whether the page has gone. The run is then kept for the next visit. */
  isLeft?: boolean;
  /** Ends the present pause. */
  wake?: () => void;
}

const ROWS_MAX = 10_000;
/** A statement that may change something is repeated only after so long without an attempt. */
const REPEAT_MILLISECONDS = 1000;
/** After Cancel, the connection stays open so long, because its answer tells best what has happened. */
const STOP_MILLISECONDS_MAX = 5000;
const PAUSE_MILLISECONDS_MIN = 250;
const PAUSE_MILLISECONDS_MAX = 5000;

const CANCELLED: Outcome = {
  state: 'undone',
  title: 'Nothing was written.',
  text: 'The statement was stopped before its commit.',
};

const TOO_LATE: Outcome = {
  state: 'done',
  title: 'The statement had finished before it could be cancelled.',
  text: 'It has taken effect, and its result is below.',
};

function pause(work: Work, milliseconds: number): Promise<void> {
  return new Promise((resolve) => {
    work.wake = resolve;
    setTimeout(resolve, milliseconds);
  });
}

/** Has the server end a run. Its transaction may not have begun yet, so this tries repeatedly. */
async function stopSoon(work: Work, run: Run): Promise<void> {
  const giveUp = (): void => {
    if (!work.isAnswered) work.connection.abort();
  };
  setTimeout(giveUp, STOP_MILLISECONDS_MAX);
  try {
    while (!work.isAnswered && !(await stop(run))) await pause(work, PAUSE_MILLISECONDS_MIN);
  } catch {
    giveUp();
  }
}

/** Waits until a run has ended on the server, and finds out what it did. */
async function settle(work: Work, run: Run): Promise<Outcome | undefined> {
  let milliseconds = PAUSE_MILLISECONDS_MIN;
  while (!work.isLeft) {
    // The first pause gives a request that is still on its way the time to arrive.
    await pause(work, work.isCancelled ? PAUSE_MILLISECONDS_MIN : milliseconds);
    milliseconds = Math.min(2 * milliseconds, PAUSE_MILLISECONDS_MAX);
    try {
      if (!(await (work.isCancelled ? stop(run) : isRunning(run)))) return await outcomeOf(run);
    } catch (cause) {
      const { kind, code } = toApiError(cause);
      const mayPass =
        kind === 'network' || kind === 'cancelled' || code.includes('.TransientError.');
      if (work.isCancelled || !mayPass) throw cause;
    }
  }
  return undefined;
}

async function answer(
  graph: string,
  question: Question,
  wanted: Moment,
  options: Partial<QueryRequest>,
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
    // A second run for the receipt could spend budget again.
    receipt: runsPrivately(statement),
    ...options,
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

/** `onWrite` is called for a statement that may have written, but has no answer. */
export function useRunner(
  graph: string,
  user: string,
  onAnswer: (answer: Answer) => void,
  onWrite: () => void,
): Runner {
  const [state, setState] = useState<State>({});
  const current = useRef<Work | undefined>(undefined);
  const finished = useRef(Promise.resolve());
  /** The last run that may have changed something. `token` is set if it was found not to have. */
  const last = useRef<{ key: string; time: number; token?: string } | undefined>(undefined);
  const latest = useRef({ state, onAnswer, onWrite });
  latest.current = { state, onAnswer, onWrite };

  useEffect(
    () => () => {
      if (!current.current) return;
      current.current.isLeft = true;
      current.current.connection.abort();
    },
    [],
  );
  // A reload, a new login or a visit to another graph may have interrupted a run. The query of a link goes first.
  useEffect(() => {
    const kept = keptRun(user, graph);
    if (kept) finished.current.then(() => check(kept));
  }, []);

  function occupy(task: (work: Work) => Promise<State>, kept: State = {}): void {
    const work: Work = { connection: new AbortController() };
    current.current = work;
    finished.current = task(work).then((next) => {
      current.current = undefined;
      setState({ ...kept, ...next });
    });
  }

  function check(run: Run): void {
    if (current.current) return;
    const { error, isWithheld } = latest.current.state;
    occupy((work) => findOut(Object.assign(work, { run, isAnswered: true }), run), {
      error,
      isWithheld,
    });
  }

  async function findOut(work: Work, run: Run): Promise<State> {
    setState({ phase: work.isCancelled ? 'stopping' : 'asking' });
    try {
      const outcome = await settle(work, run);
      if (!outcome || work.isLeft) return {};
      forgetRun(run);
      if (outcome.state !== 'undone' && run.effect !== 'charge') latest.current.onWrite();
      return { outcome };
    } catch (cause) {
      const { kind } = toApiError(cause);
      if (kind === 'query') forgetRun(run);
      const reason =
        kind === 'query' ? 'The server cannot tell at present.' : 'The server cannot be reached.';
      return { outcome: unknownOutcome(run, reason), checkAgain: () => check(run) };
    }
  }

  function show(answer: Answer): void {
    const { statement } = answer.question;
    if (/^\s*MATCH\b/i.test(statement)) noteAllowed('read', graph);
    if (answer.hasWritten && effectOf(statement) === 'commit') noteAllowed('write', graph);
    // Administration may have changed what the user may do.
    if (answer.result.summary?.queryType === 's') forgetRights();
    latest.current.onAnswer(answer);
  }

  async function read(
    work: Work,
    question: Question,
    moment: Moment,
    isLink: boolean,
  ): Promise<State> {
    try {
      const { signal } = work.connection;
      show(await answer(graph, question, moment, { readOnly: isLink, signal, runId: newRunId() }));
      return {};
    } catch (cause) {
      const error = toApiError(cause);
      return isLink && error.code.endsWith('.AccessMode') ? { isWithheld: true } : { error };
    }
  }

  async function change(work: Work, run: Run, question: Question, moment: Moment): Promise<State> {
    const { signal } = work.connection;
    if (run.effect === 'charge') run.before = await readSpending().catch(() => undefined);
    if (signal.aborted) return { error: interruption(signal, '') };
    work.run = run;
    keepRun(run);
    let hasRows = false;
    try {
      const answered = await answer(graph, question, moment, {
        signal,
        runId: run.id,
        // A statement that commits several times refuses a token.
        token: run.effect === 'commit' ? run.id : undefined,
        onFirstRow: () => {
          hasRows = true;
        },
      }).finally(() => {
        work.isAnswered = true;
      });
      forgetRun(run);
      show(answered);
      return work.isCancelled && (answered.hasWritten || run.effect === 'charge')
        ? { outcome: TOO_LATE }
        : {};
    } catch (cause) {
      const error = toApiError(cause);
      // A private query hides why it has failed.
      const isOpen = leavesOpen(error) || (work.isCancelled && run.effect === 'charge');
      // After its commit, a write can be terminated only once some of its rows have been sent.
      const isRolledBack =
        run.effect === 'commit' && error.code.endsWith('.Terminated') && !hasRows;
      if (isOpen && !isRolledBack) return findOut(work, run);
      forgetRun(run);
      return isRolledBack ? { outcome: CANCELLED } : { error };
    }
  }

  function run(question: Question, moment: Moment, origin: 'user' | 'link'): void {
    if (current.current) return;
    const isLink = origin === 'link';
    if (isLink && !isPlainQuery(question.statement)) {
      setState({ isWithheld: true });
      return;
    }
    const effect = isLink ? 'none' : effectOf(question.statement);
    const key = JSON.stringify([question.statement, question.parametersText]);
    const same = last.current?.key === key ? last.current : undefined;
    if (same && performance.now() - same.time < REPEAT_MILLISECONDS) {
      same.time = performance.now();
      setState((old) => ({ ...old, isRepeatIgnored: true }));
      return;
    }
    setState({ phase: 'running' });
    occupy(async (work) => {
      if (effect === 'none') return read(work, question, moment, isLink);
      // A request that was held up on its way may still arrive. Its token lets only one of the two commit.
      const id = same?.token ?? newRunId();
      const next = await change(work, { id, user, graph, effect }, question, moment);
      const token = next.outcome === NOT_WRITTEN ? id : undefined;
      last.current = { key, time: performance.now(), token };
      return next;
    });
  }

  function cancel(): void {
    const work = current.current;
    if (!work || work.isCancelled) return;
    work.isCancelled = true;
    if (!work.run) {
      work.connection.abort();
      return;
    }
    setState({ phase: 'stopping' });
    if (work.isAnswered) work.wake?.();
    else stopSoon(work, work.run);
  }

  return { ...state, isRunning: state.phase !== undefined, run, cancel };
}
