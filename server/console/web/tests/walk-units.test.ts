// The calculations behind the slider and the picture, which need no browser.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isPlainQuery, timeClauseOf } from '../src/app/statement';
import { Layout } from '../src/graph/layout';
import { DAY, parseInstant, toIso } from '../src/time/instant';
import { edgeFrom, edgesOf } from '../src/time/stops';

function instant(text: string): number {
  return parseInstant(text) ?? assert.fail(`${text} is not an instant.`);
}

test('instants keep their microseconds, and impossible dates are refused', () => {
  for (const text of [
    '2026-01-10T00:00:00Z',
    '2026-01-13T15:00:09.000001Z',
    '1969-12-31T23:59:59.5Z',
  ]) {
    assert.equal(toIso(instant(text)), text);
  }
  assert.equal(toIso(instant('2026-01-10 01:30+01:00[Europe/Berlin]')), '2026-01-10T00:30:00Z');
  for (const text of ['', '2026-02-30', '2026-13-01', '2026-01-10 25:00', '10 January']) {
    assert.equal(parseInstant(text), undefined);
  }
});

test('the stops enclose a span of any length, and are few and round', () => {
  const start = instant('2025-10-12');
  for (const length of [0, 1, 999, 5e6, DAY, 97 * DAY, 4000 * DAY, 60_000 * DAY]) {
    const edges = edgesOf({ start, end: start + length });
    assert.ok(edges.length >= 2 && edges.length <= 153, `${edges.length} edges for ${length}`);
    assert.ok(Math.min(...edges) < start && Math.max(...edges) >= start + length);
  }
  assert.ok(
    edgesOf({ start, end: start + 4000 * DAY }).every((edge) =>
      toIso(edge).endsWith('-01T00:00:00Z'),
    ),
  );
});

test('a step from between two stops goes to the nearer one in its direction', () => {
  const histogram = { edges: [0, 10, 20, 30], counts: [1, 1, 1] };
  const targets = [-Infinity, -1, 1, 10].map((steps) => edgeFrom(histogram, 15, steps));
  assert.deepEqual(targets, [0, 10, 20, 30]);
  assert.equal(edgeFrom(histogram, undefined, -1), 20);
});

test('new nodes neither move nor cover the others, even those that are absent', () => {
  const layout = new Layout();
  const ids = Array.from({ length: 60 }, (_, at) => `n:${at}`);
  const star = (leaves: string[]): void =>
    layout.place(
      ['hub', ...leaves],
      leaves.map((end) => ({ start: 'hub', end })),
    );
  const places = (some: string[]): { x: number; y: number }[] =>
    some.map((id) => layout.positionOf(id));
  star(ids.slice(0, 30));
  const first = places(ids.slice(0, 30));
  star(ids.slice(30));
  star(ids);
  assert.deepEqual(places(ids.slice(0, 30)), first);
  const all = places(['hub', ...ids]);
  for (const a of all)
    assert.ok(all.every((b) => a === b || Math.hypot(a.x - b.x, a.y - b.y) > 40));
});

test('only queries with reading procedures run without being asked for', () => {
  const plain = [
    'MATCH (n) RETURN n',
    '// note\nPROFILE CALL db.labels()',
    'CALL () { CALL graph.diff(1) YIELD id RETURN id } RETURN id',
    "RETURN 'CALL backup.create()'",
  ];
  const others = [
    '',
    'DROP DATABASE x',
    "call backup . create('x')",
    'CALL `backup`.create()',
    "WITH 1 AS x CALL/**/graph.recordStep('a') RETURN x",
    "CALL apoc.cypher.run('', {})",
  ];
  assert.deepEqual([...plain, ...others].filter(isPlainQuery), plain);
});

test('the time clause of a statement is found', () => {
  const valid = "FOR VALID_TIME AS OF date('2024-01-01')";
  for (const text of [
    '',
    'as of $match',
    'FOR SYSTEM_TIME ALL',
    valid,
    `${valid} AS OF VERSION 2`,
  ]) {
    assert.equal(timeClauseOf(`EXPLAIN ${text} MATCH (n) RETURN n AS of`), text);
  }
});
