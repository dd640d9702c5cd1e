// The overview for administrators, in the browser against a real server.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import type { Locator, Page } from 'playwright-core';
import {
  assertAccessible,
  HIDDEN_ORGANISATION,
  NARROW,
  runProgram,
  startHarness,
  TestServer,
  tabTo,
} from './support/harness';

const { server, open } = await startHarness();
const path = '/console/?graph=harbor#view=overview';
const SYSTEM = { graph: 'system' };

const panel = (page: Page, name: string): Locator =>
  page.getByRole('region', { name, exact: true });

async function loaded(page: Page): Promise<void> {
  await page.locator('.overview-panel[aria-busy="false"]').nth(7).waitFor();
  assert.deepEqual(await page.locator('.overview [role="alert"]').allTextContents(), []);
}

/** The rows of a panel, each with its cells by the titles of their columns. */
function rowsOf(page: Page, name: string): Promise<Record<string, string>[]> {
  return panel(page, name)
    .locator('tbody tr')
    .evaluateAll((rows) =>
      rows.map((row) =>
        Object.fromEntries(
          Array.from(row.querySelectorAll('td'), (cell) => [cell.dataset.title, cell.textContent]),
        ),
      ),
    );
}

async function freePort(): Promise<number> {
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  await once(listener.close(), 'close');
  return port;
}

test('a single server shows its graphs, and says what it has none of', async (t) => {
  const page = await open(t, { as: server.admin, path });
  await loaded(page);
  const members = await rowsOf(page, 'Members');
  assert.deepEqual(
    members.map((row) => [row.State, row.Role]),
    [['up', 'single server']],
  );

  const [counts] = await server.run<{ nodes: bigint; version: bigint }>(
    'MATCH (n) WITH count(n) AS nodes CALL graph.versions(null, null, 1) YIELD version RETURN nodes, version',
  );
  const harbor = (await rowsOf(page, 'Graphs')).find((row) => row.Graph === 'harbor');
  assert.equal(harbor?.Nodes, counts?.nodes.toLocaleString('en-US'));
  assert.equal(harbor?.Version, counts?.version.toLocaleString('en-US'));
  assert.equal(harbor?.['History kept'], 'Forever');
  await panel(page, 'Backups').getByText('no backup').waitFor();
  await panel(page, 'Cold history')
    .getByText('retrograph retention set GRAPH --hot 90d --cold 7y --store URL')
    .waitFor();
  await panel(page, 'Policies').getByText('There are no policies').waitFor();
  await assertAccessible(page);
});

test('jobs, backups and policies appear after a refresh, with names as text', async (t) => {
  const page = await open(t, { as: server.admin, path, colorScheme: 'dark' });
  await loaded(page);
  const data = ['--data', server.data];
  const csv = join(server.folder, 'people.csv');
  await writeFile(csv, 'id:ID,name\n1,Ana\n2,Bo\n');
  await runProgram('import', 'csv', '--graph', 'friends', '--nodes', `Person=${csv}`, ...data);
  await runProgram('job', 'verify', 'friends', '<b>weekly</b>', ...data);
  const repository = pathToFileURL(join(server.folder, 'repository')).href;
  await runProgram('backup', 'key', join(server.data, 'backup.key'));
  await runProgram('backup', 'create', repository, ...data);
  await server.createRestrictedUser('ben');
  const session = server.driver.session({ database: 'harbor' });
  t.after(() => session.close());
  await (await session.beginTransaction()).run('RETURN 1');

  // A transaction is listed after its first second.
  let jobs: Record<string, string>[] = [];
  for (let tries = 0; tries < 200 && !jobs.some((job) => job.State === 'idle'); tries++) {
    await page.getByRole('button', { name: 'Refresh' }).click();
    await loaded(page);
    jobs = await rowsOf(page, 'Jobs');
  }
  assert.deepEqual(
    jobs
      .filter((job) => job.Graph === 'friends' || job.State === 'idle')
      .map((job) => [job.Kind, job.Graph, job.User, job.State]),
    [
      ['transaction', 'harbor', 'admin', 'idle'],
      ['verification', 'friends', 'admin', 'complete'],
      ['import', 'friends', 'admin', ''],
    ],
  );
  assert.equal(jobs[1]?.Job, '<b>weekly</b>');
  assert.deepEqual(
    (await rowsOf(page, 'Backups')).map((row) => [row.State, row.Repository]),
    [['done', repository]],
  );
  const rules = await rowsOf(page, 'Policies');
  assert.deepEqual(
    rules.map((rule) => rule.Role),
    ['analyst', 'analyst'],
  );
  assert.ok(rules.some((rule) => rule.Rule?.includes(HIDDEN_ORGANISATION)));
  await assertAccessible(page);

  await page.setViewportSize(NARROW);
  assert.ok(
    await page.locator('.overview').evaluate((element) => element.scrollWidth <= window.innerWidth),
  );
  await assertAccessible(page);
});

test('cold history shows what has moved to the store of a graph', async (t) => {
  const own = await TestServer.start();
  t.after(() => own.close());
  const folder = join(own.folder, 'cold');
  await mkdir(folder);
  const store = pathToFileURL(folder).href;
  await own.run("CALL graph.retain('harbor', duration('P1D'), null, $store)", { store });
  await own.run("CALL tier.run('harbor')");
  const [status] = await own.run<Record<string, bigint>>('CALL tier.status()', {}, SYSTEM);
  assert.ok(status?.files && status.rows && status.hotVersion);

  const page = await open(t, { server: own, as: own.admin, path });
  await loaded(page);
  const [{ Size = '', 'Hot since': since = '', ...row } = {}, ...others] = await rowsOf(
    page,
    'Cold history',
  );
  assert.deepEqual(others, []);
  assert.deepEqual(row, {
    Graph: 'harbor',
    'Hot for': '1 day',
    'Kept for': 'Forever',
    Store: store,
    'Hot from version': status.hotVersion.toLocaleString('en-US'),
    Files: status.files.toLocaleString('en-US'),
    Rows: status.rows.toLocaleString('en-US'),
  });
  assert.match(Size, /^[\d.]+ (B|KiB|MiB)$/);
  assert.match(since, /^\d{4}-\d\d-\d\d \d\d:\d\d UTC$/);
  const harbor = (await rowsOf(page, 'Graphs')).find((graph) => graph.Graph === 'harbor');
  assert.equal(harbor?.['History kept'], 'Forever');
  await assertAccessible(page);

  await page.setViewportSize(NARROW);
  assert.ok(
    await page.locator('.overview').evaluate((element) => element.scrollWidth <= window.innerWidth),
  );
});

test('cold history shows moves and failures as text, and copes without its procedure', async (t) => {
  const page = await open(t, { as: server.admin, path });
  await loaded(page);
  // These states are brief or need a cluster, so the server gets other statements that give their rows.
  const replacements = new Map([
    [
      'CALL tier.status()',
      `UNWIND [1200, null] AS movedRows
       RETURN 'far' AS graph, duration('P90D') AS hot, duration('P2555D') AS cold, 'file:///<i>' AS store,
         null AS files, movedRows, '<b>full</b>' AS failure`,
    ],
  ]);
  await page.route('**/query/v2', (route) => {
    const body = route.request().postDataJSON();
    const statement = replacements.get(body.statement) ?? body.statement;
    return route.fallback({ postData: JSON.stringify({ ...body, statement }) });
  });
  await page.getByRole('button', { name: 'Refresh' }).click();
  await panel(page, 'Cold history').getByText('graphs that this member holds').waitFor();
  const far = {
    Graph: 'far',
    'Hot for': '90 days',
    'Kept for': '2,555 days',
    Store: 'file:///<i>',
  };
  assert.deepEqual(await rowsOf(page, 'Cold history'), [
    { ...far, Move: 'running', Details: '1,200 rows moved so far\nLast attempt: <b>full</b>' },
    { ...far, Move: 'failed', Details: 'Last attempt: <b>full</b>' },
  ]);

  const lookUp = 'SHOW PROCEDURES YIELD name WHERE name =';
  replacements.set(`${lookUp} 'tier.status'`, `${lookUp} 'absent'`);
  await page.getByRole('button', { name: 'Refresh' }).click();
  await panel(page, 'Cold history').getByText('does not support cold history').waitFor();
  await loaded(page);
  assert.equal(await panel(page, 'Cold history').getByText('retention set').count(), 0);
});

test('a restricted user reaches the overview by keyboard, and learns nothing hidden', async (t) => {
  const ana = await server.createRestrictedUser();
  const page = await open(t, { as: ana });
  await tabTo(page.getByRole('button', { name: 'Overview' }));
  await page.keyboard.press('Enter');
  await loaded(page);
  await panel(page, 'Backups').getByText('Only administrators').waitFor();
  await panel(page, 'Cold history').getByText('Only administrators').waitFor();
  await panel(page, 'Policies').getByText('Only administrators').waitFor();
  assert.ok(!(await page.locator('.overview').textContent())?.includes(HIDDEN_ORGANISATION));

  await server.run('CREATE (:Place)');
  const [visible] = await server.run<{ n: bigint }>(
    'MATCH (n) RETURN count(n) AS n',
    {},
    { as: ana },
  );
  await tabTo(page.getByRole('button', { name: 'Refresh' }));
  await page.keyboard.press('Enter');
  await panel(page, 'Graphs')
    .getByRole('cell', { name: visible?.n.toLocaleString('en-US'), exact: true })
    .waitFor();
  await assertAccessible(page);
});

test('an auditor sees the policies, although they may not read the graph system', async (t) => {
  await server.createRestrictedUser('chloe');
  const page = await open(t, { as: await server.createUser('dara', ['auditor']), path });
  await loaded(page);
  await panel(page, 'Policies').getByText(HIDDEN_ORGANISATION).waitFor();
  await panel(page, 'Members').getByText('Only administrators').waitFor();
});

test('a cluster shows its members and leaders, and each panel reports a lost server', async (t) => {
  const address = `127.0.0.1:${await freePort()}`;
  const member = await TestServer.start({
    demo: 'none',
    prepare: (data) => runProgram('cluster', 'init', '--data', data, '--address', address),
  });
  t.after(() => member.close());
  await member.run('CREATE DATABASE harbor', {}, SYSTEM);
  const page = await open(t, { server: member, as: member.admin, path });
  await loaded(page);
  const members = await rowsOf(page, 'Members');
  assert.deepEqual(
    members.map((row) => [row.Member, row.Role, row['Cluster address']]),
    [['1', 'leader', address]],
  );
  const harbor = (await rowsOf(page, 'Graphs')).find((row) => row.Graph === 'harbor');
  assert.deepEqual([harbor?.Leader, harbor?.['Copies on']], ['1', '1']);
  await panel(page, 'Jobs').getByText('There are no imports').waitFor();

  await member.kill();
  await page.getByRole('button', { name: 'Refresh' }).click();
  await page.locator('.overview').getByText('The server cannot be reached.').nth(7).waitFor();
});

test('a server without logins says that it has no policies, budgets or approvals', async (t) => {
  const openServer = await TestServer.start({ logins: false });
  t.after(() => openServer.close());
  const page = await open(t, { server: openServer, path });
  await loaded(page);
  await panel(page, 'Policies').getByText('only on a server whose users log in').waitFor();
  await panel(page, 'Privacy budgets').getByText('There is no privacy budget').waitFor();
  await panel(page, 'Approvals').getByText('There is no request').waitFor();
});
