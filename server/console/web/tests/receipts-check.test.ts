// The verifier of receipts, against the test vectors of the specification.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { QueryResult } from '../src/api/query';
import type { GraphNode, Value } from '../src/api/values';
import { encodeCbor, Item } from '../src/receipts/check/cbor';
import { type PublicKey, parseKeys } from '../src/receipts/check/keys';
import { leafHash, rootFromInclusion, treeRoot } from '../src/receipts/check/merkle';
import { checkOpening } from '../src/receipts/check/opening';
import { readReceipt } from '../src/receipts/check/receipt';
import { toItem } from '../src/receipts/check/values';
import { readEvidence, readKeyFile } from '../src/receipts/files';
import { obstacle } from '../src/receipts/request';
import { type Evidence, type Report, verify } from '../src/receipts/verify';

const VECTORS = readFileSync('../../../query/receipt/tests/vectors.txt', 'utf8');
const fromHex = (digits: string): Uint8Array<ArrayBuffer> =>
  new Uint8Array(Buffer.from(digits, 'hex'));
const toHex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

function vector(name: string): Uint8Array<ArrayBuffer> {
  const digits = new RegExp(`^${name} (\\w+)$`, 'm').exec(VECTORS)?.[1];
  assert.ok(digits, name);
  return fromHex(digits);
}

const ISSUER: PublicKey = { id: Buffer.from('issuer-1'), bytes: vector('issuer_key') };
const LEDGER: PublicKey = { id: Buffer.from('ledger-1'), bytes: vector('ledger_key') };
const KEYS = [ISSUER, LEDGER];
const EVIDENCE = { receipt: vector('receipt'), opening: vector('opening') };
const KEY_LINE = 'example.com/ledger+60db519f+AddamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea';

function ship(id: number, name: string, day: string): Value[] {
  const properties = new Map<string, Value>([
    ['length', 120.5],
    ['name', name],
  ]);
  const node: GraphNode = { kind: 'node', id: `n:${id}`, labels: ['Ship'], properties };
  return [node, { kind: 'Date', text: day }];
}

const IDA = ship(17, 'Ida', '2026-12-24');
const NORA = ship(4, 'Nora', '2026-12-25');
const SUMMARY = { bookmarks: [], queryType: 'r' as const, resultConsumedAfter: 0, version: 42 };
const SCREEN: QueryResult = {
  request: {
    graph: 'harbor',
    statement: 'MATCH (s:Ship)-[a:ARRIVES]->({name: $port}) RETURN s AS ship, a.day AS arrival',
    parameters: { port: 'Rotterdam' },
  },
  fields: ['ship', 'arrival'],
  rows: [IDA, NORA],
  isTruncated: false,
  summary: SUMMARY,
  milliseconds: 0,
};

const statuses = (report: Report): string => report.steps.map((step) => step.status).join(' ');

function* withOneByteChanged(bytes: Uint8Array): Generator<[number, Uint8Array]> {
  for (const [index, byte] of bytes.entries())
    yield [index, bytes.with(index, byte ^ (1 << (index % 8)))];
}

test('the example of the specification is verified, with its rows in either order', () => {
  assert.deepEqual(encodeCbor(toItem(IDA)).slice(), vector('row'));
  for (const rows of [
    [IDA, NORA],
    [NORA, IDA],
  ]) {
    const report = verify(EVIDENCE, KEYS, { ...SCREEN, rows });
    assert.equal(statuses(report), 'passed passed passed passed passed');
    assert.equal(report.verdict, 'verified');
    assert.equal(report.statement?.id, 'a1a1a1a1-a1a1-a1a1-a1a1-a1a1a1a1a1a1');
    assert.equal(report.opening?.principal, 'ana');
  }
});

test('the ledger of the example has the stated root', () => {
  const leaves = [0, 1, 2, 3, 4, 5].map((index) =>
    leafHash(index === 3 ? vector('statement') : Uint8Array.of(0, 0, 0, 0, 0, 0, 0, index)),
  );
  assert.deepEqual(treeRoot(leaves), vector('ledger_root'));
});

test('an inclusion proof leads to the root from every leaf, and only with the right length', () => {
  const pathTo = (index: number, leaves: Uint8Array[]): Uint8Array[] => {
    if (leaves.length === 1) return [];
    const split = 2 ** Math.ceil(Math.log2(leaves.length) - 1);
    const [left, right] = [leaves.slice(0, split), leaves.slice(split)];
    return index < split
      ? [...pathTo(index, left), treeRoot(right)]
      : [...pathTo(index - split, right), treeRoot(left)];
  };
  for (let size = 1; size <= 17; size++) {
    const leaves = Array.from({ length: size }, (_, index) => leafHash(Uint8Array.of(index)));
    for (const [index, leaf] of leaves.entries()) {
      const proof = { size: BigInt(size), index: BigInt(index), path: pathTo(index, leaves) };
      assert.deepEqual(rootFromInclusion(leaf, proof), treeRoot(leaves));
      assert.throws(
        () => rootFromInclusion(leaf, { ...proof, path: [...proof.path, leaf] }),
        /does not fit/,
      );
      assert.throws(() => rootFromInclusion(leaf, { ...proof, index: proof.size }), /does not fit/);
      if (size > 1)
        assert.throws(
          () => rootFromInclusion(leaf, { ...proof, path: proof.path.slice(1) }),
          /does not fit/,
        );
    }
  }
});

test('a receipt with any byte changed is refused', () => {
  for (const [index, receipt] of withOneByteChanged(EVIDENCE.receipt)) {
    assert.equal(verify({ receipt }, KEYS, undefined).verdict, 'refused', `byte ${index}`);
  }
});

test('an opening with any byte changed is refused', () => {
  const { statement } = readReceipt(EVIDENCE.receipt);
  for (const [index, opening] of withOneByteChanged(EVIDENCE.opening)) {
    assert.throws(
      () => checkOpening(statement, opening),
      { message: /^The opening / },
      `byte ${index}`,
    );
  }
});

test('a refusal names its cause', () => {
  const opening = (from: string, to: string): Evidence => ({
    ...EVIDENCE,
    opening: fromHex(toHex(EVIDENCE.opening).replace(from, to)),
  });
  const cases: [Evidence, PublicKey[], RegExp][] = [
    [{ receipt: vector('promise') }, KEYS, /not the receipt of a query/],
    [{ receipt: new Uint8Array() }, KEYS, /not valid CBOR/],
    [{ receipt: Uint8Array.of(...EVIDENCE.receipt, 0) }, KEYS, /not valid CBOR/],
    [{ receipt: new Uint8Array(60_000).fill(0x81) }, KEYS, /not valid CBOR/],
    [{ receipt: new Uint8Array(70_000) }, KEYS, /too large/],
    [EVIDENCE, [ISSUER], /not among your keys/],
    [EVIDENCE, [{ ...ISSUER, bytes: LEDGER.bytes }, LEDGER], /signature does not match/],
    [EVIDENCE, [ISSUER, { ...LEDGER, bytes: ISSUER.bytes }], /ledger did not sign/],
    [opening('63616e61', '6362656e'), KEYS, /differs from the receipt in the user\./],
    [opening('5e5e', '5e5f'), KEYS, /belongs to another receipt/],
  ];
  for (const [evidence, keys, cause] of cases) {
    const { verdict, steps } = verify(evidence, keys, SCREEN);
    assert.equal(verdict, 'refused');
    assert.match(steps.find((step) => step.status === 'failed')?.detail ?? '', cause);
  }
});

test('only the deterministic encoding is read', () => {
  // A long head, an indefinite length, a wide float, unsorted keys, a repeated key, and bad UTF-8.
  for (const digits of ['1801', '9f01ff', 'fa3f800000', 'a202000100', 'a201000100', '61ff']) {
    assert.throws(() => Item.decode(fromHex(digits), 'It'), /malformed/, digits);
  }
  assert.throws(
    () => Item.decode(fromHex('f93c00'), 'It').unsigned(),
    /unsigned integer was expected/,
  );
});

test('another table fails the check of the rows', () => {
  const tables: Partial<QueryResult>[] = [
    { rows: [IDA] },
    { rows: [IDA, IDA] },
    { rows: [IDA, ship(4, 'Nora', '2026-12-26')] },
    { rows: [IDA, ship(5, 'Nora', '2026-12-25')] },
    { fields: ['ship', 'departure'] },
  ];
  for (const table of tables) {
    const report = verify(EVIDENCE, KEYS, { ...SCREEN, ...table });
    assert.equal(statuses(report), 'passed passed passed passed failed');
    assert.equal(report.verdict, 'otherResult');
  }
});

test('a receipt of another query is authentic, unless it was requested for the screen', () => {
  const screens: QueryResult[] = [
    { ...SCREEN, request: { ...SCREEN.request, statement: 'RETURN 1' } },
    { ...SCREEN, request: { ...SCREEN.request, parameters: { port: 'Antwerp' } } },
    { ...SCREEN, summary: { ...SUMMARY, version: 43 } },
  ];
  for (const screen of screens) {
    assert.equal(verify(EVIDENCE, KEYS, screen).verdict, 'authentic');
    assert.equal(
      verify({ ...EVIDENCE, requestedFor: screen }, KEYS, screen).verdict,
      'otherResult',
    );
  }
});

test('nothing is called verified while a step is left out', () => {
  assert.equal(verify(EVIDENCE, [], SCREEN).verdict, 'needsKey');
  assert.equal(verify(EVIDENCE, KEYS, undefined).verdict, 'authentic');
  assert.equal(verify(EVIDENCE, KEYS, { ...SCREEN, isTruncated: true }).verdict, 'authentic');
  assert.equal(verify({ receipt: EVIDENCE.receipt }, KEYS, SCREEN).verdict, 'authentic');
});

test('a statement that acts is never run again', () => {
  const asked = (statement: string): QueryResult => ({
    ...SCREEN,
    request: { graph: 'harbor', statement },
  });
  assert.equal(obstacle(SCREEN), undefined);
  assert.equal(obstacle(asked("RETURN 'CALL backup.create'")), undefined);
  for (const queryType of ['w', 'rw', 's'] as const) {
    assert.match(
      obstacle({ ...SCREEN, summary: { ...SUMMARY, queryType } }) ?? '',
      /never repeats/,
    );
  }
  for (const statement of [
    "call backup.create('/b')",
    "CALL /* a step */ `graph`.verify('weekly')",
  ]) {
    assert.match(obstacle(asked(statement)) ?? '', /never repeats/);
  }
});

test('a file of keys is read as editors save it', async () => {
  const text = `\ufeff${KEY_LINE}  \r\n\r\n\t${KEY_LINE}\r\n\r\n`;
  const encodings = [
    Buffer.from(text),
    Buffer.from(text, 'utf16le'),
    Buffer.from(text, 'utf16le').swap16(),
  ];
  for (const bytes of encodings) {
    const keys = parseKeys(await readKeyFile(new File([bytes], 'signing.pub')));
    const expected = { id: fromHex('60db519f'), bytes: ISSUER.bytes };
    assert.deepEqual(keys, [expected, expected]);
  }
  assert.equal(parseKeys(text).length, 2);
});

test('a bad key is refused with its line', () => {
  const identity = Buffer.concat([Uint8Array.of(1, 1), new Uint8Array(31)]);
  const identityId = createHash('sha256')
    .update('weak\n')
    .update(identity)
    .digest('hex')
    .slice(0, 8);
  const cases: [string, RegExp][] = [
    [' \n', /no key/],
    [`${KEY_LINE}\n\nhello`, /Line 3 is not a public key/],
    [KEY_LINE.slice(0, -1), /Line 1 is not a public key/],
    [KEY_LINE.replace('B1Ea', 'B1Eb'), /does not match its id/],
    [
      'witness.example/w1+04d2d833+BD1AF8PoQ4lakrcKp00bfrycmCzPLsSWjMDNVfEq9GYM',
      /does not sign receipts/,
    ],
    [`weak+${identityId}+${identity.toString('base64')}`, /not a usable Ed25519 key/],
  ];
  for (const [text, cause] of cases) assert.throws(() => parseKeys(text), cause);
});

test('a receipt and its opening can be chosen together or one after the other', async () => {
  const [receipt, opening] = [
    new File([EVIDENCE.receipt], 'r.cose'),
    new File([EVIDENCE.opening], 'r.open'),
  ];
  assert.deepEqual(await readEvidence([opening, receipt], undefined), EVIDENCE);
  assert.deepEqual(
    await readEvidence([opening], await readEvidence([receipt], undefined)),
    EVIDENCE,
  );
  assert.equal((await readEvidence([receipt], EVIDENCE)).opening, undefined);
  await assert.rejects(readEvidence([opening], undefined), /Choose its receipt/);
  await assert.rejects(readEvidence([receipt, receipt], undefined), /Choose one receipt/);
  await assert.rejects(
    readEvidence([new File([new Uint8Array(70_000)], 'a.pdf')], undefined),
    /a\.pdf is too large/,
  );
});
