// Receipts of queries whose personal data has been erased, in the browser against a real server.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { assertAccessible, runProgram, startHarness } from './support/harness';
import { Explorer, link } from './walk/explorer';

const { server, open } = await startHarness({ demo: 'none' });
const PEOPLE = { graph: 'people' };
const DATA = ['--data', server.data];
const EMAIL = 'MATCH (p:Person {id: 7}) RETURN p.email AS email';

const custodians: string[] = [];
for (const name of ['ana', 'ben']) {
  await runProgram('escrow', 'keygen', join(server.folder, `${name}.key`));
  custodians.push('--custodian', join(server.folder, `${name}.pub`));
}
const backup = pathToFileURL(join(server.folder, 'keys')).href;
await runProgram('keyring', 'create', '--backup', backup, ...custodians, ...DATA);
await server.run('CREATE DATABASE people', {}, { graph: 'system' });
await server.run('CREATE CONSTRAINT FOR (p:Person) REQUIRE p.email IS PERSONAL', {}, PEOPLE);
await server.run("CREATE (:Person {id: 7, email: 'eva@example.com'})", {}, PEOPLE);

test('a receipt stays valid after an erasure, and the console says what is gone', async (t) => {
  const page = await open(t, { as: server.admin, path: link('people', { query: EMAIL }) });
  const explorer = new Explorer(page);
  const panel = page.locator('.receipt-panel');
  const shows = (text: string | RegExp): Promise<void> =>
    page.getByText(text, { exact: true }).waitFor();
  async function expectErased(button: string): Promise<void> {
    await explorer.button(button).click();
    const verdict = panel.getByRole('status').filter({ hasText: 'Personal data has been erased' });
    assert.match((await verdict.textContent()) ?? '', /This is not a failure of the receipt\.$/);
    assert.equal(await panel.getByRole('alert').count(), 0);
    assert.equal(await panel.getByText(/^Today’s result/).count(), 0);
  }

  await page.getByRole('cell', { name: 'eva@example.com' }).waitFor();
  await explorer.tab('Receipt').click();
  await explorer.field('Public key').fill(await readFile(join(server.data, 'signing.pub'), 'utf8'));
  await explorer.button('Use this key').click();
  await explorer.button('Get a receipt').click();
  await explorer.button('Replay').click();
  await shows('The replay is identical');
  const id = await panel.getByRole('region', { name: 'Contents' }).locator('dd code').textContent();

  await runProgram('erase', 'people', '--subject', 'MATCH (p:Person {id: 7}) RETURN p', ...DATA);

  // The browser still has the opening, and sends it along.
  await expectErased('Replay');
  await expectErased('Compare with today');
  await shows('Verified');
  await assertAccessible(page);

  await explorer.run('SHOW RECEIPTS');
  await shows('The query text of 1 receipt is not available.');
  await page
    .getByRole('row')
    .filter({ hasText: id ?? '' })
    .getByText('admin', { exact: true })
    .waitFor();
  await explorer.run(`CALL graph.receipt('${id}')`);
  await shows('The opening of 1 receipt is not available.');
  await explorer.run("RETURN null AS query, 'SHOW RECEIPTS' AS text");
  await page.getByRole('columnheader', { name: 'text' }).waitFor();
  assert.equal(await page.getByText(/is not available/).count(), 0);

  // The receipt that the server still gives has no opening.
  const [kept] = await server.run<{ receipt: Int8Array; opening: null }>(
    'CALL graph.receipt($id)',
    { id },
    PEOPLE,
  );
  assert.equal(kept?.opening, null);
  const [chooser] = await Promise.all([
    page.waitForEvent('filechooser'),
    explorer.button('Load from files').click(),
  ]);
  const buffer = Buffer.from(Uint8Array.from(kept.receipt));
  await chooser.setFiles({ name: 'kept.cose', mimeType: 'application/cose', buffer });
  await shows(/^The query and the user are in the opening, which is not loaded\./);
  const statuses = await page.locator('.receipt-step-status').allTextContents();
  assert.deepEqual(statuses.slice(0, 3), ['Passed', 'Passed', 'Not checked']);
  await expectErased('Replay');
});
