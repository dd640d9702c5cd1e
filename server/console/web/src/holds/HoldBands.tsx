import type { JSX } from 'preact';
import type { Span } from '../time/stops';
import { countOf } from '../ui/format';
import { Icon } from '../ui/Icon';
import { type Band, bandsOf } from './bands';
import { extentOf, type Hold, periodOf } from './holds';
import './HoldBands.css';

/** The held periods, drawn above a slider that covers `span`. */
export function HoldBands({ holds, span }: { holds: Hold[]; span: Span }): JSX.Element | null {
  const bands = bandsOf(holds, span);
  if (bands.length === 0) return null;
  return (
    <div class="hold-bands">
      {bands.map((band) => (
        <HoldBand key={band.holds[0]?.id} band={band} />
      ))}
    </div>
  );
}

function HoldBand({ band: { holds, lane, start, end } }: { band: Band }): JSX.Element {
  const label = holds
    .map((hold) => `Legal hold for case ${hold.case} on ${extentOf(hold)}, ${periodOf(hold)}`)
    .join('\n');
  const isOpen = holds.some(({ to }) => to === undefined);
  return (
    <div
      class={isOpen ? 'hold-band hold-band-open' : 'hold-band'}
      style={{ gridRow: String(lane + 1), '--start': `${start * 100}%`, '--end': `${end * 100}%` }}
      role="img"
      aria-label={label}
      title={label}
    >
      <Icon name="lock" size={11} />
      <span class="truncate">
        {holds.length === 1 ? `Case ${holds[0]?.case}` : countOf(holds.length, 'hold')}
      </span>
    </div>
  );
}
