import { escapeName } from './cypher';
import { ApiError } from './query';
import { may, probe, type Right } from './rights';
import { formatValue, type Value } from './values';

export interface CountedName {
  name: string;
  /** Undefined if the elements were not counted. */
  count: number | undefined;
}

export interface Callable {
  name: string;
  signature: string;
  description: string;
}

/** The names that the user may see in the present version of a graph. */
export interface Schema {
  labels: CountedName[];
  types: CountedName[];
  propertyKeys: string[];
  procedures: Callable[];
  functions: Callable[];
  nodeCount: number | undefined;
  relationshipCount: number | undefined;
  /** The server's reason, if it refused to list the labels. */
  refusal?: string;
}

/** Under a policy each count is a scan, so counting is limited in both number and time. */
const COUNTED_NAMES_MAX = 200;
const COUNT_SECONDS_MAX = 5;

/** A part that the server refuses is left empty. A lost login or connection rejects. */
export async function loadSchema(graph: string): Promise<Schema> {
  // Every user may list these on `system`.
  const listedOn = (await may('read', graph)) ? graph : 'system';
  const callables = (kind: string): Promise<Answer> =>
    ask(listedOn, `SHOW ${kind} YIELD name, signature, description`, []);
  const [labels, types, keys, procedures, functions] = await Promise.all([
    ask(graph, 'CALL db.labels() YIELD label RETURN label ORDER BY label'),
    ask(graph, 'CALL db.relationshipTypes() YIELD relationshipType AS t RETURN t ORDER BY t'),
    ask(graph, 'CALL db.propertyKeys() YIELD propertyKey AS k RETURN k ORDER BY k'),
    callables('PROCEDURES'),
    callables('FUNCTIONS'),
  ]);
  const [nodes, relationships] = await Promise.all([
    count(graph, firstColumn(labels.rows), (label) => `(x${label})`),
    count(graph, firstColumn(types.rows), (type) => `()-[x${type}]->()`),
  ]);
  return {
    labels: nodes.names,
    types: relationships.names,
    propertyKeys: firstColumn(keys.rows),
    procedures: procedures.rows.map(toCallable),
    functions: functions.rows.map(toCallable),
    nodeCount: nodes.total,
    relationshipCount: relationships.total,
    refusal: labels.refusal,
  };
}

interface Answer {
  rows: Value[][];
  refusal?: string;
}

async function ask(
  graph: string,
  statement: string,
  rights: Right[] = ['read'],
  secondsMax?: number,
): Promise<Answer> {
  try {
    return await probe(rights, { graph, statement, secondsMax });
  } catch (error) {
    if (error instanceof ApiError && error.kind === 'query') {
      return { rows: [], refusal: error.message };
    }
    throw error;
  }
}

/** Counts all matches of a pattern, and those with each of the names. */
async function count(
  graph: string,
  names: string[],
  pattern: (name: string) => string,
): Promise<{ total: number | undefined; names: CountedName[] }> {
  const filters = ['', ...names.slice(0, COUNTED_NAMES_MAX).map((name) => `:${escapeName(name)}`)];
  const statement = filters
    .map((filter, at) => `MATCH ${pattern(filter)} WITH count(x) AS n RETURN ${at} AS at, n`)
    .join('\nUNION ALL ');
  const { rows } = await ask(graph, statement, ['read'], COUNT_SECONDS_MAX);
  const counts = new Map(rows.map(([at, n]) => [Number(at), Number(n)]));
  return {
    total: counts.get(0),
    names: names.map((name, at) => ({ name, count: counts.get(at + 1) })),
  };
}

function firstColumn(rows: Value[][]): string[] {
  return rows.map(([name]) => formatValue(name ?? ''));
}

function toCallable(row: Value[]): Callable {
  const [name = '', signature = '', description = ''] = row.map((cell) => formatValue(cell ?? ''));
  return { name, signature, description };
}
