// The contents of cells that several panels have. A value that is absent gives an empty cell.

import type { ComponentChildren } from 'preact';
import { formatValue, type Value } from '../api/values';
import { Badge, type Tone } from '../ui/Badge';
import { countOf, formatCount } from '../ui/format';

type Cell = Value | undefined;

const STATE_TONES: Record<string, Tone> = {
  up: 'success',
  online: 'success',
  complete: 'success',
  done: 'success',
  open: 'success',
  approved: 'success',
  ready: 'success',
  building: 'accent',
  pending: 'accent',
  running: 'accent',
  starting: 'accent',
  drained: 'warning',
  unknown: 'warning',
  cooling: 'warning',
  frozen: 'warning',
  'set aside': 'warning',
  'used up': 'danger',
  refused: 'danger',
  down: 'danger',
  failed: 'danger',
  'needs recovery': 'danger',
};

const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

export function text(value: Cell): string {
  if (Array.isArray(value)) return value.map(text).join(', ');
  return value === undefined || value === null ? '' : formatValue(value);
}

export function name(value: Cell): ComponentChildren {
  return text(value) && <strong>{text(value)}</strong>;
}

export function code(value: Cell): ComponentChildren {
  return text(value) && <code>{text(value)}</code>;
}

export function count(value: Cell): string {
  return typeof value === 'bigint' ? formatCount(value) : '';
}

export function state(value: Cell): ComponentChildren {
  return text(value) && <Badge tone={STATE_TONES[text(value)]}>{text(value)}</Badge>;
}

/** The milliseconds since 1970 of a datetime, or NaN. */
export function epochOf(value: Cell): number {
  return Date.parse(text(value).replace(/\[.*\]$/, ''));
}

export function time(value: Cell): string {
  const epoch = epochOf(value);
  return Number.isNaN(epoch)
    ? text(value)
    : new Date(epoch).toISOString().replace(/T(.{5}).*/, ' $1 UTC');
}

/** For how long history is kept. Null is for ever. */
export function period(value: Cell): string {
  if (value === null) return 'Forever';
  const days = /^P(\d+)D$/.exec(text(value))?.[1];
  return days ? countOf(Number(days), 'day') : text(value);
}

export function bytes(value: Cell): string {
  if (typeof value !== 'bigint') return '';
  const power = Math.min(
    Math.floor(Math.log2(Math.max(Number(value), 1)) / 10),
    BYTE_UNITS.length - 1,
  );
  return `${Number((Number(value) / 1024 ** power).toFixed(1))} ${BYTE_UNITS[power]}`;
}

export function progress(done: Cell, total: Cell): ComponentChildren {
  const percent = Math.floor((100 * Number(done)) / Number(total));
  if (!Number.isFinite(percent)) return '';
  return (
    <span class="overview-progress">
      <progress max={100} value={percent} aria-hidden="true" />
      {percent}%
    </span>
  );
}
