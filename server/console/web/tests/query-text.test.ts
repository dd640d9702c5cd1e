// What the console concludes from the text of a statement.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { escapeName, explained, mayHoldSecret } from '../src/api/cypher';
import type { Schema } from '../src/api/schema';
import { rangeOf } from '../src/editor/check';
import { suggest } from '../src/editor/suggestions';
import { styledTokens } from '../src/editor/syntax';

const callable = (name: string): Schema['functions'][number] => ({
  name,
  signature: '',
  description: '',
});
const schema: Schema = {
  labels: ['Person', 'Odd `one`'].map((name) => ({ name, count: 1 })),
  types: ['PAID', 'PART OF'].map((name) => ({ name, count: 1 })),
  propertyKeys: ['first name', 'name'],
  procedures: ['db.labels', 'graph.diff'].map(callable),
  functions: ['date.truncate', 'toLower', 'toLower'].map(callable),
  nodeCount: 2,
  relationshipCount: 2,
};

/** The statements that the completions give at the place of the caret sign. */
function completions(marked: string): string[] {
  const text = marked.replace('‸', '');
  const { from, to, options } = suggest(
    text,
    marked.indexOf('‸'),
    { schema, parameters: ['my id'] },
    false,
  );
  return options.map((option) => text.slice(0, from) + option.text + text.slice(to));
}

test('names get backticks when they need them', () => {
  const names = ['Straße_1', '1st', 'a b', 'x`) DELETE (y', '', 'a\n'];
  assert.deepEqual(names.map(escapeName), [
    'Straße_1',
    '`1st`',
    '`a b`',
    '`x``) DELETE (y`',
    '``',
    '`a\n`',
  ]);
});

test('a statement is checked in a form that does not run it', () => {
  const cases: [string, string, number][] = [
    ['CREATE (n)', 'EXPLAIN CREATE (n)', 8],
    ['explain RETURN 1', 'EXPLAIN RETURN 1', 0],
    ['/* a */ // b\nPROFILE CREATE (n)', '/* a */ // b\nEXPLAIN CREATE (n)', 0],
    ['CYPHER 5 runtime=slotted PROFILE RETURN 1', 'CYPHER 5 runtime=slotted EXPLAIN RETURN 1', 0],
    ['// EXPLAIN\nDROP DATABASE a', 'EXPLAIN // EXPLAIN\nDROP DATABASE a', 8],
    ['EXPLAINED', 'EXPLAIN EXPLAINED', 8],
  ];
  for (const [text, statement, shift] of cases)
    assert.deepEqual(explained(text), { statement, shift });
});

test('statements that may hold a secret are recognised, even with mistakes', () => {
  const secret = [
    "CREATE USER ana SET PASSWORD 'x'",
    "creat usr ana set pasword 'x'",
    "ALTER /* c */ USER ana SET PSW 'x'",
    "CALL `user`.create('ana', 'x')",
    "CALL user.setPassword('ana', 'x')",
    "LOAD CSV FROM 'ftp://ana:x@files.example/a.csv' AS row RETURN row",
    '{"clientSecret": "x"}',
    '{"k": "rgk_a_b"}',
  ];
  for (const text of secret) assert.ok(mayHoldSecret(text), text);
  const harmless = [
    'CREATE (user:User)',
    "MATCH (p {role: 'secretary'}) RETURN p",
    'SHOW USERS',
    'SHOW CURRENT USER',
  ];
  for (const text of harmless) assert.ok(!mayHoldSecret(text), text);
});

test('positions count code points, and the end of the text marks the last token', () => {
  const at = (offset: number, length?: number): object =>
    rangeOf("RETURN '😀', abc ", { line: 1, column: 1, offset, length });
  assert.deepEqual(
    [at(12, 2), at(12), at(16, 0)],
    [
      { from: 13, to: 15 },
      { from: 13, to: 16 },
      { from: 13, to: 16 },
    ],
  );
});

test('time clauses are keywords, but names that spell a keyword are not', () => {
  const text =
    "AS OF VERSION 4 MATCH (n:Set {limit: 'a // b'}) /* c */ RETURN n.order, $skip, version";
  assert.deepEqual(
    styledTokens(text).map(({ token, style }) => `${style} ${token.text}`),
    [
      'keyword AS',
      'keyword OF',
      'keyword VERSION',
      'number 4',
      'keyword MATCH',
      'name Set',
      "string 'a // b'",
      'comment /* c */',
      'keyword RETURN',
      'parameter $',
      'parameter skip',
    ],
  );
});

test('holds and personal properties have keywords', () => {
  const keywords = (text: string): string[] =>
    styledTokens(text).flatMap(({ token, style }) => (style === 'keyword' ? token.text : []));
  assert.deepEqual(keywords('SHOW HOLDS'), ['SHOW', 'HOLDS']);
  assert.deepEqual(keywords('REQUIRE p.personal IS PERSONAL'), ['REQUIRE', 'IS', 'PERSONAL']);
  assert.ok(completions('sho‸').includes('SHOW HOLDS'));
  assert.ok(completions('REQUIRE p.email IS pers‸').includes('REQUIRE p.email IS PERSONAL'));
});

test('completion offers what fits the place, escaped', () => {
  const cases: [string, string[]][] = [
    ['MATCH (n:‸)', ['MATCH (n:Person)', 'MATCH (n:`Odd ``one```)']],
    ['MATCH (n:`Od‸`)', ['MATCH (n:`Odd ``one```)']],
    ['MATCH (n:`Od‸) RETURN n', ['MATCH (n:`Odd ``one```) RETURN n']],
    ['MATCH ()-[:PAID|par‸]-()', ['MATCH ()-[:PAID|`PART OF`]-()']],
    ['CALL { MATCH (n) WHERE n:Pe‸ }', ['CALL { MATCH (n) WHERE n:Person }']],
    ['RETURN n.na‸', ['RETURN n.name', 'RETURN n.`first name`']],
    ['MATCH (n {fi‸})', ['MATCH (n {`first name`})']],
    ['RETURN $‸', ['RETURN $`my id`']],
    ['CALL graph.‸', ['CALL graph.diff']],
    ['RETURN date.tr‸', ['RETURN date.truncate']],
    ['RETURN tol‸', ['RETURN toLower']],
    ['MATCH (payer) RETURN pay‸', ['MATCH (payer) RETURN payer']],
    ['opt‸', ['OPTIONAL MATCH']],
  ];
  for (const [text, expected] of cases) assert.deepEqual(completions(text), expected);
});

test('completion keeps out of the way', () => {
  const places = [
    "RETURN 'a:‸'",
    '// n.‸',
    'MATCH (n {name:‸})',
    'RETURN 1 AS to‸',
    'RETURN n‸',
    'RETURN n.name‸',
    'RETURN [1..‸',
    'CALL {‸',
    'MATCH (de) RETURN de‸',
  ];
  for (const text of places) assert.deepEqual(completions(text), [], text);
});
