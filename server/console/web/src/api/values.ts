import { escapeName, quoteString } from './cypher';

/** A Cypher value. An integer is a `bigint`, so that it is exact; a `number` is always a float. */
export type Value = null | boolean | bigint | number | string | Value[] | Tagged;

export type Tagged =
  | GraphNode
  | GraphRelationship
  | GraphPath
  | { kind: 'map'; entries: Map<string, Value> }
  | { kind: 'bytes'; bytes: Uint8Array }
  | { kind: TextualKind; text: string };

/** The types that the console keeps in the form in which the server writes them. */
export const TEXTUAL_KINDS = [
  'Date',
  'Time',
  'LocalTime',
  'LocalDateTime',
  'OffsetDateTime',
  'ZonedDateTime',
  'Duration',
  'Point',
] as const;

export type TextualKind = (typeof TEXTUAL_KINDS)[number];

export interface GraphNode {
  kind: 'node';
  id: string;
  labels: string[];
  properties: Map<string, Value>;
}

export interface GraphRelationship {
  kind: 'relationship';
  id: string;
  type: string;
  start: string;
  end: string;
  properties: Map<string, Value>;
}

export interface GraphPath {
  kind: 'path';
  elements: (GraphNode | GraphRelationship)[];
}

export function isTagged(value: Value | undefined): value is Tagged {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The value as a person reads it. A string is quoted only inside another value. */
export function formatValue(value: Value): string {
  return typeof value === 'string' ? value : formatLiteral(value);
}

/** The value in the notation of Cypher, in which `1`, `1.0` and `'1'` differ. */
export function formatLiteral(value: Value): string {
  if (typeof value === 'string') return quoteString(value);
  if (typeof value === 'number') return formatFloat(value);
  if (Array.isArray(value)) return `[${value.map(formatLiteral).join(', ')}]`;
  if (!isTagged(value)) return String(value);
  switch (value.kind) {
    case 'node':
      return `(${formatElement(value.labels, value.properties)})`;
    case 'relationship':
      return `[${formatElement([value.type], value.properties)}]`;
    case 'path':
      return value.elements
        .map((element, at) => formatStep(element, value.elements[at - 1]))
        .join('');
    case 'map':
      return formatMap(value.entries);
    case 'bytes':
      return `0x${Array.from(value.bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')}`;
    default:
      return value.text;
  }
}

/** A float, written so that it cannot be taken for an integer. */
export function formatFloat(value: number): string {
  const text = Object.is(value, -0) ? '-0' : String(value);
  return /^-?\d+$/.test(text) ? `${text}.0` : text;
}

export function formatMap(entries: Map<string, Value>): string {
  const pairs = Array.from(entries, ([key, item]) => `${escapeName(key)}: ${formatLiteral(item)}`);
  return `{${pairs.join(', ')}}`;
}

function formatElement(names: string[], properties: Map<string, Value>): string {
  const labels = names.map((name) => `:${escapeName(name)}`).join('');
  return properties.size === 0 ? labels : `${labels} ${formatMap(properties)}`.trimStart();
}

function formatStep(
  element: GraphNode | GraphRelationship,
  previous: GraphNode | GraphRelationship | undefined,
): string {
  const text = formatLiteral(element);
  if (element.kind === 'node') return text;
  return element.start === previous?.id ? `-${text}->` : `<-${text}-`;
}
