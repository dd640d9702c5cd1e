import type { JSX } from 'preact';
import { text } from '../overview/cells';
import { PanelTable } from '../overview/PanelCard';
import type { Column, Row } from '../overview/panel';
import { Badge } from '../ui/Badge';
import { formatAmount, formatShare } from '../ui/format';
import { capitalise, MOVEMENTS, type Movement, type Period } from './movements';

/** The period, by its title, whose tenants are shown; and the movement, if they are only those with one. */
export interface Choice {
  period: string;
  movement?: Movement;
}

interface BoardProps {
  periods: Period[];
  choice: Choice | undefined;
  onChoose: (choice: Choice) => void;
}

const LOSSES: Movement[] = ['contraction', 'churn'];

/** There is no retention if nobody had an amount at the start. */
function retention(share: Row[string]): string {
  return typeof share === 'number' ? formatShare(share) : '–';
}

export function Board({ periods, choice, onChoose }: BoardProps): JSX.Element {
  const link = (row: Row, caption: string, movement?: Movement): JSX.Element => {
    const period = text(row.title);
    return (
      <button
        type="button"
        class="usage-link"
        aria-label={movement && `${capitalise(movement)}, ${period}: ${caption}`}
        aria-pressed={choice?.period === period && choice.movement === movement}
        onClick={() => onChoose({ period, movement })}
      >
        {caption}
      </button>
    );
  };
  const moved = (movement: Movement): Column => ({
    title: capitalise(movement),
    kind: 'number',
    cell: (row) =>
      row[movement] ? (
        link(
          row,
          `${LOSSES.includes(movement) ? '−' : '+'}${formatAmount(Number(row[movement]))}`,
          movement,
        )
      ) : (
        <span class="muted">0</span>
      ),
  });
  const columns: Column[] = [
    {
      title: 'Period',
      cell: (row) => (
        <span>
          {link(row, text(row.title))} {!row.isComplete && <Badge tone="warning">so far</Badge>}
        </span>
      ),
    },
    { title: 'Start', kind: 'number', cell: (row) => formatAmount(Number(row.start)) },
    ...MOVEMENTS.map(moved),
    { title: 'End', kind: 'number', cell: (row) => formatAmount(Number(row.end)) },
    { title: 'Net retention', kind: 'number', cell: (row) => retention(row.netRetention) },
    { title: 'Gross retention', kind: 'number', cell: (row) => retention(row.grossRetention) },
  ];
  const rows = periods.map(({ figures, title }): Row => ({ ...figures, title })).reverse();
  const latest = periods.filter(({ isComplete }) => isComplete).at(-1);
  return (
    <>
      {latest && <Headline period={latest} />}
      <PanelTable title="Movements" columns={columns} rows={rows} rowsAtFirst={12} />
      <footer class="muted">
        <p>
          Amounts are in {periods[0]?.unit}.{' '}
          {rows[0]?.currency === null &&
            'Without a price file, retention is that of usage, not of revenue. '}
          Choose a period or a movement to see its tenants.
        </p>
        {periods.some(({ isComplete }) => !isComplete) && (
          <p>
            The period marked “so far” is compared with a whole one, which overstates its
            contraction and churn.
          </p>
        )}
      </footer>
    </>
  );
}

function Headline({ period: { title, unit, figures } }: { period: Period }): JSX.Element {
  const tiles = [
    [`${title}, in ${unit}`, formatAmount(Number(figures.end))],
    ['Net retention', retention(figures.netRetention)],
    ['Gross retention', retention(figures.grossRetention)],
  ];
  return (
    <dl class="overview-message usage-headline">
      {tiles.map(([term, value]) => (
        <div key={term}>
          <dt class="muted">{term}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
