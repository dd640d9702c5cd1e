// The experiment on hints to upgrade, in words that claim no more than its interval allows.
import { count, time } from '../overview/cells';
import type { Panel, Row } from '../overview/panel';
import { formatShare } from '../ui/format';

function points(share: number): string {
  // Significant digits, so that a bound close to zero is not shown as zero.
  return (100 * share).toLocaleString('en-US', {
    maximumSignificantDigits: 3,
    signDisplay: 'exceptZero',
  });
}

export function verdict({ effect, low, high }: Row): string {
  if (typeof effect !== 'number' || typeof low !== 'number' || typeof high !== 'number')
    return 'No effect can be estimated, because one of the two groups has no tenant.';
  const figures = `The difference is ${points(effect)} percentage points, with a 95% interval from ${points(low)} to ${points(high)}.`;
  if (low <= 0 && high >= 0) return `No effect is shown: the interval includes zero. ${figures}`;
  return `Tenants with the hint got a higher limit ${low > 0 ? 'more' : 'less'} often. ${figures}`;
}

export const hintsPanel: Panel = {
  title: 'Effect of hints',
  icon: 'info',
  columns: [
    { title: 'Group', cell: (row) => String(row.group) },
    { title: 'Tenants held back by a limit', kind: 'number', cell: (row) => count(row.size) },
    { title: 'With a higher limit now', kind: 'number', cell: (row) => count(row.upgraded) },
    {
      title: 'Share',
      kind: 'number',
      cell: (row) => (row.size ? formatShare(Number(row.upgraded) / Number(row.size)) : ''),
    },
  ],
  empty: 'No hints are shown: the flag upgrade-hints of the tenant main is off.',
  forbidden: 'To see the effect of hints, you need the role admin.',
  async load(source) {
    const [row] = await source.ask('CALL usage.hintEffect()', ['admin'], 'system');
    if (!row) return { rows: [] };
    return {
      lead: verdict(row),
      rows: [
        { group: 'With the hint', size: row.shown, upgraded: row.shownUpgraded },
        { group: 'Holdout', size: row.holdout, upgraded: row.holdoutUpgraded },
      ],
      notes: [
        `The hint has been on for ${formatShare(Number(row.percent) / 100)} of tenants since ${time(row.since)}.`,
      ],
    };
  },
};
