import { may } from '../../api/rights';
import { count, name, period, state, text, time } from '../cells';
import type { Panel, Row, Source } from '../panel';

/** In a cluster, this has a row for each copy of a graph. */
const COPIES = 'SHOW DATABASES YIELD name AS graph, currentStatus AS status';

/** In this form, the planner reads the stored counts and scans nothing. */
const SIZE = `CALL () { MATCH (n) RETURN count(n) AS nodes }
  CALL () { MATCH ()-[r]->() RETURN count(r) AS relationships }
  RETURN nodes, relationships`;
const LAST_COMMIT = 'CALL graph.versions(null, null, 1) YIELD version, time';

export const graphs: Panel = {
  title: 'Graphs',
  icon: 'database',
  columns: [
    { title: 'Graph', cell: (row) => name(row.graph) },
    { title: 'State', cell: (row) => state(row.needsRecovery ? 'needs recovery' : row.status) },
    { title: 'Nodes', kind: 'number', cell: (row) => count(row.nodes) },
    { title: 'Relationships', kind: 'number', cell: (row) => count(row.relationships) },
    { title: 'Version', kind: 'number', cell: (row) => count(row.version) },
    { title: 'Last commit', cell: (row) => time(row.time) },
    { title: 'History kept', cell: (row) => period('cold' in row ? row.cold : row.hot) },
    { title: 'Leader', cell: (row) => text(row.leader) },
    { title: 'Copies on', cell: (row) => text(row.copies) },
  ],
  empty: 'There is no graph that you may use.',
  forbidden: 'You may not list the graphs.',
  async load(source) {
    const rows = new Map<Row['graph'], Row>();
    for (const copy of await source.ask(COPIES, [])) {
      if (rows.get(copy.graph)?.status !== 'online') rows.set(copy.graph, copy);
    }
    const sizes = await source.fromEachGraph('The figures', async (graph) => [
      ...(await source.askIfAllowed(SIZE, ['read'], graph)),
      ...(await source.askIfAllowed(LAST_COMMIT, ['read-past'], graph)),
    ]);
    const details = [...sizes.rows, ...((await may('admin')) ? await settings(source) : [])];
    for (const detail of details) Object.assign(rows.get(detail.graph) ?? {}, detail);
    return { rows: [...rows.values()].sort(byName), notes: sizes.notes };
  },
};

/** What only administrators may know of the graphs. */
async function settings(source: Source): Promise<Row[]> {
  const ask = (statement: string): Promise<Row[]> => source.askIfAllowed(statement, ['admin']);
  return [
    ...(await ask('CALL graph.retention()')),
    // A graph with a store keeps its history beyond the hot period.
    ...((await source.hasProcedure('tier.status'))
      ? await ask('CALL tier.status() YIELD graph, cold')
      : []),
    ...((await source.hasProcedure('cluster.graphs')) ? await ask('CALL cluster.graphs()') : []),
  ];
}

/** The graph `system` comes last. */
function byName(left: Row, right: Row): number {
  const system = Number(left.graph === 'system') - Number(right.graph === 'system');
  return system || text(left.graph).localeCompare(text(right.graph));
}
