// What became of a statement whose answer did not arrive.
import { type ApiError, isForbidden, toApiError } from '../api/errors';
import type { Effect } from '../api/needs';
import { type QueryRequest, RUN_KEY, records, runQuery } from '../api/query';
import { probe } from '../api/rights';
import { formatValue, isTagged, type Value } from '../api/values';
import { countOf, formatLoss } from '../ui/format';

/** What a budget has paid over all periods. */
interface Spending {
  graph: string;
  scope: string;
  name: string;
  epsilon: number;
  delta: number;
  exactAnswers: number;
}

/** A run that may change something. It holds nothing of the statement, which may be secret. */
export interface Run {
  /** It names the transaction. If the effect is `commit`, it is also the idempotency token. */
  id: string;
  user: string;
  graph: string;
  effect: Exclude<Effect, 'none'>;
  /** The budgets before a private query, if they could be read. */
  before?: Spending[];
}

export interface Outcome {
  state: 'done' | 'undone' | 'unknown';
  title: string;
  text: string;
}

const ASK_MILLISECONDS_MAX = 10_000;
const STORAGE_KEY = 'retrograph.unsettled';

export function newRunId(): string {
  // `randomUUID` is missing on pages without TLS.
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return `console-${Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')}`;
}

let unsettled = storedRuns();

function storedRuns(): Run[] {
  try {
    return JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? '[]');
  } catch {
    return [];
  }
}

function storeRuns(runs: Run[]): void {
  unsettled = runs;
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify(runs));
  } catch {
    // If the browser refuses to store the runs, they last as long as the page.
  }
}

/** Keeps a run until its outcome is told, also over a reload and a new login. */
export function keepRun(run: Run): void {
  storeRuns([...unsettled.filter(({ id }) => id !== run.id), run]);
}

export function forgetRun(run: Run): void {
  storeRuns(unsettled.filter(({ id }) => id !== run.id));
}

export function keptRun(user: string, graph: string): Run | undefined {
  return unsettled.findLast((run) => run.user === user && run.graph === graph);
}

/** In a cluster, write mode takes a request to the leader, where the statement ran. */
function atLeader(
  graph: string,
  statement: string,
  parameters?: Record<string, Value>,
): QueryRequest {
  return { graph, statement, parameters, signal: AbortSignal.timeout(ASK_MILLISECONDS_MAX) };
}

/** The id of the run's transaction, which the server lists until its commit has ended. */
async function transactionOf({ graph, id }: Run): Promise<Value | undefined> {
  // With WHERE, it would need the action `read`, and would wait in the queue.
  const { rows } = await runQuery(
    atLeader(graph, 'SHOW TRANSACTIONS YIELD transactionId, metaData'),
  );
  return rows.find(
    ([, data]) => isTagged(data) && data.kind === 'map' && data.entries.get(RUN_KEY) === id,
  )?.[0];
}

/** Asks the server to end a run. Returns whether it was still running. */
export async function stop(run: Run): Promise<boolean> {
  const id = await transactionOf(run);
  if (id === undefined) return false;
  await runQuery(atLeader(run.graph, 'TERMINATE TRANSACTIONS $id', { id }));
  return true;
}

export async function isRunning(run: Run): Promise<boolean> {
  return (await transactionOf(run)) !== undefined;
}

export async function readSpending(): Promise<Spending[]> {
  return records(await runQuery(atLeader('system', 'SHOW BUDGETS'))).map((row) => ({
    graph: formatValue(row.graph ?? ''),
    scope: formatValue(row.scope ?? ''),
    name: formatValue(row.name ?? ''),
    epsilon: Number(row.totalEpsilon),
    delta: Number(row.totalDelta),
    exactAnswers: Number(row.exactAnswers),
  }));
}

export const NOT_WRITTEN: Outcome = {
  state: 'undone',
  title: 'Nothing was written.',
  text: 'The statement has ended without a commit.',
};

export function unknownOutcome({ effect }: Run, reason: string): Outcome {
  return effect === 'charge'
    ? {
        state: 'unknown',
        title: 'It is not known whether the query was charged.',
        text: `${reason} The overview shows what is left of your budget.`,
      }
    : {
        state: 'unknown',
        title: 'It is not known whether the statement was committed.',
        text: `${reason} Look for its changes before you run it again.`,
      };
}

/** Whether an error leaves open if the statement has taken effect. */
export function leavesOpen({ kind, code }: ApiError): boolean {
  return (
    kind === 'network' ||
    kind === 'cancelled' ||
    /\.(Terminated|TransactionCommitFailed)$/.test(code)
  );
}

/** The outcome of a run that has ended on the server. */
export async function outcomeOf(run: Run): Promise<Outcome> {
  if (run.effect === 'charge') return chargeOf(run);
  if (run.effect === 'commit') return commitOf(run);
  return unknownOutcome(
    run,
    'It is not running any more. A command, a procedure or a statement with batches may commit by itself, and what it has committed stays.',
  );
}

async function commitOf(run: Run): Promise<Outcome> {
  const statement = 'CALL graph.committed($token) YIELD version';
  try {
    const request = { ...atLeader(run.graph, statement, { token: run.id }), readOnly: false };
    const version = (await probe(['read-past'], request)).rows[0]?.[0];
    if (version === undefined) return NOT_WRITTEN;
    return {
      state: 'done',
      title: `The statement was committed as version ${formatValue(version)}.`,
      text: 'Only its answer was lost. If you run it again, it writes again.',
    };
  } catch (error) {
    if (!isForbidden(error)) throw error;
    return unknownOutcome(run, `Its commit cannot be looked up. ${toApiError(error).message}`);
  }
}

/** A charge names no transaction, so the budgets are compared with what they were before. */
async function chargeOf(run: Run): Promise<Outcome> {
  const { before, user } = run;
  if (!before) return unknownOutcome(run, 'The budgets could not be read before it.');
  const after = await readSpending();
  const isOwn = ({ scope, name }: Spending): boolean => scope === 'analyst' && name === user;
  // The user's own budget tells more than the tenant's, from which others spend too.
  const telling = after.filter(
    (budget) =>
      isOwn(budget) ||
      (budget.scope === 'tenant' && !after.some((own) => isOwn(own) && own.graph === budget.graph)),
  );
  for (const budget of telling) {
    const cost = costSince(before, budget);
    if (cost === undefined) continue;
    const rest =
      'The answer was lost, and there is no refund. If the query had finished, the same query returns its stored answer at no cost. Otherwise it is charged again.';
    return isOwn(budget)
      ? { state: 'done', title: `Your budget on ${budget.graph} was charged ${cost}.`, text: rest }
      : {
          state: 'done',
          title: `The budget of the tenant ${budget.name} on ${budget.graph} was charged ${cost}.`,
          text: `This includes what other users have spent since the query began. ${rest}`,
        };
  }
  return {
    state: 'undone',
    title: 'Nothing was charged.',
    text: 'The query has ended, and your budget is as it was before.',
  };
}

function costSince(before: Spending[], now: Spending): string | undefined {
  const earlier = before.find(
    ({ graph, scope, name }) => graph === now.graph && scope === now.scope && name === now.name,
  );
  // The server counts ε in millionths, and δ in multiples of 1e-15.
  const epsilon = Math.round((now.epsilon - (earlier?.epsilon ?? 0)) * 1e6) / 1e6;
  const delta = Math.round((now.delta - (earlier?.delta ?? 0)) * 1e15) / 1e15;
  const answers = now.exactAnswers - (earlier?.exactAnswers ?? 0);
  if (epsilon > 0 || delta > 0) return formatLoss(epsilon, delta);
  return answers > 0 ? `for ${countOf(answers, 'k-anonymous answer')}` : undefined;
}
