// The queries behind the timeline. The cost of each is independent of the number of commits in the graph.
import type { QueryResult } from '../api/query';
import { probe } from '../api/rights';
import type { Value } from '../api/values';
import { type Instant, instantOf, toIso, toOptionalIso } from './instant';
import { edgesOf, type Histogram, type Span } from './stops';

export interface History {
  /** From the oldest readable commit to the latest one. */
  span: Span;
  firstVersion: number;
  usesValidTime: boolean;
}

function ask(
  graph: string,
  statement: string,
  parameters: Record<string, Value>,
  signal: AbortSignal,
): Promise<QueryResult> {
  return probe(['read-past'], { graph, statement, parameters, signal });
}

/** Returns undefined for a graph without commits. */
export async function loadHistory(
  graph: string,
  signal: AbortSignal,
): Promise<History | undefined> {
  const statement = `CALL graph.versions(null, null, 1, true) YIELD version, time AS oldest
    CALL graph.versions(null, null, 1) YIELD time AS latest
    RETURN version, oldest, latest`;
  const { rows, summary } = await ask(graph, statement, {}, signal);
  const [version, oldest, latest] = rows[0] ?? [];
  const [start, end] = [instantOf(oldest), instantOf(latest)];
  if (start === undefined || end === undefined) return undefined;
  return {
    span: { start, end },
    firstVersion: Number(version),
    usesValidTime: summary?.validAt !== undefined,
  };
}

/** Versions are consecutive, so the number of commits in a bar is the difference of the versions at its edges. */
export async function loadCommitHistogram(
  graph: string,
  history: History,
  span: Span,
  signal: AbortSignal,
): Promise<Histogram> {
  // The last edge must lie after the latest commit, because it stands for the present.
  const edges = edgesOf({ ...span, end: span.end + 1 });
  const statement = `UNWIND $edges AS edge
    CALL graph.versions(null, edge, 1) YIELD version
    RETURN edge, version`;
  const readable = edges.filter((edge) => edge >= history.span.start).map(toIso);
  const { rows } = await ask(graph, statement, { edges: readable }, signal);
  const found = new Map(rows.map(([edge, version]) => [edge, Number(version)]));
  const versions = edges.map((edge) => found.get(toIso(edge)) ?? history.firstVersion - 1);
  return {
    edges,
    counts: versions.slice(1).map((version, at) => version - (versions[at] ?? version)),
  };
}

/** The times at which an element changed. Changes too close to be drawn apart are given as one. */
export async function loadChangeTimes(
  graph: string,
  id: string,
  span: Span,
  signal: AbortSignal,
): Promise<Instant[]> {
  const statement = `CALL graph.history($id) YIELD time
    WITH time WHERE datetime($start) <= time <= datetime($end)
    RETURN min(time), time.epochMillis / $resolution`;
  const resolution = BigInt(Math.ceil((span.end - span.start) / 1000 / 300));
  const { rows } = await ask(
    graph,
    statement,
    { id, start: toIso(span.start), end: toIso(span.end), resolution },
    signal,
  );
  return rows.flatMap(([time]) => instantOf(time) ?? []);
}

export type Direction = 'previous' | 'next';

/** The time of the nearest change before or after an instant: of an element if one is given, or else of the graph. */
export async function findChange(
  graph: string,
  id: string | undefined,
  at: Instant | undefined,
  direction: Direction,
  signal: AbortSignal,
): Promise<Instant | undefined> {
  const isNext = direction === 'next';
  const commits = isNext
    ? 'graph.versions($bound, null, 1, true)'
    : 'graph.versions(null, $bound, 1)';
  const statement = `CALL ${id === undefined ? commits : 'graph.history($id, $isNext)'} YIELD time
    WITH time WHERE $bound IS NULL OR time ${isNext ? '>=' : '<='} datetime($bound)
    RETURN time LIMIT 1`;
  const bound = toOptionalIso(at === undefined ? at : at + (isNext ? 1 : -1)) ?? null;
  const { rows } = await ask(graph, statement, { id: id ?? null, isNext, bound }, signal);
  return instantOf(rows[0]?.[0]);
}
