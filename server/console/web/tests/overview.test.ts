// The overview for administrators, in the browser against a real server.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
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
  await page.locator('.overview-panel[aria-busy="false"]').nth(6).waitFor();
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

test('a restricted user reaches the overview by keyboard, and learns nothing hidden', async (t) => {
  const ana = await server.createRestrictedUser();
  const page = await open(t, { as: ana });
  await tabTo(page.getByRole('button', { name: 'Overview' }));
  await page.keyboard.press('Enter');
  await loaded(page);
  await panel(page, 'Backups').getByText('Only administrators').waitFor();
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
  await page.locator('.overview').getByText('The server cannot be reached.').nth(6).waitFor();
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
