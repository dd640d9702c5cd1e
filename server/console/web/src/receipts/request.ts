// Gets a receipt for a result that is already on screen, by running its query again if it came without one.

import { codeTokens } from '../api/cypher';
import {
  ApiError,
  type QueryRequest,
  type QueryResult,
  runQuery,
  type Summary,
} from '../api/query';
import { fromBase64 } from '../api/typed';
import { countOf } from '../ui/format';
import type { Evidence } from './verify';

/** These procedures count as reads, but each call makes a backup or advances a job. */
const ACTING_PROCEDURES = /\bCALL (backup \. create|graph \. (verify|recordStep))\b/i;

/** Says why a result cannot get a receipt, if it cannot. */
export function obstacle({ request, summary, isTruncated, rows }: QueryResult): string | undefined {
  if (summary?.queryPlan) return 'EXPLAIN does not run the query, so there is no result to sign.';
  const code = codeTokens(request.statement).map((token) => token.text.replaceAll('`', ''));
  const isActing = (summary && summary.queryType !== 'r') || ACTING_PROCEDURES.test(code.join(' '));
  if (isActing && !request.receipt) {
    return 'A receipt needs a second run, and the console never repeats a statement that writes or administers.';
  }
  if (isTruncated) {
    return `Only the first ${countOf(rows.length, 'row')} are on screen, and a receipt covers a whole result. Add a LIMIT, or use retrograph query --receipt.`;
  }
  return undefined;
}

export async function requestReceipt(shown: QueryResult, signal: AbortSignal): Promise<Evidence> {
  const summary = shown.request.receipt ? shown.summary : await runAgain(shown, signal);
  if (!summary?.receipt || !summary.opening)
    throw new Error('The server answered without a receipt.');
  return {
    receipt: fromBase64(summary.receipt),
    opening: fromBase64(summary.opening),
    requestedFor: shown,
  };
}

async function runAgain(shown: QueryResult, signal: AbortSignal): Promise<Summary | undefined> {
  // The rows on screen are checked against the receipt, so those of the second run are not kept.
  const request: QueryRequest = {
    ...shown.request,
    readOnly: true,
    receipt: true,
    rowsMax: 0,
    signal,
  };
  const version = shown.summary?.version;

  // A named version needs the right to read the past, and moves the valid time back to that
  // version's commit. So it is named only if the graph has moved on.
  const isCurrent =
    request.asOf !== undefined || (await latestVersion(request.graph, signal)) === version;
  let { summary } = isCurrent ? await runQuery(request) : { summary: undefined };
  if (!summary || summary.version !== version) ({ summary } = await runAt(request, version));
  return summary;
}

async function latestVersion(graph: string, signal: AbortSignal): Promise<number | undefined> {
  return (await runQuery({ graph, statement: 'RETURN 1', readOnly: true, signal })).summary
    ?.version;
}

async function runAt(request: QueryRequest, version: number | undefined): Promise<QueryResult> {
  try {
    return await runQuery({ ...request, asOf: version });
  } catch (error) {
    if (!(error instanceof ApiError && error.code.endsWith('.Forbidden'))) throw error;
    throw new Error(
      'The graph has changed since this result was read, and you may not read its past. Run the query again, and then get a receipt.',
      { cause: error },
    );
  }
}
