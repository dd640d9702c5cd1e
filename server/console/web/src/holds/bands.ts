// Where the periods of holds are drawn along a slider.
import { fractionOf, type Span } from '../time/stops';
import type { Hold } from './holds';

export interface Band {
  holds: Hold[];
  /** The row of the band, from 0. */
  lane: number;
  /** The ends of the band, as fractions of the slider. */
  start: number;
  end: number;
}

const LANES_MAX = 3;

/**
 * Gives a lane to each hold whose period meets the span. If the holds are more than the lanes, the
 * last lane takes the remaining ones, and those that overlap there share a band.
 */
export function bandsOf(holds: Hold[], span: Span): Band[] {
  const all = holds
    .filter(({ from, to }) => from <= span.end && (to ?? Infinity) >= span.start)
    .map((hold, at) => ({
      holds: [hold],
      lane: Math.min(at, LANES_MAX - 1),
      start: fractionOf(hold.from, span),
      end: fractionOf(hold.to, span),
    }))
    .sort((a, b) => a.lane - b.lane || a.start - b.start);
  const bands: Band[] = [];
  for (const band of all) {
    const last = bands.at(-1);
    if (last?.lane === band.lane && band.start <= last.end) {
      last.holds.push(...band.holds);
      last.end = Math.max(last.end, band.end);
    } else bands.push(band);
  }
  return bands;
}
