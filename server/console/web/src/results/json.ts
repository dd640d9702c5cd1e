import type { QueryResult } from '../api/query';
import { toBase64 } from '../api/typed';
import { formatFloat, isTagged, type Value } from '../api/values';

/** The result as a JSON document with one row on each line. Integers have all their digits. */
export function toJson({ request, fields, rows, isTruncated, summary }: QueryResult): string {
  const head = JSON.stringify({
    graph: request.graph,
    version: summary?.version,
    truncated: isTruncated,
  });
  const lines = rows.map((row) => object(fields.map((field, at) => [field, row[at] ?? null])));
  return `${head.slice(0, -1)},"rows":[\n${lines.join(',\n')}\n]}\n`;
}

function object(entries: Iterable<[string, Value]>): string {
  return `{${Array.from(entries, ([key, item]) => `${JSON.stringify(key)}:${json(item)}`).join(',')}}`;
}

/** Values have the forms of the Query API's plain JSON. */
function json(value: Value): string {
  if (typeof value === 'bigint') return String(value);
  if (typeof value === 'number') return Number.isFinite(value) ? formatFloat(value) : `"${value}"`;
  if (Array.isArray(value)) return `[${value.map(json).join(',')}]`;
  if (!isTagged(value)) return JSON.stringify(value);
  switch (value.kind) {
    case 'map':
      return object(value.entries);
    case 'node':
      return object([
        ['elementId', value.id],
        ['labels', value.labels],
        ['properties', { kind: 'map', entries: value.properties }],
      ]);
    case 'relationship':
      return object([
        ['elementId', value.id],
        ['startNodeElementId', value.start],
        ['endNodeElementId', value.end],
        ['type', value.type],
        ['properties', { kind: 'map', entries: value.properties }],
      ]);
    case 'path':
      return json(value.elements);
    case 'bytes':
      return json(toBase64(value.bytes));
    default:
      return json(value.text);
  }
}
