// The editor, the views of a result and the start page, in the browser against a real server.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Locator, Page } from 'playwright-core';
import { assertAccessible, type Credentials, logIn, startHarness } from './support/harness';

const { server, open } = await startHarness();
await server.run('CREATE DATABASE scratch', {}, { graph: 'system' });
await server.run('CREATE DATABASE blank', {}, { graph: 'system' });
const SCRATCH = { graph: 'scratch' };
const IN_SCRATCH = { as: server.admin, path: '/console/?graph=scratch' };
await server.run("CREATE (:`Odd ``<b>one</b>` {`first name`: 'Ada'})", {}, SCRATCH);

const editor = (page: Page): Locator => page.getByRole('textbox', { name: 'Query', exact: true });
const button = (page: Page, name: string | RegExp): Locator =>
  page.getByRole('button', { name, exact: true });
const cell = (page: Page, name: string): Locator => page.getByRole('cell', { name, exact: true });

async function write(page: Page, statement: string): Promise<void> {
  await editor(page).press('ControlOrMeta+a');
  await page.keyboard.insertText(statement);
}

async function run(page: Page, statement: string): Promise<void> {
  await write(page, statement);
  await page.keyboard.press('Control+Enter');
}

async function download(page: Page, format: RegExp): Promise<{ name: string; content: Buffer }> {
  await button(page, 'Download').click();
  const [file] = await Promise.all([page.waitForEvent('download'), button(page, format).click()]);
  return { name: file.suggestedFilename(), content: await readFile(await file.path()) };
}

async function until(what: string, condition: () => Promise<boolean>): Promise<void> {
  for (let tries = 0; tries < 600; tries++) {
    if (await condition()) return;
    await sleep(100);
  }
  assert.fail(`It never happened that ${what}.`);
}

test('completion writes names from the schema so that they run', async (t) => {
  const page = await open(t, IN_SCRATCH);
  await page.getByRole('list', { name: 'Labels' }).waitFor();
  await editor(page).pressSequentially('MATCH (n:od');
  await page.getByRole('option', { name: 'Odd `<b>one</b>' }).waitFor();
  await assertAccessible(page);
  await page.getByRole('option', { name: 'Odd `<b>one</b>' }).click();
  await page.keyboard.type(') RETURN n.fir');
  await page.getByRole('option', { name: 'first name' }).click();
  assert.equal(
    await editor(page).textContent(),
    'MATCH (n:`Odd ``<b>one</b>`) RETURN n.`first name`',
  );
  await page.keyboard.press('Control+Enter');
  await cell(page, 'Ada').waitFor();

  await page.keyboard.press('Tab');
  assert.ok(await button(page, 'Run').evaluate((element) => element.matches(':focus')));
});

test('mistakes are underlined while typing, and checking runs nothing', async (t) => {
  const page = await open(t, IN_SCRATCH);
  const underlined = (kind: string, text: RegExp): Promise<void> =>
    page.locator(`.cm-lintRange-${kind}`).filter({ hasText: text }).waitFor();
  await write(page, "RETURN '😀😀' AS faces,\n  missing AS m");
  await underlined('error', /^missing$/);
  await page.keyboard.press('F8');
  await page.locator('.cm-diagnostic', { hasText: 'missing' }).waitFor();
  await write(page, 'PROFILE MATCH (n:Nobody) RETURN n');
  await underlined('warning', /^Nobody$/);
  assert.equal(await page.locator('.cm-lintRange-error').count(), 0);

  await write(page, 'PROFILE CREATE (t:Typed) RETURN t.unheard');
  await underlined('warning', /unheard/);
  await Promise.all([
    page.waitForResponse(
      (response) =>
        response.request().postData()?.includes('"EXPLAIN DROP DATABASE blank"') ?? false,
    ),
    write(page, 'DROP DATABASE blank'),
  ]);
  assert.deepEqual(await server.run('MATCH (n:Typed) RETURN n', {}, SCRATCH), []);
  assert.equal((await server.run('SHOW DATABASE blank')).length, 1);

  await run(page, 'MATCH (n)\nRETRUN n');
  await page.getByRole('alert').getByText('Syntax error at line 2, column 1').waitFor();
  await underlined('error', /^RETRUN$/);
});

test('parameters arrive exactly, and invalid ones stop the query', async (t) => {
  const page = await open(t, { as: server.admin });
  await button(page, 'Parameters').click();
  const parameters = page.getByRole('textbox', { name: 'Parameters as JSON' });
  await parameters.fill('{"big": 9223372036854775808}');
  await run(page, 'RETURN $big - 1 AS big, $float / 2 AS half');
  await page.getByText('does not fit into 64 bits').waitFor();
  await assertAccessible(page);
  await parameters.fill('{"big": 9223372036854775807, "float": 1.0}');
  await parameters.press('Control+Enter');
  await cell(page, '9223372036854775806').waitFor();
  await cell(page, '0.5').waitFor();
});

test('the history lasts, and a password is neither checked nor kept', async (t) => {
  const page = await open(t, { as: server.admin });
  const sent: string[] = [];
  page.on('request', (request) => sent.push(request.postData() ?? ''));
  await run(page, "RETURN 'kept' AS word");
  await cell(page, 'kept').waitFor();

  await page.clock.install();
  await write(page, "CREATE USER ben SET PASSWORD 'battery staple'");
  await page.clock.runFor(5000);
  await page.keyboard.press('Control+Enter');
  await page.getByText('Done', { exact: true }).waitFor();
  assert.equal(sent.filter((body) => body.includes('battery')).length, 1);
  const traces = await page.evaluate(() =>
    JSON.stringify([localStorage, sessionStorage, location.href]),
  );
  assert.doesNotMatch(traces, /battery/);

  await page.goto('/console/?graph=scratch');
  await button(page, 'History').click();
  const entries = page.getByRole('list', { name: 'Earlier queries' }).getByRole('button');
  await entries.first().waitFor();
  assert.equal(await entries.count(), 1);
  await assertAccessible(page);
  await entries.click();
  await editor(page).filter({ hasText: "RETURN 'kept' AS word" }).waitFor();

  await button(page, 'Log out').click();
  await logIn(page, await server.createUser('chloe', ['reader']));
  await button(page, 'History').click();
  await page.getByText('The queries that you run will be listed here.').waitFor();
});

test('Cancel ends the query on the server and rolls it back', async (t) => {
  const page = await open(t, IN_SCRATCH);
  const statement = `CREATE (:Cancelled) WITH 1 AS one UNWIND range(1, 100000) AS a
    UNWIND range(1, 100000) AS b UNWIND range(1, 100000) AS c RETURN sum((a + b + c) % 7)`;
  const isRunning = async (): Promise<boolean> => {
    const show =
      "SHOW TRANSACTIONS YIELD currentQuery WHERE currentQuery STARTS WITH 'CREATE (:Cancelled)'";
    return (await server.run(show, {}, SCRATCH)).length > 0;
  };
  await run(page, statement);
  await until('the query started', isRunning);
  await button(page, 'Cancel').click();
  await until('the query ended', async () => !(await isRunning()));
  await button(page, 'Run').waitFor();
  assert.deepEqual(await server.run('MATCH (n:Cancelled) RETURN n', {}, SCRATCH), []);
});

test('a long read is cut and says so, and a long write is completed', async (t) => {
  const page = await open(t, IN_SCRATCH);
  await run(
    page,
    'UNWIND range(0, 99999) AS a UNWIND range(1, 100000) AS b RETURN -(a * 100000 + b) AS n',
  );
  await page.getByText('The table has only the first 10,000 rows.').waitFor();
  await button(page, 'Last page').click();
  await cell(page, '-10000').waitFor();
  await assertAccessible(page);
  const { name, content } = await download(page, /^CSV/);
  assert.equal(name, 'scratch-first-10000-rows.csv');
  assert.equal(content.toString().trimEnd().split('\r\n').length, 10_001);

  await run(page, 'CREATE (:Completed) WITH 1 AS one UNWIND range(1, 12000) AS n RETURN n');
  await page.getByText('The table has only the first 10,000 rows of 12,000.').waitFor();
  await page.getByText(/Created 1 node/).waitFor();
  assert.equal((await server.run('MATCH (n:Completed) RETURN n', {}, SCRATCH)).length, 1);
});

test('a result can be downloaded as CSV, JSON and picture', async (t) => {
  const page = await open(t, { as: server.admin });
  await run(page, "RETURN '=1+1' AS text, 9007199254740993 AS big, date('2026-01-10') AS day");
  await cell(page, '=1+1').waitFor();
  const csv = await download(page, /^CSV/);
  assert.equal(
    csv.content.toString(),
    '\uFEFF"text","big","day"\r\n"\'=1+1",9007199254740993,"2026-01-10"\r\n',
  );
  const json = await download(page, /^JSON/);
  assert.match(json.name, /^harbor-v\d+\.json$/);
  assert.match(
    json.content.toString(),
    /\{"text":"=1\+1","big":9007199254740993,"day":"2026-01-10"\}/,
  );

  await run(page, 'MATCH (a:Account) RETURN a LIMIT 3');
  await page.getByRole('status').getByText('3 rows').waitFor();
  await page.getByRole('tab', { name: 'Graph' }).click();
  const picture = await download(page, /^Picture/);
  assert.equal(picture.content.subarray(1, 4).toString(), 'PNG');
});

test('the plan shows the operators with their measurements', async (t) => {
  const page = await open(t, { as: server.admin });
  await run(page, 'PROFILE UNWIND range(1, 1234) AS n WITH n WHERE n % 2 = 0 RETURN count(*)');
  await page.getByRole('status').getByText('1 row').waitFor();
  await page.getByRole('tab', { name: 'Plan' }).click();
  const operator = (name: string): Locator =>
    page.getByRole('row').filter({ has: page.getByRole('rowheader', { name }) });
  await operator('Unwind').getByText('1,234').first().waitFor();
  await operator('Filter').getByText('617').first().waitFor();
  await operator('Filter').getByText('(n % 2) = 0').waitFor();
  await assertAccessible(page);

  await run(page, 'MATCH (n:Nobody) RETURN n');
  await button(page, '1 notification').click();
  await page
    .getByRole('region', { name: 'Notifications' })
    .getByText(/Nobody/)
    .first()
    .waitFor();
});

/** Checks that each question of the start page has an answer for the user, and returns them. */
async function askAll(page: Page, graph: string, as: Credentials): Promise<string[]> {
  const questions = page.getByRole('region', { name: 'Questions' }).getByRole('button');
  await questions.first().waitFor();
  await assertAccessible(page);
  const statements = await questions.locator('code').allTextContents();
  for (const statement of statements) {
    assert.notDeepEqual(await server.run(statement, {}, { graph, as }), [], statement);
  }
  await questions.first().click();
  await page
    .getByRole('status')
    .getByText(/^[1-9]\d* rows?$/)
    .waitFor();
  return statements;
}

test('a restricted user sees only their counts, and can ask every question', async (t) => {
  const ana = await server.createRestrictedUser();
  const page = await open(t, { as: ana });
  const [all] = await server.run<{ n: bigint }>('MATCH (o:Organisation) RETURN count(o) AS n');
  await button(page, `Organisation ${Number(all?.n) - 1}`).waitFor();
  await page.getByRole('option', { name: 'scratch' }).waitFor({ state: 'attached' });
  assert.ok((await askAll(page, 'harbor', ana)).length >= 5);
  await page.goto('/console/?graph=system');
  const onSystem = await askAll(page, 'system', ana);
  assert.ok(
    onSystem.includes('SHOW DATABASES') && !onSystem.includes('SHOW USERS'),
    String(onSystem),
  );
});

test('an empty graph says how to fill it', async (t) => {
  const page = await open(t, { as: server.admin, path: '/console/?graph=blank' });
  await page.getByText('There is nothing to see yet').waitFor();
  await button(page, 'Write a small example into this graph').click();
  await page.getByText(/Created 2 nodes/).waitFor();
});
