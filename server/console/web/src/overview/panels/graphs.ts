import { countOf } from '../../ui/format';
import { count, name, state, text, time } from '../cells';
import type { Panel, Row } from '../panel';

/** SHOW DATABASES has a row for each copy. The least status in the alphabet is `online`, if any copy is. */
const GRAPHS = `SHOW DATABASES YIELD name, currentStatus
  RETURN name AS graph, min(currentStatus) AS status ORDER BY graph = 'system', graph`;

const SIZE = 'RETURN COUNT { MATCH () } AS nodes, COUNT { MATCH ()-[]->() } AS relationships';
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
    { title: 'History kept', cell: retention },
    { title: 'Leader', cell: (row) => text(row.leader) },
    { title: 'Copies on', cell: (row) => text(row.copies) },
  ],
  empty: 'There is no graph that you may use.',
  forbidden: 'You may not list the graphs.',
  async load(source) {
    const listed = await source.ask(GRAPHS);
    const sizes = await source.fromEachGraph('The figures', async (graph) => [
      ...(await source.askIfAllowed(SIZE, graph)),
      ...(await source.askIfAllowed(LAST_COMMIT, graph)),
    ]);
    const details = [
      ...sizes.rows,
      ...(await source.askIfAllowed('CALL graph.retention()')),
      ...((await source.hasProcedure('cluster.graphs'))
        ? await source.askIfAllowed('CALL cluster.graphs()')
        : []),
    ];
    const rows = new Map(listed.map((row) => [row.graph, row]));
    for (const detail of details) Object.assign(rows.get(detail.graph) ?? {}, detail);
    return { rows: [...rows.values()], notes: sizes.notes };
  },
};

function retention({ hot }: Row): string {
  if (hot === null) return 'For ever';
  const days = /^P(\d+)D$/.exec(text(hot))?.[1];
  return days ? countOf(Number(days), 'day') : text(hot);
}
