import { runQuery } from '../api/query';
import { DAY, type Instant, instantOf } from './instant';
import { edgesOf, type Histogram } from './stops';

export interface ValidPeriods {
  /** How many periods begin or end in each bar. */
  histogram: Histogram;
  /** Whether the graph has more periods than were read. */
  isSample: boolean;
}

/** No index lists the periods, so only this many are read of the nodes, and as many of the relationships. */
export const PERIODS_MAX = 5000;

export async function loadValidPeriods(graph: string, signal: AbortSignal): Promise<ValidPeriods> {
  const results = await Promise.all(
    ['(x)', '()-[x]->()'].map((pattern) => {
      const statement = `FOR VALID_TIME ALL MATCH ${pattern} RETURN valid_from(x), valid_to(x) LIMIT ${PERIODS_MAX}`;
      return runQuery({ graph, statement, readOnly: true, signal });
    }),
  );
  const now: Instant = Date.now() * 1000;
  const bounds = results.flatMap(({ rows }) =>
    rows.flat().flatMap((bound) => instantOf(bound) ?? []),
  );
  // Data often marks an open end by the year 9999, which would squeeze everything else into one bar.
  const shown = bounds.filter((bound) => bound < now + 100 * 365 * DAY);
  const edges = edgesOf({ start: Math.min(now - DAY, ...shown), end: Math.max(now, ...shown) });
  const counts = edges
    .slice(1)
    .map(
      (edge, at) => shown.filter((bound) => bound > (edges[at] ?? edge) && bound <= edge).length,
    );
  return {
    histogram: { edges, counts },
    isSample: results.some(({ rows }) => rows.length === PERIODS_MAX),
  };
}
