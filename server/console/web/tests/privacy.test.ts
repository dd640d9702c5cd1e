// Private queries, their receipts and their budgets, in the browser against a real server.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Locator, Page } from 'playwright-core';
import { runsPrivately } from '../src/api/cypher';
import { isPlainQuery } from '../src/app/statement';
import { assertAccessible, NARROW, startHarness } from './support/harness';
import { Explorer, link } from './walk/explorer';

const { server, open } = await startHarness({ demo: 'none' });
const CENSUS = { graph: 'census' };

await server.run('CREATE DATABASE census', {}, { graph: 'system' });
for (const statement of [
  "UNWIND range(1, 60) AS age CREATE (:Person {age: age, city: 'Oslo'})",
  'CREATE ROLE analyst',
  "CALL role.grant('analyst', 'census', ['private'])",
  "CALL privacy.declare('census', {unit: 'Person', keys: {`Person.city`: ['Oslo', 'Riga']}})",
  "CALL privacy.release('census', 'first')",
  "CALL privacy.setBudget('census', 'tenant', 'main', {epsilon: 10, delta: 0.000001, period: 'total'})",
  "CALL privacy.setBudget('census', 'analyst', '*', {epsilon: 1, period: 'total'})",
]) {
  await server.run(statement, {}, CENSUS);
}

const older = (epsilon: number, age: number): string =>
  `PRIVATE EPSILON ${epsilon} MATCH (p:Person) WHERE p.age > ${age} RETURN p.city AS city, count(*) AS people`;
const region = (page: Page, name: string): Locator =>
  page.getByRole('region', { name, exact: true });

async function spentByTenant(): Promise<unknown> {
  const rows = await server.run('SHOW BUDGETS', {}, { graph: 'system' });
  return rows.find((row) => row.scope === 'tenant')?.spent;
}

test('a private query is recognised after any prefix, and is never a plain query', () => {
  for (const prefix of ['', '/* MATCH */ ', 'PROFILE ', 'CYPHER 5 ', 'PROFILE CYPHER 5 ']) {
    const statement = prefix + older(1, 0).toLowerCase();
    assert.deepEqual([runsPrivately(statement), isPlainQuery(statement)], [true, false], prefix);
  }
  assert.ok(!runsPrivately(`EXPLAIN ${older(1, 0)}`));
  assert.ok(!runsPrivately('MATCH (private) RETURN private'));
});

test('an analyst spends only by choosing Run, and sees the receipt and the meters', async (t) => {
  const ana = await server.createUser('ana', ['analyst']);
  const page = await open(t, {
    as: ana,
    path: `/console/#${new URLSearchParams({ query: older(0.5, 0) })}`,
  });
  const explorer = new Explorer(page);
  await page.getByText('It may spend privacy budget.').waitFor();
  await page.getByRole('heading', { name: 'You may run private queries on census' }).waitFor();
  assert.equal(await spentByTenant(), 0);

  await explorer.button('Run').click();
  await page.getByRole('columnheader', { name: 'people_interval' }).waitFor();
  await region(page, 'Result').getByText('Riga').waitFor();
  assert.deepEqual(await page.getByRole('alert').allTextContents(), []);

  // With a newer release, a second run would be charged.
  await server.run('CREATE (:Person {age: 61})', {}, CENSUS);
  await server.run("CALL privacy.release('census', 'second')", {}, CENSUS);
  await explorer.tab('Receipt').click();
  await explorer.field('Public key').fill(await readFile(join(server.data, 'signing.pub'), 'utf8'));
  await explorer.button('Use this key').click();
  await explorer.button('Get a receipt').click();
  await region(page, 'Contents').getByText('ε = 0.5', { exact: true }).waitFor();
  await region(page, 'Contents').getByText('first', { exact: true }).waitFor();
  assert.deepEqual(
    await page.locator('.receipt-step-status').allTextContents(),
    Array(5).fill('Passed'),
  );
  assert.equal(await explorer.button('Compare with today').count(), 0);
  assert.equal(await spentByTenant(), 0.5);
  await assertAccessible(page);

  await server.run(
    "CALL privacy.appeal('census', 2, '<b>case 12</b>')",
    {},
    { ...CENSUS, as: ana },
  );
  await explorer.button('Overview').click();
  const meter = page.getByRole('meter', { name: 'Analyst ana on census: ε spent' });
  assert.equal(await meter.getAttribute('aria-valuetext'), 'ε = 0.5 of 1 (50%)');
  assert.equal(await page.getByRole('meter').count(), 3);
  await region(page, 'Approvals').getByText('Reason: <b>case 12</b>').waitFor();
  await region(page, 'Approvals')
    .getByText(/privacy\.appeal .*epsilon: 2/)
    .waitFor();
  await region(page, 'Approvals').getByText('pending').waitFor();
  await page.locator('.overview-panel[aria-busy="false"]').nth(7).waitFor();
  assert.deepEqual(await page.getByRole('alert').allTextContents(), []);
  await assertAccessible(page);
  await page.setViewportSize(NARROW);
  assert.ok(await page.locator('.overview').evaluate((it) => it.scrollWidth <= window.innerWidth));
});

test('the slider does not run a private query again', async (t) => {
  const ben = await server.createUser('ben', ['analyst', 'reader']);
  const page = await open(t, { as: ben, path: link('census'), colorScheme: 'dark' });
  const explorer = new Explorer(page);
  let runs = 0;
  page.on('request', (request) => {
    if (request.postData()?.includes('"statement":"PRIVATE')) runs += 1;
  });
  await explorer.run(older(1, 10));
  await page.getByRole('columnheader', { name: 'people_interval' }).waitFor();
  await explorer.slider.press('Home');
  await page.getByText('A private query spends budget, so it is not run again.').waitFor();
  assert.equal(runs, 1);

  await explorer.button('Overview').click();
  await region(page, 'Privacy budgets').getByText('used up').waitFor();
  await assertAccessible(page);
});

test('a commit from the console has the source console', async (t) => {
  const page = await open(t, { as: server.admin, path: link('census') });
  await new Explorer(page).run('CREATE (:Note) RETURN 1 AS written');
  await page.getByRole('columnheader', { name: 'written' }).waitFor();
  const latest = 'CALL graph.commits(null, null, 1) YIELD source RETURN source';
  assert.deepEqual(await server.run(latest, {}, CENSUS), [{ source: 'console' }]);
});
