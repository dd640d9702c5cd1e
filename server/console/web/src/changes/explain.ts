// Reads `graph.explainChange` into commits and chains of sources.
import { records } from '../api/query';
import { probe } from '../api/rights';
import { formatValue, isTagged, type Value } from '../api/values';
import { type GraphElement, isElementId, type Mark } from '../graph/scene';
import { type Instant, instantOf, toOptionalIso } from '../time/instant';

export interface State {
  element: GraphElement;
  /** The periods of valid time, if any were stated. */
  periods: { from?: Instant; to?: Instant; properties: Map<string, Value> }[];
}

export interface Change {
  id: string;
  version: bigint;
  time: Instant;
  mark: Mark;
  actor?: string;
  onBehalfOf?: string;
  source?: string;
  activity?: string;
  purpose?: string;
  job?: string;
  before?: State;
  after?: State;
  /** If the source is an element: its last change before this one, then that of its own source, and so on. */
  hops: Change[];
}

export interface Explanation {
  /** The latest first. */
  changes: Change[];
  hasMore: boolean;
}

export interface Subject {
  graph: string;
  ids: string[];
  from: Instant | undefined;
  to: Instant | undefined;
}

const COLUMNS =
  'hop, id, version, time, actor, actorName, onBehalfOf, source, activity, purpose, job, change, before, after';
const MARKS: Record<string, Mark> = { created: 'added', deleted: 'removed' };

export async function explain(
  { graph, ids, from, to }: Subject,
  limit: number,
  signal: AbortSignal,
): Promise<Explanation> {
  const ask = async (
    statement: string,
    parameters: Record<string, Value>,
  ): Promise<Record<string, Value>[]> =>
    records(await probe(['read-past'], { graph, statement, parameters, signal }));
  const rows = await ask(
    `CALL graph.explainChange($ids, $from, $to, 0) YIELD ${COLUMNS}
     RETURN ${COLUMNS} ORDER BY version DESC, id LIMIT ${limit + 1}`,
    {
      ids: ids.filter(isElementId),
      from: toOptionalIso(from) ?? null,
      to: toOptionalIso(to) ?? null,
    },
  );
  const changes = rows.slice(0, limit).map(toChange);

  // A call for several changes reports a shared source only once, so each chain is asked for separately.
  const derived = changes.filter(({ source }) => isElementId(source));
  if (derived.length > 0) {
    const hops = await ask(
      `UNWIND range(0, size($changes) - 1) AS origin
       CALL graph.explainChange($changes[origin][0], $changes[origin][1] - 1, $changes[origin][1]) YIELD ${COLUMNS}
       WITH * WHERE hop > 0
       RETURN origin, ${COLUMNS} ORDER BY origin, hop`,
      { changes: derived.map(({ id, version }) => [id, version]) },
    );
    for (const hop of hops) derived[Number(hop.origin)]?.hops.push(toChange(hop));
  }
  return { changes, hasMore: rows.length > limit };
}

function textOf(value: Value | undefined): string | undefined {
  return value === null || value === undefined ? undefined : formatValue(value);
}

function entriesOf(value: Value | undefined): Map<string, Value> {
  return isTagged(value) && value.kind === 'map' ? value.entries : new Map();
}

function toChange(row: Record<string, Value>): Change {
  const id = String(row.id);
  return {
    id,
    version: BigInt(String(row.version)),
    time: instantOf(row.time) ?? 0,
    mark: MARKS[String(row.change)] ?? 'changed',
    actor: textOf(row.actorName ?? row.actor),
    onBehalfOf: textOf(row.onBehalfOf),
    source: textOf(row.source),
    activity: textOf(row.activity),
    purpose: textOf(row.purpose),
    job: textOf(row.job),
    before: toState(id, entriesOf(row.before)),
    after: toState(id, entriesOf(row.after)),
    hops: [],
  };
}

function toState(id: string, state: Map<string, Value>): State | undefined {
  if (state.size === 0) return undefined;
  const [labels, times] = [state.get('labels'), state.get('times')];
  const properties = entriesOf(state.get('properties'));
  const text = (key: string): string => textOf(state.get(key)) ?? '';
  return {
    element: Array.isArray(labels)
      ? { kind: 'node', id, labels: labels.map(formatValue), properties }
      : {
          kind: 'relationship',
          id,
          type: text('type'),
          start: text('start'),
          end: text('end'),
          properties,
        },
    periods: (Array.isArray(times) ? times : []).map(entriesOf).map((period) => ({
      from: instantOf(period.get('from')),
      to: instantOf(period.get('to')),
      properties: entriesOf(period.get('properties')),
    })),
  };
}

/** The element of a change as it was afterwards, or before it if it was deleted. */
export function elementOf(change: Change): GraphElement | undefined {
  return (change.after ?? change.before)?.element;
}

/** Groups the changes that have the same commit and provenance. */
export function groupByCommit(changes: Change[]): [Change, ...Change[]][] {
  const groups = new Map<string, [Change, ...Change[]]>();
  for (const change of changes) {
    const key = JSON.stringify([
      String(change.version),
      change.source,
      change.activity,
      change.purpose,
    ]);
    const group = groups.get(key);
    if (group) group.push(change);
    else groups.set(key, [change]);
  }
  return [...groups.values()];
}
