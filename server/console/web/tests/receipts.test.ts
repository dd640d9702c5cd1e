// The panel of receipts, in the browser against a real server.

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { FileChooser, Locator, Page } from 'playwright-core';
import {
  assertAccessible,
  HIDDEN_ORGANISATION,
  NARROW,
  type OpenOptions,
  runProgram,
  startHarness,
  tabTo,
} from './support/harness';

const { server, open } = await startHarness();
const KEY_FILE = join(server.data, 'signing.pub');
const KEY = await readFile(KEY_FILE, 'utf8');
const STATUS = "MATCH (a:Account {id: 'A-1177'}) RETURN a.id AS account, a.status AS status";
const ALL_PASSED = ['Passed', 'Passed', 'Passed', 'Passed', 'Passed'];

const SCRATCH = { graph: 'scratch' };
await server.run('CREATE DATABASE scratch', {}, { graph: 'system' });

const panel = (page: Page): Locator => page.locator('.receipt-panel');
const button = (page: Page, name: string): Locator =>
  panel(page).getByRole('button', { name, exact: true });
const shows = (page: Page, text: string | RegExp): Promise<void> =>
  panel(page).getByText(text, { exact: true }).waitFor();
const statuses = (page: Page): Promise<string[]> =>
  page.locator('.receipt-step-status').allTextContents();

/** Opens the panel, with the server's key, beside the result of the query in `state`. */
async function openPanel(
  t: TestContext,
  state: Record<string, string>,
  { graph = 'harbor', ...options }: OpenOptions & { graph?: string } = {},
): Promise<Page> {
  const path = `/console/?graph=${graph}#${new URLSearchParams(state)}`;
  const page = await open(t, { as: server.admin, path, ...options });
  await page.getByRole('tab', { name: 'Receipt' }).click();
  await panel(page).getByRole('textbox', { name: 'Public key' }).fill(KEY);
  await button(page, 'Use this key').click();
  return page;
}

/** Runs a statement, and waits until the table has the column that it returns. */
async function run(page: Page, statement: string, column: string): Promise<void> {
  await page.getByRole('textbox', { name: 'Query', exact: true }).press('ControlOrMeta+a');
  await page.keyboard.insertText(statement);
  await page.keyboard.press('Control+Enter');
  const header = page.getByRole('columnheader', { name: column });
  // A result with nodes opens as a picture.
  await header.or(page.getByRole('tab', { name: 'Graph', selected: true })).waitFor();
  await page.getByRole('tab', { name: 'Table' }).click();
  await header.waitFor();
}

/** Gets a receipt for a result that has none yet, and returns the statuses of its checks. */
async function getReceipt(page: Page): Promise<string[]> {
  await button(page, 'Get a receipt').click();
  await panel(page).locator('.button-primary').waitFor({ state: 'detached' });
  return statuses(page);
}

async function choose(
  page: Page,
  name: string,
  files: Parameters<FileChooser['setFiles']>[0],
): Promise<void> {
  const [chooser] = await Promise.all([
    page.waitForEvent('filechooser'),
    button(page, name).click(),
  ]);
  await chooser.setFiles(files);
}

async function download(page: Page, name: string): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent('download'), button(page, name).click()]);
  const path = join(server.folder, file.suggestedFilename());
  await file.saveAs(path);
  return path;
}

test('a receipt is verified only once the user has given the right key', async (t) => {
  const page = await open(t, {
    as: server.admin,
    path: `/console/?graph=harbor#query=${encodeURIComponent(STATUS)}`,
  });
  await page.getByRole('tab', { name: 'Receipt' }).click();
  assert.deepEqual(await getReceipt(page), [
    'Not checked',
    'Not checked',
    'Passed',
    'Passed',
    'Passed',
  ]);
  await shows(page, 'Not verified yet');

  const field = panel(page).getByRole('textbox', { name: 'Public key' });
  await field.fill('not a key');
  await button(page, 'Use this key').click();
  await shows(page, /^Line 1 is not a public key/);
  await assertAccessible(page);

  await field.fill('example.com/ledger+60db519f+AddamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea');
  await button(page, 'Use this key').click();
  await shows(page, 'Refused');
  assert.deepEqual((await statuses(page)).slice(0, 2), ['Failed', 'Failed']);

  await button(page, 'Forget').click();
  const buffer = Buffer.from(`\ufeff\r\n${KEY.trim()}\r\n\r\n`);
  await choose(page, 'Load key file', { name: 'signing.pub', mimeType: 'text/plain', buffer });
  await shows(page, 'Verified');
  assert.deepEqual(await statuses(page), ALL_PASSED);
  await assertAccessible(page);

  await page.reload();
  await page.getByRole('tab', { name: 'Receipt' }).click();
  assert.deepEqual(await getReceipt(page), ALL_PASSED);
});

test('the downloaded files pass retrograph verify, and tampered ones are refused', async (t) => {
  const page = await openPanel(t, { query: STATUS }, { colorScheme: 'dark' });
  await getReceipt(page);
  const [receipt, opening] = [
    await download(page, 'Download receipt'),
    await download(page, 'Download opening'),
  ];
  const rows = join(server.folder, 'rows.json');
  await writeFile(rows, '{"account": "A-1177", "status": "frozen"}\n');
  const facts = await runProgram(
    'verify',
    receipt,
    '--log-key',
    KEY_FILE,
    '--rows',
    rows,
    '--output',
    'csv',
  );
  assert.ok(facts.includes(STATUS), facts);

  const forged = join(server.folder, 'forged.cose');
  const bytes = await readFile(receipt);
  // The statement ends with a commitment, and is followed by 66 bytes of signature.
  bytes.writeUInt8(bytes.readUInt8(bytes.length - 70) ^ 1, bytes.length - 70);
  await writeFile(forged, bytes);
  await choose(page, 'Load from files', [forged]);
  await shows(page, 'Refused');
  assert.deepEqual((await statuses(page)).slice(0, 2), ['Failed', 'Failed']);
  assert.equal(await button(page, 'Replay').count(), 0);
  await assertAccessible(page);

  await choose(page, 'Load from files', [receipt]);
  await shows(page, 'Authentic');
  const altered = join(server.folder, 'altered.open');
  await writeFile(
    altered,
    (await readFile(opening, 'latin1')).replace('A-1177', 'A-1178'),
    'latin1',
  );
  await choose(page, 'Load from files', [altered]);
  await shows(page, 'The opening differs from the receipt in the query text.');
  await choose(page, 'Load from files', [receipt, opening]);
  await shows(page, 'Verified');
});

test('a receipt from the command line is loaded and replayed', async (t) => {
  const file = join(server.folder, 'cli.cose');
  await runProgram('query', 'harbor', '--data', server.data, '--receipt', file, STATUS);
  const page = await openPanel(t, {});
  await choose(page, 'Load from files', [file, join(server.folder, 'cli.open')]);
  await shows(page, 'Authentic');
  await shows(page, STATUS);
  await button(page, 'Compare with today').click();
  await shows(page, 'Today’s result has the same rows.');
});

test('a receipt of 10 January shows what has changed by today', async (t) => {
  const page = await openPanel(
    t,
    { query: STATUS, at: '2026-01-10T12:00:00Z' },
    { viewport: NARROW },
  );
  assert.deepEqual(await getReceipt(page), ALL_PASSED);
  await button(page, 'Replay').click();
  await shows(page, 'The replay is identical');
  await button(page, 'Compare with today').click();
  await shows(page, 'Today’s result has 1 row added and 1 removed.');
  assert.deepEqual(
    await page
      .getByRole('list', { name: 'Today’s difference' })
      .getByRole('listitem')
      .allTextContents(),
    ["Removedaccount'A-1177'status'open'", "Addedaccount'A-1177'status'frozen'"],
  );
  await assertAccessible(page);
});

test('every kind of value is hashed as the server hashes it', async (t) => {
  await server.run(
    `CREATE (:Zebra:Ox:\`Ä\` {name: 'a', embedding: vector([0.1, 2], 2, FLOAT32), \`é\`: [1, 2]})
       -[:FEEDS {since: date('2020-02-29')}]->(:Ox)<-[:FEEDS]-()`,
    {},
    SCRATCH,
  );
  const expressions = [
    'null, true, 0, -1, 23, 24, 65536, 9007199254740993, -9223372036854775808, 9223372036854775807',
    '1.0, -0.0, 0.0, 1.5, 0.1, 65504.0, 100000.0, 5.960464477539063e-8, 1.7881393432617188e-7, 1e300, 0.0/0.0, 1.0/0, -1.0/0',
    "'', 'é😀\\u0000\\n', '\\uFEFFmark', '12:00:00', [], [[1, 1.0]], [0.5, 1.5], {}, {bb: 1, a: {é: [null]}, c: 2, __proto__: 3}",
    "date('2026-01-10'), date({year: -5}), date({year: 12345}), localtime('12:00'), localtime('00:00:00.000000001')",
    "time('12:00:00+01:00'), time('12:00:10.120-02:05:07'), time('12:00Z'), localdatetime('2026-01-10T00:00')",
    "datetime('2026-01-10T12:00Z'), datetime('2026-07-10T12:00:00.5[Europe/Berlin]'), datetime('1890-01-01T00:00[Europe/Berlin]')",
    "duration('PT0S'), duration('P1Y2M3W4DT5H6M7.000000008S'), duration('PT-1.5S'), duration('PT-0.4S'), duration('P-14M3DT-25H-0.1S')",
    'point({x: 1, y: -0.0}), point({x: 1e21, y: 2.5, z: 1e-7}), point({longitude: 13.4, latitude: 52, height: 3})',
    'vector([0.1, 2], 2, FLOAT64)',
  ];
  const statements = [
    ...expressions.map((list) => `UNWIND [${list}] AS value RETURN {value: value} AS COLUMN`),
    'RETURN [0.5] AS COLUMN, vector([0.5], 1, FLOAT32) AS narrow, vector([0.5], 1, FLOAT64) AS wide',
    'MATCH p = (n:Zebra)-[r]->()<--() RETURN p AS COLUMN, n, r, [n, {r: r}] AS nested',
    'CALL graph.commitReceipt(1) YIELD receipt RETURN receipt AS COLUMN',
    'UNWIND [3, 1, 2, 1, 1] AS n RETURN n AS COLUMN',
    'UNWIND range(1, 300) AS n RETURN n % 7 AS COLUMN ORDER BY COLUMN DESC',
  ];
  const page = await openPanel(t, {}, SCRATCH);
  for (const [index, statement] of statements.entries()) {
    const column = `case${index}`;
    await run(page, statement.replaceAll('COLUMN', column), column);
    assert.deepEqual(await getReceipt(page), ALL_PASSED, statement);
  }
  await shows(page, /300 rows, in this order/);
});

test('the receipt is of the version on screen, after the graph has changed', async (t) => {
  const page = await openPanel(
    t,
    {
      query: 'MATCH (n:Crate) WHERE n.size >= $min RETURN n.size AS size',
      parameters: '{"min": 1}',
    },
    SCRATCH,
  );
  await page.getByText('0 rows').first().waitFor();
  await server.run('UNWIND range(0, 60) AS size CREATE (:Crate {size: size})', {}, SCRATCH);
  assert.deepEqual(await getReceipt(page), ALL_PASSED);
  await button(page, 'Compare with today').click();
  await shows(page, 'Today’s result has 60 rows added and 0 removed.');
  await button(page, 'Show more (10 left)').click();
  await page.locator('.receipt-change-added').nth(59).waitFor();
});

test('a query with a time of its own gets a receipt', async (t) => {
  await server.run('CREATE DATABASE contracts', {}, { graph: 'system' });
  const inContracts = { graph: 'contracts' };
  await server.run("CREATE (:Contract {fee: 100}) VALID FROM date('2024-01-01')", {}, inContracts);
  await server.run(
    "MATCH (c:Contract) SET c.fee = 120 VALID FROM date('2025-01-01')",
    {},
    inContracts,
  );
  const fees = 'MATCH (c:Contract) RETURN c.fee AS COLUMN';
  const statements = [
    fees,
    `AS OF VERSION 1 ${fees}`,
    `AS OF VERSION 1 CALL () { AS OF VERSION 2 ${fees} } RETURN COLUMN`,
  ];
  const page = await openPanel(t, {}, inContracts);
  for (const [index, statement] of statements.entries()) {
    await run(page, statement.replaceAll('COLUMN', `fee${index}`), `fee${index}`);
    await server.run('CREATE (:Contract {fee: 1})', {}, inContracts);
    assert.deepEqual(await getReceipt(page), ALL_PASSED, statement);
  }

  // These clauses always read the latest version, so the graph must stay as it is.
  for (const [column, clause] of Object.entries({
    ever: 'FOR SYSTEM_TIME ALL',
    once: "FOR VALID_TIME AS OF date('2024-06-01')",
  })) {
    await run(page, `${clause} ${fees.replace('COLUMN', column)}`, column);
    assert.deepEqual(await getReceipt(page), ALL_PASSED, clause);
  }

  const earlier = await openPanel(t, { query: fees, valid: '2024-06-01T00:00:00Z' }, inContracts);
  assert.deepEqual(await getReceipt(earlier), ALL_PASSED);
  await shows(earlier, '2024-06-01 00:00:00 UTC');
});

test('a result that differs, was written or was cut short is not proven', async (t) => {
  const page = await openPanel(t, {}, SCRATCH);
  await run(page, 'RETURN rand() AS chance', 'chance');
  assert.deepEqual(await getReceipt(page), [...ALL_PASSED.slice(1), 'Failed']);
  await shows(page, 'Not the result on screen');
  await button(page, 'Replay').click();
  await shows(page, 'Not replayable');

  await run(page, 'CREATE (:Once) RETURN 1 AS written', 'written');
  await shows(page, /never repeats a statement that writes/);
  await button(page, 'Get a receipt').click({ force: true });

  await run(page, 'UNWIND range(1, 100000) AS many RETURN many', 'many');
  await shows(page, /^Only the first [\d,]+ rows are on screen/);
  assert.ok(await button(page, 'Get a receipt').isDisabled());
  assert.deepEqual(await server.run('MATCH (n:Once) RETURN count(n) AS n', {}, SCRATCH), [
    { n: 1n },
  ]);
});

test('a user without the right to read the past gets receipts of the present', async (t) => {
  await server.run('CREATE ROLE clerk', {}, { graph: 'system' });
  await server.run('GRANT MATCH {*} ON GRAPH scratch TO clerk', {}, { graph: 'system' });
  const page = await openPanel(
    t,
    {},
    { ...SCRATCH, as: await server.createUser('carl', ['clerk']) },
  );
  await run(page, 'MATCH (n) RETURN count(n) AS first', 'first');
  assert.deepEqual(await getReceipt(page), ALL_PASSED);
  await run(page, 'MATCH (n) RETURN count(n) AS second', 'second');
  await server.run('CREATE ()', {}, SCRATCH);
  await button(page, 'Get a receipt').click();
  await shows(page, /you may not read its past/);
});

test('a restricted user verifies and replays by keyboard alone', async (t) => {
  const query = 'MATCH (o:Organisation) RETURN o.name AS name';
  const path = `/console/?graph=harbor#query=${encodeURIComponent(query)}`;
  const page = await open(t, { as: await server.createRestrictedUser(), path });
  await page.getByRole('columnheader', { name: 'name' }).waitFor();
  const sideTabs = page
    .getByRole('tablist')
    .filter({ has: page.getByRole('tab', { name: 'Receipt' }) });
  await tabTo(sideTabs.getByRole('tab', { selected: true }));
  await page.keyboard.press('End');
  const press = async (name: string): Promise<void> => {
    await tabTo(button(page, name));
    await page.keyboard.press('Enter');
  };
  await press('Get a receipt');
  await shows(page, 'Not verified yet');
  await tabTo(panel(page).getByRole('textbox', { name: 'Public key' }));
  await page.keyboard.insertText(KEY);
  await press('Use this key');
  await shows(page, 'Verified');
  await button(page, 'Forget').and(page.locator(':focus')).waitFor();
  await press('Compare with today');
  await shows(page, 'Today’s result has the same rows.');

  const visible = await server
    .run(`${query} ORDER BY name`)
    .then((rows) => rows.filter((row) => row.name !== HIDDEN_ORGANISATION));
  await shows(page, new RegExp(`matches ${visible.length} rows`));
  await shows(page, 'They applied, and may have hidden data');
  await assertAccessible(page);
});
