// Values on their way from the server to the screen and to files, and from the user to the server.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LineSplitter } from '../src/api/lines';
import type { QueryResult } from '../src/api/query';
import type { PlanOperator } from '../src/api/summary';
import { decodeValue, encodeValue, type Typed } from '../src/api/typed';
import { formatValue, type Value } from '../src/api/values';
import { parseParameters } from '../src/editor/parameters';
import { describeCounters } from '../src/results/counters';
import { toCsv } from '../src/results/csv';
import { fileName } from '../src/results/download';
import { toJson } from '../src/results/json';
import { planSteps } from '../src/results/plan';

const typed = ($type: string, _value: unknown): Typed => ({ $type, _value });
const map = (...entries: [string, Value][]): Value => ({ kind: 'map', entries: new Map(entries) });

function resultOf(fields: string[], rows: Value[][], isTruncated = false): QueryResult {
  const request = { graph: '../a b', statement: '' };
  return { request, fields, rows, isTruncated, summary: undefined, milliseconds: 0 };
}

test('values are decoded exactly and encoded back', () => {
  const cases: [Typed, Value][] = [
    [typed('Null', null), null],
    [typed('Boolean', false), false],
    [typed('Integer', '-9223372036854775808'), -(2n ** 63n)],
    [typed('Float', '1.0'), 1],
    [typed('Float', '-0.0'), -0],
    [typed('Float', 'NaN'), Number.NaN],
    [typed('Float', '-Infinity'), Number.NEGATIVE_INFINITY],
    [typed('Base64', 'AP8='), { kind: 'bytes', bytes: Uint8Array.of(0, 255) }],
    [typed('Duration', 'P1M'), { kind: 'Duration', text: 'P1M' }],
    [typed('List', [typed('String', '1')]), ['1']],
    [typed('Map', { ['__proto__']: typed('Integer', '1') }), map(['__proto__', 1n])],
  ];
  for (const [wire, value] of cases) {
    assert.deepEqual(decodeValue(wire), value);
    assert.deepEqual(encodeValue(value), wire);
  }
  assert.throws(() => decodeValue(typed('Colour', 'red')), /unknown type Colour/);
});

test('a path shows the direction of each relationship', () => {
  const node = (id: string, ...labels: string[]): Typed =>
    typed('Node', { _element_id: id, _labels: labels, _properties: {} });
  const link = (start: string, end: string): Typed =>
    typed('Relationship', {
      _element_id: 'r:1',
      _start_node_element_id: start,
      _end_node_element_id: end,
      _type: 'PAID TO',
      _properties: { note: typed('String', "it's") },
    });
  const steps = [
    node('n:1', 'A'),
    link('n:1', 'n:2'),
    node('n:2'),
    link('n:3', 'n:2'),
    node('n:3'),
  ];
  const path = decodeValue(typed('Path', steps));
  const shown = "[:`PAID TO` {note: 'it\\'s'}]";
  assert.equal(formatValue(path), `(:A)-${shown}->()<-${shown}-()`);
  assert.throws(() => encodeValue(path), /cannot be a parameter/);
});

test('integers, floats and strings look different', () => {
  assert.equal(formatValue([1n, 1, '1', 1e21, null]), "[1, 1.0, '1', 1e+21, null]");
});

test('lines are the same wherever the chunks of a stream end', () => {
  const bytes = new TextEncoder().encode('{"a":"ä😀"}\n\n{"b":"\u2028"}\nlast');
  for (let size = 1; size <= bytes.length; size++) {
    const splitter = new LineSplitter();
    const lines: string[] = [];
    for (let at = 0; at < bytes.length; at += size)
      lines.push(...splitter.push(bytes.slice(at, at + size)));
    assert.deepEqual([...lines, ...splitter.finish()], ['{"a":"ä😀"}', '{"b":"\u2028"}', 'last']);
  }
});

test('CSV quotes text and tells null from an empty string', () => {
  const csv = toCsv(
    ['a', 'b,c'],
    [
      ['say "x"\nnow', null],
      ['', [1n, 'y']],
    ],
  );
  assert.equal(csv, '\uFEFF"a","b,c"\r\n"say ""x""\nnow",\r\n"","[1, \'y\']"\r\n');
});

test('CSV disarms formulas, also in the header, and leaves numbers alone', () => {
  for (const formula of ['=1+1', '+1', '-1', '@SUM(A1)', '\tx', '\rx', '  =1', '＝1']) {
    assert.equal(toCsv([formula], [[formula]]), `\uFEFF"'${formula}"\r\n"'${formula}"\r\n`);
  }
  const numbers = toCsv(['n'], [[-5n], [-0.5], [Number.NEGATIVE_INFINITY]]);
  assert.deepEqual(numbers.split('\r\n').slice(1), ['-5', '-0.5', '"\'-Infinity"', '']);
});

test('JSON has exact numbers and is valid', () => {
  const text = toJson(resultOf(['n', 'm"'], [[2n ** 63n - 1n, map(['f', [1, Number.NaN]])]]));
  assert.match(text, /^\{"n":9223372036854775807,"m\\"":\{"f":\[1\.0,"NaN"\]\}\}$/m);
  assert.equal(JSON.parse(text).truncated, false);
  assert.deepEqual(JSON.parse(toJson(resultOf(['n'], []))).rows, []);
});

test('the name of a file is harmless and says that rows are missing', () => {
  assert.equal(fileName(resultOf(['n'], [[1n], [2n]], true), 'csv'), '_a_b-first-2-rows.csv');
});

test('parameters keep all 64 bits, and floats stay floats', () => {
  const text =
    '{"big": 9223372036854775807, "f": 1.0, "e": 1e2, "l": [ -1, {"s": "\\u00e4"}, null, true ] }';
  assert.deepEqual(parseParameters(text), {
    big: 2n ** 63n - 1n,
    f: 1,
    e: 100,
    l: [-1n, map(['s', 'ä']), null, true],
  });
  assert.deepEqual(parseParameters(' \n'), {});
  assert.deepEqual(Object.keys(parseParameters('{"__proto__": {}}')), ['__proto__']);
});

test('a mistake in the parameters is named with its place', () => {
  const cases: [string, RegExp][] = [
    ['[1]', /must be a JSON object/],
    ['{\n  a: 1}', /name in double quotes \(line 2, column 3\)/],
    ['{"a": 9223372036854775808}', /does not fit into 64 bits \(line 1, column 7\)/],
    ['{"a": 1e999}', /too large for a float/],
    ['{"a": 1, "a": 2}', /"a" appears twice/],
    ['{"a": \'x\'}', /Expected a value/],
    ['{"a": "x', /not closed/],
    ['{"a": "\\q"}', /invalid escape/],
    ['{"a": 01}', /Expected a comma or }/],
    ['{"a": [1,]}', /Expected a value/],
    ['{} x', /text after/],
    [`{"a": ${'['.repeat(100_000)}`, /nested more than 100/],
  ];
  for (const [text, message] of cases) assert.throws(() => parseParameters(text), message);
});

test('counters make a sentence', () => {
  const counters = { containsUpdates: true, nodesCreated: 1200, propertiesSet: 1, labelsAdded: 0 };
  assert.equal(describeCounters(counters), 'Created 1,200 nodes, set 1 property.');
  assert.equal(describeCounters({ nodesCreated: 0 }), undefined);
});

test('a plan is listed in the order in which rows flow, with branches indented', () => {
  const operator = (operatorType: string, ...children: PlanOperator[]): PlanOperator => ({
    operatorType,
    arguments: {},
    identifiers: [],
    children,
  });
  const plan = operator(
    'Return',
    operator('Apply', operator('Scan'), operator('Expand', operator('Argument'))),
  );
  assert.deepEqual(
    planSteps(plan).map((step) => `${step.depth} ${step.operator.operatorType}`),
    ['0 Scan', '1 Argument', '1 Expand', '0 Apply', '0 Return'],
  );
});
