import type { JSX } from 'preact';
import './Meter.css';

/** The shares, in percent, at which the server raises an alert. */
const MARKS = [50, 80, 100];

interface MeterProps {
  /** The name for screen readers. */
  label: string;
  symbol: string;
  spent: number;
  limit: number;
}

/** How much of a budget is spent. The colour changes at the first two marks. */
export function Meter({ label, symbol, spent, limit }: MeterProps): JSX.Element {
  // Without the rounding, a share that is exactly at a mark could fall just below it.
  const percent = spent > 0 ? Math.min(Number(((100 * spent) / limit).toFixed(9)), 100) : 0;
  const text = `${symbol} = ${spent} of ${limit} (${Math.floor(percent)}%)`;
  return (
    <span class="meter" data-level={MARKS.filter((mark) => percent >= mark).at(-1)}>
      <span class="meter-track">
        <meter max={100} value={percent} aria-label={label} aria-valuetext={text} />
        {MARKS.map((mark) => (
          <span key={mark} class="meter-mark" style={{ left: `${mark}%` }} />
        ))}
      </span>
      <span aria-hidden="true">{text}</span>
    </span>
  );
}
