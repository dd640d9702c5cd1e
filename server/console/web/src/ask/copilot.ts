// The procedures behind the question box. What the user types, and each id, is always a parameter.
import { type QueryResult, records, runQuery } from '../api/query';
import { probe } from '../api/rights';
import { formatValue, isTagged, type Value } from '../api/values';
import type { Question } from '../app/address';
import { isElementId } from '../graph/scene';
import { instantOf, type Moment, toOptionalIso } from '../time/instant';

export interface Citation {
  id: string;
  /** The element ids of a path: node, relationship, node and so on. */
  elements: string[];
  /** The rows that the path supports, counted from 0. */
  rows: number[];
}

/** A node that a question names, with what the graph holds about it. */
export interface Known {
  id: string;
  labels: string[];
  name: string;
  /** The properties other than the name. */
  properties: Map<string, Value>;
  relationships: { type: string; isOutgoing: boolean; count: number; names: string[] }[];
}

export interface Reply {
  question: string;
  moment: Moment;
  isAnswerable: boolean;
  /** Why there is no answer, or a remark on the answer. */
  reason: string | undefined;
  definition: string | undefined;
  query: string | undefined;
  parameters: Map<string, Value>;
  table: QueryResult;
  citations: Citation[];
  version: number | undefined;
  receipt: string | undefined;
  known: Known[];
}

export interface Check {
  status: string;
  reason: string | undefined;
  /** The cited elements that are gone today. */
  missing: string[];
}

export async function listWordings(graph: string, signal: AbortSignal): Promise<string[]> {
  const statement = 'CALL copilot.list() YIELD wordings RETURN wordings';
  const { rows } = await probe(['read'], { graph, statement, signal });
  return [...new Set(rows.flatMap(([wordings]) => textsOf(wordings)))];
}

export async function askQuestion(
  graph: string,
  question: string,
  { at, validAt }: Moment,
  signal: AbortSignal,
): Promise<Reply> {
  const result = await runQuery({
    graph,
    statement: 'CALL copilot.ask($question)',
    parameters: { question },
    asOf: toOptionalIso(at),
    validAt: toOptionalIso(validAt),
    readOnly: true,
    signal,
  });
  const row = onlyRow(result);
  const rows = listOf(row.rows).map((values) => listOf(values).map(asElement));
  return {
    question,
    moment: { at, validAt },
    isAnswerable: row.answerable === true,
    reason: textOf(row.reason),
    definition: textOf(row.definition),
    query: textOf(row.query),
    parameters: entriesOf(row.parameters),
    table: { ...result, fields: textsOf(row.columns), rows, rowCount: rows.length },
    citations: listOf(row.citations).map(entriesOf).map(toCitation),
    version: typeof row.version === 'bigint' ? Number(row.version) : undefined,
    receipt: textOf(row.receipt),
    known: listOf(row.known).map(entriesOf).map(toKnown),
  };
}

/** The check compares with the present, wherever the slider is. */
export async function checkCitation(
  graph: string,
  id: string,
  signal: AbortSignal,
): Promise<Check> {
  const statement = 'CALL copilot.check($id)';
  const row = onlyRow(
    await runQuery({ graph, statement, parameters: { id }, readOnly: true, signal }),
  );
  return { status: String(row.status), reason: textOf(row.reason), missing: textsOf(row.missing) };
}

/** The moment that shows the graph as a reply saw it. The present does so only until the next commit. */
export async function momentOf(
  graph: string,
  { moment, version }: Reply,
  signal: AbortSignal,
): Promise<Moment> {
  if (moment.at !== undefined || version === undefined) return moment;
  const request = { graph, readOnly: true, signal };
  // A user who may not read the past can still ask for the latest version.
  const { summary } = await runQuery({ ...request, statement: 'RETURN 1' });
  if (summary?.version === version) return moment;
  const { rows } = await runQuery({
    ...request,
    statement: 'CALL graph.versions(null, $version, 1) YIELD time RETURN time',
    parameters: { version: BigInt(version) },
  });
  return { ...moment, at: instantOf(rows[0]?.[0]) };
}

/** The query that returns the elements with these ids. */
export function queryFor(ids: string[]): Question {
  const unique = [...new Set(ids.filter(isElementId))];
  const [nodes, relationships] = ['n:', 'r:'].map((prefix) =>
    unique.filter((id) => id.startsWith(prefix)),
  );
  return {
    statement: [
      'MATCH (n) WHERE elementId(n) IN $nodes RETURN n AS element UNION ALL',
      'MATCH ()-[r]->() WHERE elementId(r) IN $relationships RETURN r AS element',
    ].join('\n'),
    parametersText: JSON.stringify({ nodes, relationships }),
  };
}

function onlyRow(result: QueryResult): Record<string, Value> {
  const [row] = records(result);
  if (!row) throw new Error('The server answered without a row.');
  return row;
}

function toCitation(entries: Map<string, Value>): Citation {
  return {
    id: textOf(entries.get('id')) ?? '',
    elements: textsOf(entries.get('elements')),
    rows: listOf(entries.get('rows')).map(Number),
  };
}

function toKnown(entries: Map<string, Value>): Known {
  const id = textOf(entries.get('id')) ?? '';
  return {
    id,
    labels: textsOf(entries.get('labels')),
    name: textOf(entries.get('name')) ?? id,
    properties: new Map(
      [...entriesOf(entries.get('properties'))].filter(([key]) => key !== 'name'),
    ),
    relationships: listOf(entries.get('relationships'))
      .map(entriesOf)
      .map((group) => ({
        type: textOf(group.get('type')) ?? '',
        isOutgoing: group.get('direction') === 'out',
        count: Number(group.get('count')),
        names: textsOf(group.get('names')),
      })),
  };
}

/** The rows of a reply hold nodes and relationships as maps. The table shows them as it does elsewhere. */
function asElement(value: Value): Value {
  const entries = entriesOf(value);
  const [id, labels, type] = ['elementId', 'labels', 'type'].map((key) => entries.get(key));
  if (typeof id !== 'string' || !entries.has('properties')) return value;
  const properties = entriesOf(entries.get('properties'));
  if (Array.isArray(labels)) return { kind: 'node', id, labels: textsOf(labels), properties };
  if (typeof type !== 'string') return value;
  // A cell does not show the ends of a relationship.
  return { kind: 'relationship', id, type, start: '', end: '', properties };
}

function textOf(value: Value | undefined): string | undefined {
  return value === null || value === undefined ? undefined : formatValue(value);
}

function listOf(value: Value | undefined): Value[] {
  return Array.isArray(value) ? value : [];
}

function textsOf(value: Value | undefined): string[] {
  return listOf(value).flatMap((item) => textOf(item) ?? []);
}

function entriesOf(value: Value | undefined): Map<string, Value> {
  return isTagged(value) && value.kind === 'map' ? value.entries : new Map();
}
