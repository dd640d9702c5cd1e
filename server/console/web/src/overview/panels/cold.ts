import { countOf } from '../../ui/format';
import { bytes, code, count, name, period, state, text, time } from '../cells';
import type { Panel, Row } from '../panel';

export const cold: Panel = {
  title: 'Cold history',
  icon: 'clock',
  columns: [
    { title: 'Graph', cell: (row) => name(row.graph) },
    { title: 'Hot for', cell: (row) => period(row.hot) },
    { title: 'Kept for', cell: (row) => period(row.cold) },
    { title: 'Store', kind: 'text', cell: (row) => code(row.store) },
    { title: 'Hot from version', kind: 'number', cell: (row) => count(row.hotVersion) },
    { title: 'Hot since', cell: (row) => time(row.hotSince) },
    { title: 'Files', kind: 'number', cell: (row) => count(row.files) },
    { title: 'Rows', kind: 'number', cell: (row) => count(row.rows) },
    { title: 'Size', kind: 'number', cell: (row) => bytes(row.bytes) },
    { title: 'Move', cell: (row) => state(stateOf(row)) },
    { title: 'Details', kind: 'text', cell: details },
  ],
  empty:
    'No graph has a store for cold history. To give it one, run “retrograph retention set GRAPH --hot 90d --cold 7y --store URL”.',
  forbidden: 'Only administrators can see cold history.',
  needs: 'admin',
  async load(source) {
    if (!(await source.hasProcedure('tier.status'))) {
      return { rows: [], empty: 'This server does not support cold history.' };
    }
    const rows = await source.ask('CALL tier.status()', ['admin']);
    const notes = rows.some((row) => row.files === null)
      ? ['Figures are shown only for the graphs that this member holds.']
      : [];
    return { rows, notes };
  },
};

function stateOf({ movedRows, failure }: Row): string {
  if (typeof movedRows === 'bigint') return 'running';
  return failure ? 'failed' : '';
}

/** The failure of one attempt is still reported while the next one runs. */
function details({ movedRows, failure }: Row): string {
  const lines = [];
  if (typeof movedRows === 'bigint') lines.push(`${countOf(movedRows, 'row')} moved so far`);
  if (failure) lines.push(`Last attempt: ${text(failure)}`);
  return lines.join('\n');
}
