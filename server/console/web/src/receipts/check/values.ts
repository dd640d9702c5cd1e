// Turns the values of the Query API into the CBOR items that receipts hash.

import { Tagged } from 'cborg';
import type { Tagged as TaggedValue, Value } from '../../api/values';
import { compareBytes } from './bytes';
import { encodeCbor, Refusal, TAGS } from './cbor';

export type FloatListForm = 'list' | 'vector32' | 'vector64';

/**
 * Chooses how a list of floats is encoded, because the Query API does not tell it from a vector.
 * `place` is the column, followed by the keys that lead to the list.
 */
export type FormChooser = (place: string, numbers: number[]) => FloatListForm;

const TEMPORAL_TAGS = {
  Date: TAGS.date,
  LocalTime: TAGS.localTime,
  Time: TAGS.time,
  LocalDateTime: TAGS.localDateTime,
  OffsetDateTime: TAGS.dateTime,
  ZonedDateTime: TAGS.dateTime,
};

const NANOSECONDS_PER_SECOND = 1_000_000_000n;
const DURATION =
  /^P(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)D)?(?:T(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(-?\d+)(?:\.(\d{1,9}))?S)?)?$/;

export function toItem(value: Value, place = '', choose: FormChooser = () => 'list'): unknown {
  if (value === null || typeof value !== 'object') return value;
  if (!Array.isArray(value)) return taggedItem(value, place, choose);
  if (value.length > 0 && value.every((item) => typeof item === 'number')) {
    return floatList(value, choose(place, value));
  }
  return value.map((item) => toItem(item, `${place}[]`, choose));
}

function taggedItem(value: TaggedValue, place: string, choose: FormChooser): unknown {
  const map = (entries: Map<string, Value>): Map<string, unknown> =>
    new Map([...entries].map(([key, item]) => [key, toItem(item, `${place}.${key}`, choose)]));
  switch (value.kind) {
    case 'map':
      return map(value.entries);
    case 'bytes':
      return value.bytes;
    case 'node': {
      const labels = value.labels.toSorted((left, right) =>
        compareBytes(encodeCbor(left), encodeCbor(right)),
      );
      return new Tagged(TAGS.node, [elementNumber(value.id), labels, map(value.properties)]);
    }
    case 'relationship': {
      const [id, start, end] = [value.id, value.start, value.end].map(elementNumber);
      return new Tagged(TAGS.relationship, [id, value.type, start, end, map(value.properties)]);
    }
    case 'path':
      return new Tagged(
        TAGS.path,
        value.elements.map((element) => taggedItem(element, place, choose)),
      );
    case 'Duration':
      return new Tagged(TAGS.duration, durationParts(value.text));
    case 'Point':
      return new Tagged(TAGS.point, pointParts(value.text));
    default:
      return new Tagged(TEMPORAL_TAGS[value.kind], shortestTime(value.text));
  }
}

function floatList(numbers: number[], form: FloatListForm): unknown {
  if (form === 'list') return numbers;
  const width = form === 'vector32' ? 4 : 8;
  const view = new DataView(new ArrayBuffer(numbers.length * width));
  numbers.forEach((number, index) => {
    if (form === 'vector32') view.setFloat32(index * width, number, true);
    else view.setFloat64(index * width, number, true);
  });
  return new Tagged(TAGS[form], new Uint8Array(view.buffer));
}

function match(pattern: RegExp, text: string): (string | undefined)[] {
  const groups = pattern.exec(text)?.slice(1);
  if (!groups) throw new Refusal(`The value ${text} has a form that receipts do not know.`);
  return groups;
}

function elementNumber(id: string): bigint {
  return BigInt(match(/^[nr]:(\d+)$/, id).join(''));
}

/** Removes the trailing zeros of a fraction, and then seconds that are zero. */
function shortestTime(text: string): string {
  return text.replace(
    /(\d\d:\d\d)(:\d\d)?(\.\d+)?/,
    (_, minutes: string, seconds = '', fraction = '') => {
      const rest = `${seconds}${fraction.replace(/\.?0*$/, '')}`;
      return rest === ':00' ? minutes : minutes + rest;
    },
  );
}

/** Returns months, days, seconds and nanoseconds. The nanoseconds are never negative. */
function durationParts(text: string): bigint[] {
  const [years, months, days, hours, minutes, seconds = '0', fraction = ''] = match(DURATION, text);
  const count = (digits = '0'): bigint => BigInt(digits);
  const total =
    (count(hours) * 3600n + count(minutes) * 60n) * NANOSECONDS_PER_SECOND +
    count(seconds + fraction.padEnd(9, '0'));
  const nanoseconds =
    ((total % NANOSECONDS_PER_SECOND) + NANOSECONDS_PER_SECOND) % NANOSECONDS_PER_SECOND;
  return [
    count(years) * 12n + count(months),
    count(days),
    (total - nanoseconds) / NANOSECONDS_PER_SECOND,
    nanoseconds,
  ];
}

function pointParts(text: string): (bigint | number)[] {
  const [srid = '', coordinates = ''] = match(/^SRID=(\d+);POINT(?: Z)? ?\((.+)\)$/, text);
  return [BigInt(srid), ...coordinates.split(' ').map(Number)];
}
