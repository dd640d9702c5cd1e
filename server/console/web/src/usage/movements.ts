// The periods of the board, and how the amounts of tenants have moved between them. All times are UTC.
import { records } from '../api/query';
import { probe } from '../api/rights';
import { epochOf, text } from '../overview/cells';
import { type Row, rowsOf } from '../overview/panel';

export type By = 'month' | 'week';

export const MOVEMENTS = ['new', 'expansion', 'contraction', 'churn', 'reactivation'] as const;

export type Movement = (typeof MOVEMENTS)[number];

/** Two instants in ISO 8601, of which the second is not included. */
export type Span = { from: string; to: string };

export interface Period {
  span: Span;
  title: string;
  isComplete: boolean;
  /** The currency, or "request units". */
  unit: string;
  figures: Row;
  tenants: Row[];
}

export function capitalise(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1);
}

/** The start of the period that lies `offset` periods after that of an instant. Weeks begin on Monday. */
function startOf(by: By, instant: Date, offset: number): string {
  const [year, month] = [instant.getUTCFullYear(), instant.getUTCMonth()];
  const monday = instant.getUTCDate() - ((instant.getUTCDay() + 6) % 7);
  const start =
    by === 'month' ? Date.UTC(year, month + offset) : Date.UTC(year, month, monday + 7 * offset);
  return new Date(start).toISOString();
}

/** So many periods, of which the last holds an instant. */
export function lastPeriods(by: By, count: number, instant: Date): Span {
  return { from: startOf(by, instant, 1 - count), to: startOf(by, instant, 1) };
}

/** The period before another one, with which that is compared. */
export function spanBefore(by: By, { from }: Span): Span {
  return { from: startOf(by, new Date(from), -1), to: from };
}

/** The periods from the first in which a tenant had an amount, the earliest first. */
export async function loadPeriods(
  span: Span,
  by: By,
  prices: string | null,
  signal: AbortSignal,
): Promise<Period[]> {
  const statement = 'CALL usage.movements($from, $to, $by, $prices)';
  const parameters = { ...span, by, prices };
  const result = await probe(['admin'], { graph: 'system', statement, parameters, signal });
  const periods = records(result).map((figures): Period => {
    const own = lastPeriods(by, 1, new Date(epochOf(figures.period)));
    return {
      span: own,
      title: by === 'month' ? own.from.slice(0, 7) : `Week of ${own.from.slice(0, 10)}`,
      isComplete: figures.isComplete === true,
      unit: figures.currency === null ? 'request units' : text(figures.currency),
      figures,
      tenants: rowsOf(figures.tenants),
    };
  });
  const first = periods.findIndex(({ tenants }) => tenants.length > 0);
  return first < 0 ? [] : periods.slice(first);
}
