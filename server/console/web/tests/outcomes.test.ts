// A statement runs once, and the page tells what became of it, in the browser against a real server.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page, Route } from 'playwright-core';
import { type Effect, effectOf } from '../src/api/needs';
import { assertAccessible, type Credentials, logIn, startHarness } from './support/harness';
import { Explorer, eventually, link } from './walk/explorer';

const { server, open } = await startHarness({ demo: 'none' });
const run = <Row>(statement: string): Promise<Row[]> =>
  server.run<Row>(statement, {}, { graph: 'bank' });

await server.run('CREATE DATABASE bank', {}, { graph: 'system' });
for (const statement of [
  'UNWIND range(1, 60) AS age CREATE (:Person {age: age})',
  'CREATE ROLE analyst',
  "CALL role.grant('analyst', 'bank', ['private'])",
  'CREATE ROLE clerk',
  "CALL role.grant('clerk', 'bank', ['read', 'write'])",
  "CALL privacy.declare('bank', {unit: 'Person'})",
  "CALL privacy.release('bank', 'first')",
  "CALL privacy.setBudget('bank', 'tenant', 'main', {epsilon: 10, period: 'total'})",
  "CALL privacy.setBudget('bank', 'analyst', '*', {epsilon: 2, period: 'total'})",
]) {
  await run(statement);
}
const editor = await server.createUser('edda', ['editor']);
const clerk = await server.createUser('carl', ['clerk']);

const ENDLESS = `UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b
  UNWIND range(1, 100000) AS c RETURN sum((a + b + c) % 7)`;
const PRIVATE = 'PRIVATE EPSILON 0.5 MATCH (p:Person) RETURN count(*) AS people';

async function show(t: TestContext, as: Credentials, statement: string): Promise<Explorer> {
  const explorer = new Explorer(await open(t, { as, path: link('bank') }));
  await explorer.editor.focus();
  await explorer.page.keyboard.insertText(statement);
  return explorer;
}

async function countOf(label: string): Promise<number> {
  return (await run(`MATCH (n:${label}) RETURN n`)).length;
}

async function isRunning(start: string): Promise<boolean> {
  const rows = await run<{ currentQuery: string | null }>('SHOW TRANSACTIONS YIELD currentQuery');
  return rows.some(({ currentQuery }) => currentQuery?.startsWith(start));
}

async function spentBy({ user }: Credentials): Promise<unknown> {
  const rows = await run<{ name: string; spent: number }>('SHOW BUDGETS');
  return rows.find(({ name }) => name === user)?.spent ?? 0;
}

/** Hands the first request for a statement to `handle`. */
async function intercept(
  page: Page,
  statement: string,
  handle: (route: Route) => Promise<void>,
): Promise<void> {
  let isFirst = true;
  await page.route('**/query/v2', (route) => {
    if (!isFirst || route.request().postDataJSON().statement !== statement) return route.fallback();
    isFirst = false;
    return handle(route);
  });
}

async function loseAnswer(route: Route): Promise<void> {
  await route.fetch();
  await route.abort('connectionreset');
}

/** Chooses Cancel after the server has answered, but before the answer has arrived. */
async function cancelTooLate(explorer: Explorer, statement: string): Promise<void> {
  await intercept(explorer.page, statement, async (route) => {
    const response = await route.fetch();
    await explorer.button('Cancel').click();
    await route.fulfill({ response });
  });
  await explorer.button('Run').click();
  await explorer.page.getByText('had finished before it could be cancelled').waitFor();
}

test('the effect of a statement is read from its text', () => {
  const effects: Record<Effect, string[]> = {
    none: [
      'MATCH (n) RETURN n.set, $delete, "CREATE"',
      'EXPLAIN CREATE ()',
      'PROFILE CYPHER 5 CALL db.labels()',
      'SHOW TRANSACTIONS',
    ],
    commit: [
      'create ()',
      'CREATE p = ()',
      '/* read */ PROFILE MATCH (n) DETACH DELETE n',
      'MATCH (n) CALL (n) { INSERT () }',
      "CALL apoc.create.node(['A'], {})",
    ],
    charge: [PRIVATE],
    other: [
      'UNWIND [1] AS n CALL { CREATE () } IN 2 CONCURRENT TRANSACTIONS',
      "CALL apoc.periodic.commit('RETURN 0')",
      'CALL `db`.labels()',
      'USE other CREATE ()',
      'CREATE INDEX FOR (n:A) ON (n.a)',
      'SHOW TRANSACTIONS YIELD transactionId AS id TERMINATE TRANSACTIONS id YIELD message RETURN id',
    ],
  };
  for (const [effect, statements] of Object.entries(effects))
    for (const statement of statements) assert.equal(effectOf(statement), effect, statement);
});

test('no procedure that writes is taken for a read', async () => {
  const rows = await run<{ name: string; mode: string }>('SHOW PROCEDURES YIELD name, mode');
  const writing = rows.filter(({ mode }) => mode === 'WRITE').map(({ name }) => name);
  assert.ok(writing.length > 0);
  assert.deepEqual(
    writing.filter((name) => effectOf(`CALL ${name}()`) === 'none'),
    [],
  );
});

test('a double click writes once, whether its second click meets Run or Cancel', async (t) => {
  for (const [label, meets] of [
    ['Slow', 'Run'],
    ['Fast', 'Cancel'],
  ] as const) {
    const statement = `CREATE (:${label})`;
    const explorer = await show(t, editor, statement);
    const { page } = explorer;
    let release = (): void => undefined;
    const clicked = new Promise<void>((resolve) => {
      release = resolve;
    });
    if (meets === 'Cancel')
      await intercept(page, statement, (route) => clicked.then(() => route.fallback()));
    await explorer.button('Run').click();
    if (meets === 'Run')
      await page
        .getByText(/Created 1 node/)
        .first()
        .waitFor();
    await explorer.button(meets).waitFor();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    release();
    await page
      .getByText(/Created 1 node/)
      .first()
      .waitFor();
    await explorer.button('Run').waitFor();
    assert.equal(await page.getByText(/cancelled|Nothing was written/).count(), 0);
    assert.equal(await countOf(label), 1);
  }
});

test('two quick Ctrl-Enter write once, and a later one writes again', async (t) => {
  const { page } = await show(t, editor, 'CREATE (:Keyed)');
  // The page's clock stands still, so that the presses are quick on a slow machine too.
  await page.evaluate('{ const now = performance.now(); performance.now = () => now; }');
  await page.keyboard.press('Control+Enter');
  await page
    .getByText(/Created 1 node/)
    .first()
    .waitFor();
  await page.keyboard.press('Control+Enter');
  await page.getByText('was not run a second time').waitFor();
  assert.equal(await countOf('Keyed'), 1);

  await page.evaluate('delete performance.now');
  await sleep(1100);
  await page.keyboard.press('Control+Enter');
  await eventually(() => countOf('Keyed'), 2);
});

test('a request that is delivered twice writes once', async (t) => {
  const explorer = await show(t, editor, 'CREATE (:Doubled)');
  await intercept(explorer.page, 'CREATE (:Doubled)', async (route) => {
    await route.fetch();
    await route.fallback();
  });
  await explorer.button('Run').click();
  await explorer.page.getByRole('region', { name: 'Result' }).waitFor();
  assert.equal(await countOf('Doubled'), 1);
});

test('Cancel says that nothing was written, also to a user who may not read the past', async (t) => {
  const explorer = await show(t, clerk, `CREATE (:Stopped) WITH 1 AS one ${ENDLESS}`);
  await explorer.button('Run').click();
  await eventually(() => isRunning('CREATE (:Stopped)'), true);
  await explorer.button('Cancel').click();
  await explorer.page.getByText('Nothing was written.').waitFor();
  assert.equal(await isRunning('CREATE (:Stopped)'), false);
  assert.equal(await countOf('Stopped'), 0);
});

test('a write that Cancel comes too late for shows its result', async (t) => {
  const explorer = await show(t, clerk, 'CREATE (:Late)');
  await cancelTooLate(explorer, 'CREATE (:Late)');
  await explorer.page
    .getByText(/Created 1 node/)
    .first()
    .waitFor();
  assert.equal(await countOf('Late'), 1);
  await assertAccessible(explorer.page);
});

test('Cancel does not claim that batches were undone', async (t) => {
  const start = 'UNWIND [1, 100000] AS n';
  const explorer = await show(
    t,
    editor,
    `${start} CALL (n) { UNWIND range(1, n) AS a UNWIND range(1, n) AS b UNWIND range(1, n) AS c
       WITH sum((a + b + c) % 7) AS s CREATE (:Batch) } IN TRANSACTIONS OF 1 ROW`,
  );
  await explorer.button('Run').click();
  await eventually(() => countOf('Batch'), 1);
  await explorer.button('Cancel').click();
  await explorer.page.getByText('what it has committed stays').waitFor();
  assert.equal(await isRunning(start), false);
});

test('a write whose answer is lost is reported with its version', async (t) => {
  const explorer = await show(t, editor, 'CREATE (:Lost)');
  await intercept(explorer.page, 'CREATE (:Lost)', loseAnswer);
  await explorer.button('Run').click();
  await eventually(() => countOf('Lost'), 1);
  const [latest] = await run<{ version: bigint }>('CALL graph.versions(null, null, 1)');
  await explorer.page.getByText(`was committed as version ${latest?.version}.`).waitFor();
  await assertAccessible(explorer.page);
});

test('a write that never arrived is reported, and cannot commit after its repetition', async (t) => {
  const explorer = await show(t, editor, 'CREATE (:Delayed)');
  const { page } = explorer;
  let deliver = (): Promise<unknown> => Promise.reject(new Error('No request was held up.'));
  await intercept(page, 'CREATE (:Delayed)', (route) => {
    deliver = () => page.request.fetch(route.request());
    return route.abort();
  });
  await explorer.button('Run').click();
  await page.getByText('Nothing was written.').waitFor();
  assert.equal(await countOf('Delayed'), 0);

  await sleep(1100);
  await explorer.button('Run').click();
  await page
    .getByText(/Created 1 node/)
    .first()
    .waitFor();
  await deliver();
  assert.equal(await countOf('Delayed'), 1);
});

test('no outcome is claimed while the statement still runs on the server', async (t) => {
  const statement = `CREATE (:Orphan) WITH 1 AS one ${ENDLESS}`;
  const explorer = await show(t, editor, statement);
  const { page } = explorer;
  // A proxy has lost the browser, but keeps its connection to the server.
  await intercept(page, statement, async (route) => {
    page.request.fetch(route.request()).catch(() => undefined);
    await eventually(() => isRunning('CREATE (:Orphan)'), true);
    await route.abort();
  });
  await explorer.button('Run').click();
  for (let looks = 0; looks < 2; looks++)
    await page.waitForResponse((it) => it.request().postData()?.includes('metaData') ?? false);
  await page.getByText('The console is finding out').waitFor();
  await explorer.button('Cancel').click();
  await page.getByText('Nothing was written.').waitFor();
  assert.equal(await isRunning('CREATE (:Orphan)'), false);
});

test('an outcome that cannot be found out is called unknown', async (t) => {
  const explorer = await show(t, clerk, 'CREATE (:Unseen)');
  await intercept(explorer.page, 'CREATE (:Unseen)', loseAnswer);
  await explorer.button('Run').click();
  await explorer.page.getByText('It is not known whether the statement was committed.').waitFor();
  await explorer.page.getByText('read-past on bank').waitFor();
});

test('Cancel ends the wait for a lost server, and Check again takes it up', async (t) => {
  const explorer = await show(t, editor, 'CREATE (:Offline)');
  const { page } = explorer;
  await intercept(page, 'CREATE (:Offline)', async (route) => {
    await route.fetch();
    await page.context().setOffline(true);
    await route.abort();
  });
  await explorer.button('Run').click();
  await page.getByText('The console is finding out').waitFor();
  await explorer.button('Cancel').click();
  await page.getByText('It is not known whether the statement was committed.').waitFor();
  await page.context().setOffline(false);
  await explorer.button('Check again').click();
  await page.getByText('was committed as version').waitFor();
});

test('a private query that Cancel comes too late for shows what was paid for', async (t) => {
  const ana = await server.createUser('ana', ['analyst']);
  const explorer = await show(t, ana, PRIVATE);
  await cancelTooLate(explorer, PRIVATE);
  await explorer.page.getByRole('columnheader', { name: 'people_interval' }).waitFor();
  assert.equal(await spentBy(ana), 0.5);
});

test('a private query without an answer says whether it was charged', async (t) => {
  const ben = await server.createUser('ben', ['analyst']);
  const explorer = await show(t, ben, PRIVATE);
  const { page } = explorer;
  await intercept(page, PRIVATE, (route) => route.abort());
  await explorer.button('Run').click();
  await page.getByText('Nothing was charged.').waitFor();

  await intercept(page, PRIVATE, loseAnswer);
  await sleep(1100);
  await explorer.button('Run').click();
  await page.getByText('Your budget on bank was charged ε = 0.5.').waitFor();

  await sleep(1100);
  await explorer.button('Run').click();
  await page.getByRole('columnheader', { name: 'people_interval' }).waitFor();
  assert.equal(await spentBy(ben), 0.5);
});

test('a commit is reported after a crash of the server and a new login', async (t) => {
  const explorer = await show(t, editor, 'CREATE (:Crashed)');
  const { page } = explorer;
  await intercept(page, 'CREATE (:Crashed)', async (route) => {
    await route.fetch();
    await server.kill();
    await route.abort();
  });
  await explorer.button('Run').click();
  await page.getByText('The console is finding out').waitFor();
  await server.restart();
  await logIn(page, editor);
  await page.getByText('was committed as version').waitFor();
});
