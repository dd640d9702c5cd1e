import type { JSX } from 'preact';
import { countOf, formatLoss } from '../../ui/format';
import { name, state, text, time } from '../cells';
import { Meter } from '../Meter';
import type { Panel, Row } from '../panel';

export const budgets: Panel = {
  title: 'Privacy budgets',
  icon: 'hide',
  columns: [
    { title: 'Graph', cell: (row) => name(row.graph) },
    { title: 'Holder', cell: holder },
    { title: 'State', cell: (row) => state(row.state) },
    { title: 'Spent', cell: meters },
    { title: 'Left', cell: (row) => formatLoss(Number(row.left), 0) },
    { title: 'Renews', cell: (row) => time(row.renews) || 'Never' },
    { title: 'Cools until', cell: (row) => time(row.coolsUntil) },
    {
      title: 'Total loss',
      cell: (row) => formatLoss(Number(row.totalEpsilon), Number(row.totalDelta)),
    },
  ],
  empty: 'There is no privacy budget that you may see.',
  forbidden: 'You may not list the privacy budgets.',
  async load(source) {
    const rows = await source.askIfLoggedIn('SHOW BUDGETS');
    return { rows, notes: rows.filter((row) => Number(row.exactAnswers) > 0).map(exactAnswers) };
  },
};

function holder(row: Row): string {
  if (row.scope === 'tenant') return `Tenant ${text(row.name)}`;
  return row.name === '*' ? 'Each analyst' : `Analyst ${text(row.name)}`;
}

function meters(row: Row): JSX.Element {
  const meter = (symbol: string, spent: Row[string], limit: Row[string]): JSX.Element => (
    <Meter
      label={`${holder(row)} on ${text(row.graph)}: ${symbol} spent`}
      symbol={symbol}
      spent={Number(spent)}
      limit={Number(limit)}
    />
  );
  return (
    <div>
      {meter('ε', row.spent, row.epsilon)}
      {Number(row.delta) > 0 && meter('δ', row.deltaSpent, row.delta)}
    </div>
  );
}

function exactAnswers(row: Row): string {
  const answers = countOf(Number(row.exactAnswers), 'k-anonymous answer');
  return `${holder(row)} also got ${answers} from ${text(row.graph)}, which the total loss does not cover.`;
}
