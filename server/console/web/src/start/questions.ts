import { escapeName } from '../api/cypher';
import type { CountedName, Schema } from '../api/schema';

export interface Question {
  title: string;
  statement: string;
}

const SYSTEM_QUESTIONS: Question[] = [
  { title: 'Which graphs are there?', statement: 'SHOW DATABASES' },
  { title: 'Who am I, and which roles do I have?', statement: 'SHOW CURRENT USER' },
  { title: 'Who can log in?', statement: 'SHOW USERS' },
  { title: 'What may each role do?', statement: 'SHOW PRIVILEGES' },
  { title: 'What is running now?', statement: 'SHOW TRANSACTIONS' },
];

const EMPTY_QUESTIONS: Question[] = [
  {
    title: 'Write a small example into this graph',
    statement:
      "CREATE path = (:Person {name: 'Ada'})-[:WORKS_AT {since: 2024}]->(:Company {name: 'Example Ltd'})\nRETURN path",
  },
  { title: 'Which procedures can I call?', statement: 'SHOW PROCEDURES' },
];

const COMMITS: Question = {
  title: 'Who changed the graph last?',
  statement:
    'CALL graph.commits(null, null, 25)\nYIELD version, time, actor, actorName, source, changes',
};

export function nodesWith(label: string): string {
  return `MATCH (n:${escapeName(label)})\nRETURN n LIMIT 50`;
}

export function relationshipsOf(type: string): string {
  return `MATCH (a)-[r:${escapeName(type)}]->(b)\nRETURN a, r, b LIMIT 50`;
}

export function valuesOf(key: string): string {
  const part = (pattern: string): string =>
    `MATCH ${pattern} WHERE x.${escapeName(key)} IS NOT NULL\nRETURN x AS element, x.${escapeName(key)} AS value LIMIT 25`;
  return `${part('(x)')}\nUNION ALL\n${part('()-[x]->()')}`;
}

/** Questions that suit a graph with this schema. The user may lack the right to ask some of them. */
export function questionsFor(graph: string, schema: Schema): Question[] {
  if (graph === 'system') return SYSTEM_QUESTIONS;
  if (schema.nodeCount === 0) return EMPTY_QUESTIONS;
  const [label] = commonest(schema.labels);
  const types = commonest(schema.types);
  const node = label === undefined ? '(n)' : `(n:${escapeName(label)})`;
  const noun = label === undefined ? 'nodes' : `${label} nodes`;
  const sample = {
    title: `What do the ${noun} look like?`,
    statement: `MATCH ${node}\nRETURN n LIMIT 50`,
  };
  const [type] = types;
  if (type === undefined) return [sample, COMMITS];
  return [
    {
      title: `What surrounds the best-connected ${label ?? 'node'}?`,
      statement: `MATCH ${node}\nWITH n ORDER BY COUNT { (n)--() } DESC LIMIT 1\nMATCH (n)-[r]-(other)\nRETURN n, r, other LIMIT 75`,
    },
    { title: `What does ${type} connect?`, statement: relationshipsOf(type) },
    sample,
    {
      title: 'Which labels are connected, and by what?',
      statement:
        'MATCH (a)-[r]->(b)\nRETURN labels(a) AS source, type(r) AS type, labels(b) AS target, count(*) AS relationships\nORDER BY relationships DESC',
    },
    {
      title: 'Which relationships were recorded last?',
      statement:
        'MATCH (a)-[r]->(b)\nRETURN a, r, b, system_from(r) AS recorded\nORDER BY recorded DESC LIMIT 50',
    },
    COMMITS,
  ];
}

/** The names that are in use, the most frequent first. */
function commonest(names: CountedName[]): string[] {
  return names
    .filter(({ count }) => count !== 0)
    .sort((a, b) => (b.count ?? 0) - (a.count ?? 0))
    .map(({ name }) => name);
}
