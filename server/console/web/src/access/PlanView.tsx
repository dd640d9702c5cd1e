import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { formatLiteral } from '../api/values';
import { code, count, name, text, time } from '../overview/cells';
import { PanelFrame, PanelTable } from '../overview/PanelCard';
import type { Column, Row } from '../overview/panel';
import { Badge } from '../ui/Badge';
import { countOf, formatCount, formatShare } from '../ui/format';
import { Notice } from '../ui/Notice';
import { TabPanel, Tabs } from '../ui/Tabs';
import type { Plan } from './access';

/** Whoever applies a plan should have seen its changes without asking for more. */
const CHANGES_AT_FIRST = 200;

const GROUPS = [
  { id: 'graph', label: 'By graph' },
  { id: 'user', label: 'By user' },
  { id: 'label', label: 'By label' },
  { id: 'query', label: 'By query' },
] as const;

type Group = (typeof GROUPS)[number]['id'];

/** A rule that only holds or does not, such as a user's role, has the value true. */
function setting(value: Row[string]): ComponentChildren {
  if (value === null || value === undefined) return <span class="muted">not set</span>;
  if (value === true) return 'set';
  return <code>{typeof value === 'string' ? value : formatLiteral(value)}</code>;
}

function lastChange(row: Row): ComponentChildren {
  if (!row.user) return <span class="muted">none found</span>;
  return (
    <>
      {name(row.user)} <span class="muted">{time(row.time)}</span>
    </>
  );
}

const CHANGE_COLUMNS: Column[] = [
  { title: 'Rule', kind: 'text', cell: (row) => code(row.rule) },
  { title: 'Before', kind: 'text', cell: (row) => setting(row.before) },
  { title: 'After', kind: 'text', cell: (row) => setting(row.after) },
  { title: 'Last change', cell: lastChange },
  {
    title: 'Reverted',
    kind: 'number',
    cell: (row) =>
      row.reverts ? <Badge tone="warning">{countOf(Number(row.reverts), 'time')}</Badge> : 'never',
  },
];

function units(value: Row[string]): string {
  return Number(value).toLocaleString('en-US', { maximumFractionDigits: 3 });
}

function impactColumns(group: Group): Column[] {
  const figure = (title: string, field: string): Column => ({
    title,
    kind: 'number',
    cell: (row) => count(row[field]),
  });
  const subjects: Record<Group, Column[]> = {
    graph: [],
    user: [{ title: 'User', cell: (row) => name(row.name) }],
    label: [{ title: 'Label or type', cell: (row) => name(row.name) }],
    query: [{ title: 'Query', kind: 'text', cell: (row) => code(row.name) }],
  };
  return [
    ...subjects[group],
    { title: 'Graph', cell: (row) => name(row.graph) },
    figure('Requests', 'requests'),
    figure('Rows gained', 'gained'),
    figure('Rows lost', 'lost'),
    figure('Newly allowed', 'allowed'),
    figure('Newly refused', 'refused'),
    { title: 'Units before', kind: 'number', cell: (row) => units(row.unitsBefore) },
    { title: 'Units after', kind: 'number', cell: (row) => units(row.unitsAfter) },
  ];
}

function requestsSeen({ coverage }: Plan): number {
  return Number(coverage.replayed) + Number(coverage.authorised);
}

/** The impact in a sentence. Without a request to judge by, it does not claim that there is none. */
export function summarise(plan: Plan): string {
  const seen = requestsSeen(plan);
  if (seen === 0) return 'The impact is not known, because no request could be replayed.';
  const graphs = plan.impact.filter((row) => row.by === 'graph');
  if (graphs.length === 0) return `Nothing changes for the ${countOf(seen, 'request')} seen.`;
  const sum = (field: string): number =>
    graphs.reduce((total, row) => total + Number(row[field]), 0);
  return (
    `This affects ${formatCount(sum('requests'))} of the ${countOf(seen, 'request')} seen: ` +
    `${countOf(sum('gained'), 'row')} gained and ${formatCount(sum('lost'))} lost, ` +
    `${countOf(sum('allowed'), 'request')} newly allowed and ${formatCount(sum('refused'))} newly refused.`
  );
}

function coverageNotes(plan: Plan): string[] {
  const { queries, receipts, replayed, authorised, elsewhere } = plan.coverage;
  const seen = requestsSeen(plan);
  // The usage record is written at intervals, and can be switched off, so it may have fewer.
  const share =
    Number(queries) >= Math.max(Number(receipts), 1)
      ? `The preview saw ${formatShare(seen / Number(queries))} of the traffic: ${formatCount(seen)} of ${countOf(Number(queries), 'statement')} in the last 7 days.`
      : `The preview saw ${countOf(seen, 'request')} of the last 7 days. The usage record does not tell what share of the traffic that is.`;
  const notes = [
    share,
    `Only requests with a receipt can be seen. Receipts: ${count(receipts)}; replayed: ${count(replayed)}; ` +
      `checked only for permission: ${count(authorised)}; not sampled or not replayable: ${formatCount(Math.max(Number(receipts) - seen, 0))}.`,
  ];
  if (plan.impact.some((row) => row.gained && row.lost))
    notes.push('A row whose values change counts as one lost and one gained.');
  if (plan.changes.some((row) => /^(budgets|flags)\.|\.(limits\.|quotaOf$)/.test(text(row.rule))))
    notes.push('The effect of limits, budgets and flags is not part of the impact.');
  if (text(elsewhere))
    notes.push(`These graphs are on other members, and were not seen: ${text(elsewhere)}.`);
  return notes;
}

function Impact({ plan }: { plan: Plan }): JSX.Element {
  const [group, setGroup] = useState<Group>('user');
  const weight = (row: Row): number =>
    Number(row.gained) + Number(row.lost) + Number(row.allowed) + Number(row.refused);
  const rows = plan.impact
    .filter((row) => row.by === group)
    .sort((one, other) => weight(other) - weight(one));
  return (
    <PanelFrame title="Impact" icon="user" notes={coverageNotes(plan)}>
      <p class="overview-message">{summarise(plan)}</p>
      {plan.impact.length > 0 && (
        <>
          <Tabs name="impact" label="Grouping" tabs={GROUPS} selected={group} onSelect={setGroup} />
          <TabPanel name="impact" selected={group}>
            {rows.length > 0 ? (
              <PanelTable
                key={group}
                title={`Impact by ${group}`}
                columns={impactColumns(group)}
                rows={rows}
              />
            ) : (
              <p class="overview-message muted">The affected queries name no label or type.</p>
            )}
          </TabPanel>
        </>
      )}
    </PanelFrame>
  );
}

export function PlanView({ plan }: { plan: Plan }): JSX.Element {
  if (plan.changes.length === 0)
    return <Notice>The file and the live rules are the same. There is nothing to apply.</Notice>;
  return (
    <>
      {plan.newUsers.length > 0 && (
        <Notice
          kind="warning"
          title={`The file names ${countOf(plan.newUsers.length, 'new user')}.`}
        >
          {plan.newUsers.join(', ')}. A new user is created without a password.
        </Notice>
      )}
      <PanelFrame title="Changes" icon="compare" count={plan.changes.length}>
        <PanelTable
          title="Changes"
          columns={CHANGE_COLUMNS}
          rows={plan.changes}
          rowsAtFirst={CHANGES_AT_FIRST}
        />
      </PanelFrame>
      {!plan.obstacle && <Impact plan={plan} />}
    </>
  );
}
