// What the user may do. The server records each refusal as a denial of the user's tenant, so the
// console does not send a statement of its own that would be refused. This is no protection: the
// server still decides on every statement.
import { ApiError, isForbidden } from './errors';
import { listGraphs } from './graphs';
import { type QueryRequest, type QueryResult, records, runQuery } from './query';
import { currentSession } from './session';
import { formatValue, type Value } from './values';

/** An action, or `admin` for the built-in role. `admin` and `audit` concern no single graph. */
export type Right = 'read' | 'read-past' | 'write' | 'schema' | 'private' | 'audit' | 'admin';

interface Grant {
  graph: string;
  actions: string[];
}

/** The grants are `unknown` if the user's roles come from a token. */
type Grants = Grant[] | 'all' | 'unknown';

/** Where the grants do not tell, the server is asked to plan one of these, once. */
const TRIALS: Partial<Record<Right, string>> = {
  read: 'EXPLAIN RETURN 1',
  'read-past': 'EXPLAIN CALL graph.versions()',
  private: 'CALL privacy.releases($graph)',
  audit: 'CALL hold.list()',
  admin: 'EXPLAIN CALL user.list()',
};

/** What is known of the user who is logged in. */
let known = new Map<string, Promise<unknown>>();
let refusals = new Map<string, ApiError>();

/** Forgets all answers, because the user or their rights may have changed. */
export function forgetRights(): void {
  known = new Map();
  refusals = new Map();
}

/** A question that failed is asked again the next time. */
function once<T>(key: string[], ask: () => Promise<T>): Promise<T> {
  const [answers, name] = [known, JSON.stringify(key)];
  let answer = answers.get(name) as Promise<T> | undefined;
  if (!answer) {
    answer = ask();
    answers.set(name, answer);
    answer.catch(() => answers.delete(name));
  }
  return answer;
}

function askSystem(statement: string): Promise<Record<string, Value>[]> {
  return once([statement], async () =>
    records(await runQuery({ graph: 'system', statement, readOnly: true })),
  );
}

async function loadGrants(): Promise<Grants> {
  if ((await currentSession())?.loginRequired === false) return 'all';
  const rows = await askSystem('CALL user.grants()');
  if (rows.some(({ role, builtIn }) => role === 'admin' && builtIn === true)) return 'all';
  if (rows.length === 0 && (await askSystem('CALL user.current()'))[0]?.id === null)
    return 'unknown';
  return rows.map(({ graph, actions }) => ({
    graph: formatValue(graph ?? ''),
    actions: Array.isArray(actions) ? actions.map(formatValue) : [],
  }));
}

/** Undefined if the grants do not tell. */
async function isGranted(right: Right, graph: string): Promise<boolean | undefined> {
  const grants = await once(['grants'], loadGrants);
  if (grants === 'all') return true;
  if (grants === 'unknown')
    return graph === 'system' && !isOfServer(right) ? may('admin') : undefined;
  const gives = (action: Right, on: string): boolean =>
    grants.some((grant) => ['*', on].includes(grant.graph) && grant.actions.includes(action));
  if (right === 'audit') return gives(right, '*');
  if (right === 'admin' || graph === 'system') return false;
  if (gives(right, graph)) return true;
  // Grants do not name an alias, or a graph with a moment.
  const mayBeNamed = right === 'read' || grants.some(({ actions }) => actions.includes(right));
  if (mayBeNamed && !(await once(['graphs'], listGraphs)).includes(graph)) return undefined;
  if (right !== 'read' && right !== 'write') return false;
  // A privilege or a policy can allow these two on some elements. Users can list only the former.
  const privileges = await askSystem('CALL policy.privileges(true)');
  const isOnElements = privileges.some(
    (row) =>
      (row.graph === '*' || row.graph === graph) &&
      /^(traverse|read|match)$/.test(formatValue(row.action ?? '')) === (right === 'read'),
  );
  return isOnElements || (right === 'read' && !gives('private', graph)) ? undefined : false;
}

function isOfServer(right: Right): boolean {
  return right === 'admin' || right === 'audit';
}

async function passesTrial(right: Right, graph: string): Promise<boolean> {
  const statement = TRIALS[right];
  if (statement === undefined) return true;
  try {
    await runQuery({ graph, statement, parameters: { graph }, readOnly: true });
    return true;
  } catch (error) {
    // Any other mistake is for the statement itself to report.
    if (error instanceof ApiError && error.code.includes('.ClientError.') && error.kind === 'query')
      return !isForbidden(error);
    throw error;
  }
}

/** Whether a statement that needs a right is worth sending. */
export function may(right: Right, graph = 'system'): Promise<boolean> {
  const on = isOfServer(right) ? 'system' : graph;
  return once([right, on], async () => {
    if ((right === 'read-past' || right === 'write') && !(await may('read', on))) return false;
    return (await isGranted(right, on)) ?? passesTrial(right, on);
  });
}

/** Records that the server has allowed something, perhaps by a policy that the user cannot list. */
export function noteAllowed(right: Right, graph: string): void {
  known.set(JSON.stringify([right, graph]), Promise.resolve(true));
}

/** Rejects as the server would, if the user lacks one of the rights. */
export async function requireRights(rights: Right[], graph?: string): Promise<void> {
  for (const right of rights) {
    if (await may(right, graph)) continue;
    const lacked =
      right === 'admin'
        ? 'the role admin'
        : `the action ${right}${isOfServer(right) ? '' : ` on ${graph}`}`;
    throw new ApiError('query', 'Neo.ClientError.Security.Forbidden', `This needs ${lacked}.`);
  }
}

/**
 * Runs a reading statement of the console's own, unless it would be refused. The grants do not show
 * what another tenant withholds, so a statement that the server has refused is not sent again.
 */
export async function probe(rights: Right[], request: QueryRequest): Promise<QueryResult> {
  const [refused, key] = [refusals, JSON.stringify([request.graph, request.statement])];
  await requireRights(rights, request.graph);
  const refusal = refused.get(key);
  if (refusal) throw refusal;
  try {
    return await runQuery({ readOnly: true, ...request });
  } catch (error) {
    // With other parameters, the statement may be allowed.
    if (isForbidden(error) && Object.keys(request.parameters ?? {}).length === 0)
      refused.set(key, error);
    throw error;
  }
}
