import { explained, mayHoldSecret, planKeyword } from './cypher';
import { ApiError, type ServerError, toApiError } from './errors';
import { failure, interruption, send } from './http';
import { LineSplitter } from './lines';
import { reportSessionExpired } from './session';
import type { Summary } from './summary';
import { decodeValue, encodeEntries, type Typed } from './typed';
import type { Value } from './values';

export { ApiError, toApiError } from './errors';
export type { Summary } from './summary';

export interface QueryRequest {
  graph: string;
  statement: string;
  parameters?: Record<string, Value>;
  /** A version, or an instant in ISO 8601. */
  asOf?: number | string;
  validAt?: string;
  readOnly?: boolean;
  receipt?: boolean;
  /** Rows after this many are not kept. Without it, all are. */
  rowsMax?: number;
  /** The time after which the server ends the query. */
  secondsMax?: number;
  /** Names the transaction in `SHOW TRANSACTIONS`, under `RUN_KEY`. Read mode leaves it out. */
  runId?: string;
  /** Of the requests with one token, at most one commits. Read mode leaves it out. */
  token?: string;
  /** Called when the first row has arrived. */
  onFirstRow?: () => void;
  signal?: AbortSignal;
}

export const RUN_KEY = 'console_run';

export interface QueryResult {
  request: QueryRequest;
  fields: string[];
  rows: Value[][];
  isTruncated: boolean;
  /** The number of all rows, kept or not. It is unknown if a read was cut at `rowsMax`. */
  rowCount?: number;
  /** Undefined if a read was cut at `rowsMax`. */
  summary: Summary | undefined;
  milliseconds: number;
}

type StreamEvent =
  | { $event: 'Header'; _body: { fields?: string[] } }
  | { $event: 'Record'; _body: Typed[] }
  | { $event: 'Summary'; _body: Summary }
  | { $event: 'Error'; _body: ServerError[] };

/** Runs one statement in a transaction of its own. Rejects with an `ApiError`. */
export async function runQuery(request: QueryRequest): Promise<QueryResult> {
  try {
    return await collect(request);
  } catch (cause) {
    const error = toApiError(cause);
    if (error.kind === 'login') reportSessionExpired();
    // A request whose answer is lost may have arrived, and a write is committed before its rows are sent.
    if (error.kind === 'network' && !request.readOnly && request.runId === undefined)
      error.message += ' If the request changes something, look for that before you repeat it.';
    throw error;
  }
}

/** The rows as objects by the names of the fields. */
export function records(result: QueryResult): Record<string, Value>[] {
  return result.rows.map((row) =>
    Object.fromEntries(result.fields.map((field, at) => [field, row[at] ?? null])),
  );
}

async function collect(request: QueryRequest): Promise<QueryResult> {
  const started = performance.now();
  const rowsMax = request.rowsMax ?? Number.POSITIVE_INFINITY;
  const rows: Value[][] = [];
  let fields: string[] = [];
  let rowCount = 0;
  let summary: Summary | undefined;
  let isCut = false;
  for await (const event of events(request)) {
    if (event.$event === 'Header') {
      fields = event._body.fields ?? [];
    } else if (event.$event === 'Record') {
      if (rowCount === 0) request.onFirstRow?.();
      if (rowCount < rowsMax) rows.push(event._body.map(decodeValue));
      isCut = rowCount === rowsMax && (await mayCut(request));
      rowCount += 1;
      if (isCut) break;
    } else if (event.$event === 'Summary') {
      summary = event._body;
    } else {
      const [error] = event._body;
      throw new ApiError('query', error?.code ?? '', error?.message ?? '', error?.position);
    }
  }
  if (summary === undefined && !isCut) throw brokenOff(request);
  return {
    request,
    fields,
    rows,
    isTruncated: rowCount > rows.length,
    rowCount: isCut ? undefined : rowCount,
    summary,
    milliseconds: performance.now() - started,
  };
}

/**
 * Whether the request can be closed early. That would roll back a write, and lose a receipt or a
 * profile, which come last. Only the server knows whether a statement writes, so it is asked.
 */
async function mayCut(request: QueryRequest): Promise<boolean> {
  if (request.receipt || planKeyword(request.statement)) return false;
  if (request.readOnly) return true;
  if (mayHoldSecret(request.statement)) return false;
  const { statement } = explained(request.statement);
  return collect({ ...request, statement, readOnly: true, rowsMax: undefined }).then(
    (plan) => plan.summary?.queryType === 'r',
    () => false,
  );
}

/** The events of the answer. Leaving the iteration closes the request, which ends the query. */
async function* events(request: QueryRequest): AsyncGenerator<StreamEvent> {
  const response = await send(`/db/${encodeURIComponent(request.graph)}/query/v2`, {
    method: 'POST',
    headers: {
      'Content-Type': 'application/vnd.neo4j.query',
      Accept: 'application/vnd.neo4j.query+jsonl',
    },
    body: JSON.stringify(requestBody(request)),
    signal: request.signal,
  });
  if (!response.ok || response.body === null) throw await failure(response);
  const reader = response.body.getReader();
  const splitter = new LineSplitter();
  try {
    for (let isDone = false; !isDone;) {
      const { done, value } = await reader.read();
      for (const line of done ? splitter.finish() : splitter.push(value)) yield JSON.parse(line);
      isDone = done;
    }
  } catch {
    throw brokenOff(request);
  } finally {
    // This fails if the stream has already failed, which was reported above.
    reader.cancel().catch(() => undefined);
  }
}

/** The error for an answer that did not end. */
function brokenOff({ signal }: QueryRequest): ApiError {
  return interruption(signal, 'The connection to the server was lost before the query had ended.');
}

function requestBody(request: QueryRequest): object {
  const { asOf, validAt } = request;
  const metadata = new Map<string, Value>();
  if (asOf !== undefined) metadata.set('as_of', typeof asOf === 'number' ? BigInt(asOf) : asOf);
  if (validAt !== undefined) metadata.set('valid_at', validAt);
  if (request.receipt) metadata.set('receipt', true);
  if (!request.readOnly) {
    metadata.set('source', 'console');
    if (request.runId) metadata.set(RUN_KEY, request.runId);
    if (request.token) metadata.set('token', request.token);
  }
  return {
    statement: request.statement,
    parameters: encodeEntries(Object.entries(request.parameters ?? {})),
    accessMode: request.readOnly ? 'Read' : 'Write',
    includeCounters: !request.readOnly,
    maxExecutionTime: request.secondsMax,
    txMetadata: metadata.size > 0 ? encodeEntries(metadata) : undefined,
  };
}
