import { isTagged, type Value } from '../api/values';

/** Microseconds since 1970 in UTC, which is the precision of commit times. */
export type Instant = number;

/** The two times of a view. Without `at` it shows the present, and without `validAt` what was valid at `at`. */
export interface Moment {
  at?: Instant;
  validAt?: Instant;
}

export const SECOND = 1_000_000;
export const MINUTE = 60 * SECOND;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

const ISO =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)?)? ?(Z|[+-]\d\d:\d\d)?(?:\[.*\])?$/i;
const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');

/** Reads an ISO 8601 date with an optional time. Without an offset, it is in UTC. */
export function parseInstant(text: string): Instant | undefined {
  const match = ISO.exec(text.trim());
  if (!match) return undefined;
  const [, date = '', time = '00:00', seconds = '00', fraction = '', zone = 'Z'] = match;
  const milliseconds = Date.parse(`${date}T${time}:${seconds}${zone.toUpperCase()}`);
  // Date.parse takes 30 February for a day in March.
  if (Number.isNaN(milliseconds) || !new Date(date).toISOString().startsWith(date))
    return undefined;
  return milliseconds * 1000 + Number(fraction.padEnd(6, '0').slice(0, 6));
}

/** The instant of a datetime that the server returned. */
export function instantOf(value: Value | undefined): Instant | undefined {
  return isTagged(value) && 'text' in value ? parseInstant(value.text) : undefined;
}

export function toIso(instant: Instant): string {
  const seconds = Math.floor(instant / SECOND);
  const fraction = `.${String(instant - seconds * SECOND).padStart(6, '0')}`.replace(/\.?0+$/, '');
  return `${new Date(seconds * 1000).toISOString().slice(0, -5)}${fraction}Z`;
}

export function toOptionalIso(instant: Instant | undefined): string | undefined {
  return instant === undefined ? undefined : toIso(instant);
}

/** Such as "10 Jan 2026". */
export function formatDay(instant: Instant): string {
  const date = new Date(Math.floor(instant / 1000));
  return `${date.getUTCDate()} ${MONTHS[date.getUTCMonth()]} ${date.getUTCFullYear()}`;
}

/** Such as "10 Jan 2026, 15:00:09", in UTC. Midnight is only the day. */
export function formatInstant(instant: Instant): string {
  if (instant % DAY === 0) return formatDay(instant);
  return `${formatDay(instant)}, ${toIso(instant).slice(11, instant % MINUTE === 0 ? 16 : 19)}`;
}
