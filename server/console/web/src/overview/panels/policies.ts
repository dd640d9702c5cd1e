import { code, text } from '../cells';
import type { Panel } from '../panel';

export const policies: Panel = {
  title: 'Policies',
  icon: 'shield',
  columns: [
    { title: 'Graph', cell: (row) => (row.graph === '*' ? 'All graphs' : text(row.graph)) },
    { title: 'Role', cell: (row) => text(row.role) },
    // The name of a privilege is random, and a privilege is what has a role.
    { title: 'Name', cell: (row) => !row.role && text(row.name) },
    { title: 'Rule', kind: 'text', cell: (row) => code(row.text) },
  ],
  empty: 'There are no policies, so every reader of a graph sees all of it.',
  forbidden: 'Only administrators and auditors can see policies.',
  needs: 'audit',
  async load(source) {
    if (!(await source.hasProcedure('policy.list'))) {
      return { rows: [], notes: ['Policies apply only on a server whose users log in.'] };
    }
    return { rows: await source.ask('SHOW POLICIES', ['audit', 'read']) };
  },
};
