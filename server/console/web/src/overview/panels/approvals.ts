import { isTagged } from '../../api/values';
import { code, state, text, time } from '../cells';
import type { Panel, Row } from '../panel';

export const approvals: Panel = {
  title: 'Approvals',
  icon: 'check',
  columns: [
    { title: 'State', cell: (row) => state(row.state) },
    { title: 'Request', kind: 'text', cell: request },
    { title: 'From', cell: (row) => text(row.requester) },
    { title: 'Approver', cell: (row) => text(row.approver) || `Role ${text(row.role)}` },
    {
      title: 'Expires',
      cell: (row) => (row.state === 'pending' || row.state === 'approved') && time(row.expires),
    },
    { title: 'Id', cell: (row) => code(row.id) },
  ],
  empty: 'There is no request for an approval that you may see.',
  forbidden: 'You may not list the approvals.',
  async load(source) {
    return { rows: await source.askIfLoggedIn('CALL approval.list()') };
  },
};

/** A request that the server acts on has an internal id as its subject, so its details are shown instead. */
function request({ kind, subject, details = null, reason, comment }: Row): string {
  const hasDetails = isTagged(details) && details.kind === 'map' && details.entries.size > 0;
  const lines = [
    hasDetails ? `${text(kind)} ${text(details)}` : text(subject),
    `Reason: ${text(reason)}`,
  ];
  if (comment) lines.push(`Comment: ${text(comment)}`);
  return lines.join('\n');
}
