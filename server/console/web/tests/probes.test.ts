// The console's own statements cause no denials and no use, in the browser against a real server.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { startHarness } from './support/harness';
import { Explorer, eventually, link } from './walk/explorer';

const { server, open } = await startHarness({ demo: 'none', args: ['--usage-interval', '200ms'] });
const administer = <Row>(statement: string): Promise<Row[]> =>
  server.run<Row>(statement, {}, { graph: 'system' });

/** Creates a tenant with a graph, a role and a user, which all have its name. */
async function createTenant(name: string, actions: string[]): Promise<Parameters<typeof open>[1]> {
  await administer(`CREATE DATABASE ${name}`);
  await server.run("CREATE (:Film {title: 'Up'})-[:SEQUEL]->(:Film)", {}, { graph: name });
  await administer(`CREATE ROLE ${name}`);
  const [own, everywhere] = [actions.filter((it) => it !== 'audit'), actions.includes('audit')];
  await administer(`CALL role.grant('${name}', '${name}', ${JSON.stringify(own)})`);
  if (everywhere) await administer(`CALL role.grant('${name}', '*', ['audit'])`);
  const as = await server.createUser(name, [name]);
  await administer(`CALL tenant.create('${name}')`);
  await administer(`CALL tenant.assignUser('${name}', '${name}')`);
  await administer(`CALL tenant.assignGraph('${name}', '${name}')`);
  return { as, path: link(name) };
}

type Usage = Partial<Record<'queries' | 'failed' | 'denied', bigint>>;

async function usageOf(tenant: string): Promise<Usage> {
  const totals = `CALL usage.totals('2000-01-01T00:00Z', '3000-01-01T00:00Z', 'total', '${tenant}')`;
  return (await administer<Usage>(totals))[0] ?? {};
}

async function visitPages(page: Page): Promise<void> {
  for (const name of ['Overview', 'Views', 'Usage', 'Access', 'Explore']) {
    await page.getByRole('banner').getByRole('button', { name, exact: true }).click();
    const shown =
      name === 'Access'
        ? page.getByText('This page is for administrators')
        : page.getByRole('heading', { name, level: 1 });
    await shown.waitFor({ state: 'attached' });
    await eventually(() => page.locator('[aria-busy=true]').count(), 0);
  }
}

for (const [name, actions] of Object.entries({
  readers: ['read', 'read-past'],
  clerks: ['read', 'write'],
  auditors: ['read', 'read-past', 'audit'],
  analysts: ['private'],
})) {
  test(`the pages cause no denial for a user with ${actions.join(', ')}`, async (t) => {
    const options = await createTenant(name, actions);
    const page = await open(t, options);
    const explorer = new Explorer(page);
    await page.getByRole('heading', { name: /What is in|You may run private/ }).waitFor();
    await explorer.tab('Ask').click();
    await page.clock.install();
    for (const text of ['CREATE (:Film)', 'AS OF VERSION 1 MATCH (n) RETURN n', 'SHOW USERS']) {
      await explorer.editor.press('Control+a');
      await page.keyboard.insertText(text);
      await page.clock.runFor(1000);
    }
    await visitPages(page);
    await page.goto(link('system'));
    await page.getByRole('button', { name: /Which graphs are there/ }).waitFor();

    // What the user runs is sent, and its denial is the only one.
    await explorer.run('SHOW USERS');
    await page.getByRole('alert').getByText('Forbidden').waitFor();
    // Once this mistake is in the record, so is all that came before it.
    const { failed = 0n } = await usageOf(name);
    await assert.rejects(server.run('RETURN (', {}, { graph: 'system', as: options?.as }));
    await eventually(async () => ((await usageOf(name)).failed ?? 0n) > failed, true);
    assert.equal((await usageOf(name)).denied, 1n);
  });
}

test('the rights are asked for once, and the pages do not count as use', async (t) => {
  const options = await createTenant('visitors', ['read']);
  const page = await open(t, options);
  await page.getByRole('heading', { name: 'What is in visitors' }).waitFor();
  const sent: string[] = [];
  page.on('request', (request) => sent.push(request.postData() ?? ''));
  await visitPages(page);
  assert.deepEqual(
    sent.filter((body) => /user\.grants|EXPLAIN/.test(body)),
    [],
  );

  // Once this mistake is in the record, so is all that came before it.
  await assert.rejects(server.run('RETURN (', {}, { graph: 'visitors', as: options?.as }));
  await eventually(async () => (await usageOf('visitors')).failed, 1n);
  assert.equal((await usageOf('visitors')).queries, 1n, 'a statement is missing in probes.txt');
});

test('a user whom only a privilege lets read still sees the schema', async (t) => {
  const options = await createTenant('guests', ['private']);
  await administer('GRANT MATCH {*} ON GRAPH guests NODES Film TO guests');
  const page = await open(t, options);
  await page.getByRole('button', { name: 'Film 2' }).waitFor();
});
