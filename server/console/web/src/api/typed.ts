// The typed JSON of the Query API, in which each value is {"$type": …, "_value": …}.
import {
  formatFloat,
  type GraphNode,
  type GraphRelationship,
  TEXTUAL_KINDS,
  type Value,
} from './values';

export interface Typed {
  $type: string;
  _value: unknown;
}

interface TypedElement {
  _element_id: string;
  _labels: string[];
  _type: string;
  _start_node_element_id: string;
  _end_node_element_id: string;
  _properties: Record<string, Typed>;
}

export function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

export function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
}

export function decodeValue(typed: Typed): Value {
  const { $type: type, _value: value } = typed;
  switch (type) {
    case 'Null':
      return null;
    case 'Boolean':
      return value as boolean;
    case 'Integer':
      return BigInt(value as string);
    case 'Float':
      return Number(value);
    case 'String':
      return value as string;
    case 'Base64':
      return { kind: 'bytes', bytes: fromBase64(value as string) };
    case 'List':
      return (value as Typed[]).map(decodeValue);
    case 'Map':
      return { kind: 'map', entries: decodeEntries(value as Record<string, Typed>) };
    case 'Node':
    case 'Relationship':
      return decodeElement(typed);
    case 'Path':
      return { kind: 'path', elements: (value as Typed[]).map(decodeElement) };
  }
  const kind = TEXTUAL_KINDS.find((candidate) => candidate === type);
  if (kind === undefined) throw new Error(`The server sent a value of the unknown type ${type}.`);
  return { kind, text: value as string };
}

function decodeEntries(entries: Record<string, Typed>): Map<string, Value> {
  return new Map(Object.entries(entries).map(([key, item]) => [key, decodeValue(item)]));
}

function decodeElement(typed: Typed): GraphNode | GraphRelationship {
  const element = typed._value as TypedElement;
  const id = element._element_id;
  const properties = decodeEntries(element._properties);
  if (typed.$type === 'Node') return { kind: 'node', id, labels: element._labels, properties };
  const { _type: type, _start_node_element_id: start, _end_node_element_id: end } = element;
  return { kind: 'relationship', id, type, start, end, properties };
}

export function encodeValue(value: Value): Typed {
  if (value === null) return { $type: 'Null', _value: null };
  if (typeof value === 'boolean') return { $type: 'Boolean', _value: value };
  if (typeof value === 'bigint') return { $type: 'Integer', _value: String(value) };
  if (typeof value === 'number') return { $type: 'Float', _value: formatFloat(value) };
  if (typeof value === 'string') return { $type: 'String', _value: value };
  if (Array.isArray(value)) return { $type: 'List', _value: value.map(encodeValue) };
  switch (value.kind) {
    case 'map':
      return { $type: 'Map', _value: encodeEntries(value.entries) };
    case 'bytes':
      return { $type: 'Base64', _value: toBase64(value.bytes) };
    case 'node':
    case 'relationship':
    case 'path':
      throw new TypeError(`A ${value.kind} cannot be a parameter. Pass element ids instead.`);
    default:
      return { $type: value.kind, _value: value.text };
  }
}

export function encodeEntries(entries: Iterable<[string, Value]>): Record<string, Typed> {
  return Object.fromEntries(Array.from(entries, ([key, item]) => [key, encodeValue(item)]));
}
