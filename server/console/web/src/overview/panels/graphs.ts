import { count, name, period, state, text, time } from '../cells';
import type { Panel, Row } from '../panel';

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
    for (const copy of await source.ask(COPIES)) {
      if (rows.get(copy.graph)?.status !== 'online') rows.set(copy.graph, copy);
    }
    const sizes = await source.fromEachGraph('The figures', async (graph) => [
      ...(await source.askIfAllowed(SIZE, graph)),
      ...(await source.askIfAllowed(LAST_COMMIT, graph)),
    ]);
    const details = [
      ...sizes.rows,
      ...(await source.askIfAllowed('CALL graph.retention()')),
      // A graph with a store keeps its history beyond the hot period.
      ...((await source.hasProcedure('tier.status'))
        ? await source.askIfAllowed('CALL tier.status() YIELD graph, cold')
        : []),
      ...((await source.hasProcedure('cluster.graphs'))
        ? await source.askIfAllowed('CALL cluster.graphs()')
        : []),
    ];
    for (const detail of details) Object.assign(rows.get(detail.graph) ?? {}, detail);
    return { rows: [...rows.values()].sort(byName), notes: sizes.notes };
  },
};

/** The graph `system` comes last. */
function byName(left: Row, right: Row): number {
  const system = Number(left.graph === 'system') - Number(right.graph === 'system');
  return system || text(left.graph).localeCompare(text(right.graph));
}
