// Has the server run a receipt's query again.

import { records, runQuery } from '../api/query';
import { formatValue, isTagged, type Value } from '../api/values';

export interface RowChange {
  isAdded: boolean;
  /** The values by the names of their columns, in the order of the columns. */
  cells: [string, Value][];
}

export interface Replay {
  /** `identical`, `differs`, `not replayable`, `other semantics`, `pruned`, `erased`, `no opening` or `failed`. */
  verdict: string;
  reason: string | undefined;
  /** How today's result differs. It is undefined if that was not asked, or could not be found out. */
  changes: RowChange[] | undefined;
}

export interface ReplayRequest {
  graph: string;
  id: string;
  opening: Uint8Array | undefined;
  isAgainstToday: boolean;
}

export async function replay(
  { graph, id, opening, isAgainstToday }: ReplayRequest,
  signal: AbortSignal,
): Promise<Replay> {
  // REPLAY is short for this procedure. With the opening, it also works in a fork or a restored copy.
  const options = new Map<string, Value>();
  if (opening) options.set('opening', { kind: 'bytes', bytes: opening });
  if (isAgainstToday) options.set('against', 'now');
  const result = await runQuery({
    graph,
    statement: 'CALL graph.replay($id, $options)',
    parameters: { id, options: { kind: 'map', entries: options } },
    readOnly: true,
    signal,
  });
  const [{ verdict = '', reason, columns, changes } = {}] = records(result);
  const hasRun = verdict === 'identical' || verdict === 'differs';
  const names = items(columns).map(formatValue);
  return {
    verdict: formatValue(verdict),
    // The reason for `erased` only repeats the verdict.
    reason: typeof reason === 'string' && verdict !== 'erased' ? reason : undefined,
    changes:
      isAgainstToday && hasRun
        ? items(changes).map((change) => toRowChange(change, names))
        : undefined,
  };
}

function toRowChange(change: Value, columns: string[]): RowChange {
  const row = entry(change, 'row');
  return {
    isAdded: entry(change, 'change') === 'added',
    cells: columns.map((name) => [name, entry(row, name)]),
  };
}

function items(list: Value | undefined): Value[] {
  return Array.isArray(list) ? list : [];
}

function entry(map: Value, key: string): Value {
  return isTagged(map) && map.kind === 'map' ? (map.entries.get(key) ?? null) : null;
}
