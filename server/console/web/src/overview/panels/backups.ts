import { bytes, code, name, progress, state, text, time } from '../cells';
import type { Panel } from '../panel';

export const backups: Panel = {
  title: 'Backups',
  icon: 'history',
  columns: [
    { title: 'Kind', cell: (row) => name(row.kind) },
    { title: 'State', cell: (row) => state(row.state) },
    {
      title: 'Progress',
      cell: (row) => row.state === 'running' && progress(row.doneBytes, row.totalBytes),
    },
    { title: 'Started', cell: (row) => time(row.begun) },
    { title: 'Size', kind: 'number', cell: (row) => bytes(row.totalBytes) },
    { title: 'Repository', kind: 'text', cell: (row) => code(row.repository) },
    { title: 'Details', kind: 'text', cell: (row) => text(row.message) },
  ],
  empty: 'This server has run no backup to a repository, and no restore, since it started.',
  forbidden: 'Only administrators can see backups.',
  async load(source) {
    return {
      rows: (await source.ask('CALL backup.jobs()', ['admin'])).reverse(),
      notes: [
        'A server remembers its last 20 backups and restores. “retrograph backup list” shows all backups in a repository.',
      ],
    };
  },
};
