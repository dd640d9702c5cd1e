// The page of access rules, in the browser against a real server.

import assert from 'node:assert/strict';
import { afterEach, type TestContext, test } from 'node:test';
import type { Locator } from 'playwright-core';
import { lineOf } from '../src/access/access';
import {
  assertAccessible,
  logIn,
  NARROW,
  type OpenOptions,
  startHarness,
  TestServer,
} from './support/harness';
import { Explorer, eventually, link } from './walk/explorer';

const { server, open } = await startHarness({ demo: 'none', args: ['--usage-interval', '200ms'] });
const PAGE = link('films', { view: 'access' });
const MARKUP = '<img src=x onerror=alert(1)>';
const TITLES = `MATCH (m:Movie) RETURN m.name AS \`${MARKUP}\``;
const DENY = 'DENY TRAVERSE ON GRAPH films FOR (m:Movie) WHERE m.year > 3 TO critic';

const administer = (statement: string, parameters = {}): Promise<Record<string, unknown>[]> =>
  server.run(statement, parameters, { graph: 'system' });
const live = async (): Promise<string> =>
  String((await administer('CALL access.export()'))[0]?.file);

/** A file that is only about roles, in which the critics have these actions and privileges. */
function roles(actions: string[], privileges: string[] = []): string {
  return `manages = ["roles"]\n[roles.critic]\nprivileges = ${JSON.stringify(privileges)}\ngrants.films = ${JSON.stringify(actions)}\n`;
}

await administer('CREATE DATABASE films');
await server.run(
  "UNWIND range(1, 5) AS n CREATE (:Movie {name: 'm' + n, year: n})",
  {},
  { graph: 'films' },
);
await administer('CALL access.apply($file)', { file: roles(['read']) });
const ana = await server.createUser('ana', ['critic']);
const titles = (receipt = false): Promise<unknown[]> =>
  server.run(TITLES, {}, { graph: 'films', as: ana, receipt });
const START = await live();
afterEach(() => administer('CALL access.apply($file)', { file: START }));

class Access extends Explorer {
  readonly file = this.field('Access file');
  readonly changes = this.region('Changes');
  readonly impact = this.region('Impact');
  readonly alert = this.page.getByRole('alert');

  region(name: string): Locator {
    return this.page.getByRole('region', { name, exact: true });
  }

  async type(text: string): Promise<void> {
    await this.file.press('Control+a');
    await this.page.keyboard.insertText(text);
  }

  async preview(text: string): Promise<void> {
    await this.type(text);
    await this.button('Preview').click();
  }

  async expectColumns(region: Locator, columns: Record<string, string[]>): Promise<void> {
    for (const [title, cells] of Object.entries(columns))
      await eventually(() => region.locator(`[data-title="${title}"]`).allTextContents(), cells);
  }
}

async function openAccess(t: TestContext, options: OpenOptions = {}): Promise<Access> {
  return new Access(await open(t, { as: server.admin, path: PAGE, ...options }));
}

test('without receipts, the impact is said to be unknown', async (t) => {
  const access = await openAccess(t, { path: link('films') });
  await access.button('Access').click();
  await access.file.getByText('[roles.critic').first().waitFor();
  await eventually(() => access.addressed('view'), 'access');
  await access.button('Preview').click();
  await access.page.getByText('There is nothing to apply.').waitFor();
  assert.equal(await access.button('Apply').isDisabled(), true);
  await access.preview(roles([]));
  await access.impact.getByText('The impact is not known').waitFor();
});

test('the rows that the preview says are lost are lost after the confirmation', async (t) => {
  assert.equal((await titles(true)).length, 5);
  const access = await openAccess(t);
  await access.preview(roles(['read'], [DENY]));
  await access.expectColumns(access.changes, {
    Before: ['not set'],
    After: ['set'],
    Reverted: ['never'],
  });
  await access.expectColumns(access.impact, {
    User: ['ana'],
    'Rows lost': ['2'],
    'Rows gained': ['0'],
  });
  await access.impact.getByText('Receipts: 1; replayed: 1;').waitFor();
  await access.impact.getByText(/saw [\d.]+% of the traffic: 1 of \d+ statements/).waitFor();
  await access.tab('By label').click();
  await access.expectColumns(access.impact, { 'Label or type': ['Movie'] });
  await access.tab('By graph').click();
  await access.expectColumns(access.impact, { User: [], Graph: ['films'], 'Rows lost': ['2'] });
  await access.tab('By query').click();
  await access.expectColumns(access.impact, { Query: [TITLES] });
  assert.equal(await access.page.locator('.workspace-page img').count(), 0);

  await access.button('Apply').click();
  await access.region('Confirmation').getByText('0 rows gained and 2 lost').waitFor();
  await assertAccessible(access.page);
  await access.page.keyboard.press('Enter');
  await access.region('Confirmation').waitFor({ state: 'detached' });
  assert.equal(await live(), START);
  await access.button('Apply').click();
  await access.button('Apply now').click();
  await access.page.getByText(/Applied 1 change as version \d+/).waitFor();
  assert.equal((await titles()).length, 3);
  assert.equal(await access.button('Apply').isDisabled(), true);

  await administer('CALL access.apply($file)', { file: START });
  await access.button('Preview').click();
  await access.expectColumns(access.changes, { Reverted: ['1 time'] });
  assert.match(
    await access.changes.locator('[data-title="Last change"]').innerText(),
    /^admin\s\d{4}-.* UTC$/,
  );
});

test('only the text that was previewed is applied, and only to the rules of that time', async (t) => {
  await titles(true);
  const access = await openAccess(t);
  await access.preview(roles([]));
  await access.impact.getByText(/0 requests newly allowed and [1-9] newly refused/).waitFor();
  await access.button('Apply').click();
  await access.file.press('#');
  await access.page.getByText('The text has changed since the preview.').waitFor();
  assert.equal(await access.button('Apply').isDisabled(), true);
  assert.equal(await access.button('Apply now').count(), 0);
  await access.file.press('Backspace');

  await administer('CREATE ROLE latecomer');
  const changed = await live();
  await access.button('Apply').click();
  await access.button('Apply now').click();
  await access.alert.getByText('changed since the plan').waitFor();
  assert.equal(await live(), changed);
  assert.equal(await access.button('Apply').isDisabled(), true);
  await access.file.press('Control+Enter');
  await access.page.getByText('The live rules have changed since you loaded them.').waitFor();
  await access.changes.getByText('roles.latecomer').waitFor();
});

test('an error leads to its line, and an obstacle prevents applying', async (t) => {
  const access = await openAccess(t);
  await access.preview(`# One\n\n"${MARKUP}" = 1\n`);
  await access.alert.getByText(`line 3: ${MARKUP}`).waitFor();
  await access.button('Go to line 3').click();
  await access.page.keyboard.type('# ');
  await access.file.getByText(`# "${MARKUP}" = 1`).waitFor();
  assert.equal(await access.page.locator('.workspace-page img').count(), 0);

  await access.preview('manages = ["users"]\n');
  await access.alert.getByText('no user with a password would have the role `admin`').waitFor();
  await access.changes.getByText('users.admin.roles.admin').waitFor();
  assert.equal(await access.button('Apply').isDisabled(), true);
  assert.equal(await access.impact.count(), 0);
});

test('new users are named, and hostile values stay text, also on a phone', async (t) => {
  const access = await openAccess(t, { viewport: NARROW, colorScheme: 'dark' });
  const value = `${MARKUP}') RETURN 1 //${'x'.repeat(200)}`;
  await access.preview(`${START}\n[users.bo.attributes]\nteam = "${value}"\n`);
  await access.expectColumns(access.changes, {
    Rule: ['users.bo.attributes.team'],
    After: [value],
  });
  await access.page.getByText('bo. A new user is created without a password.').waitFor();
  assert.equal(await access.page.locator('.workspace-page img').count(), 0);
  assert.equal(await access.page.evaluate('document.documentElement.scrollWidth'), NARROW.width);
  await assertAccessible(access.page);
});

test('edits outlast another page, and end with a confirmation or a logout', async (t) => {
  const access = await openAccess(t);
  await access.type('# mine');
  await access.button('Explore').click();
  await access.button('Access').click();
  await access.file.getByText('# mine').waitFor();
  await access.button('Load the live rules').click();
  await access.button('Discard them').click();
  await access.file.getByText('[roles.critic').first().waitFor();
  await access.type('# mine');
  await access.button('Log out').click();
  await logIn(access.page, server.admin);
  await access.button('Access').click();
  await access.file.getByText('[roles.critic').first().waitFor();
});

test('other users, and a server without logins, are told why there is no editor', async (t) => {
  const access = await openAccess(t, { as: ana });
  await access.page.getByText('This page is for administrators').waitFor();
  const other = await TestServer.start({ demo: 'none', logins: false });
  t.after(() => other.close());
  const page = await open(t, { server: other, path: '/console/#view=access' });
  await page.getByText('This server has no logins').waitFor();
});

test('a line is found only if the message begins with one that the file has', () => {
  assert.deepEqual(lineOf('line 2: wrong', 'a\nbc\n'), { number: 2, from: 2, to: 4 });
  for (const message of ['line 0: wrong', 'line 9: wrong', 'no line 1: here'])
    assert.equal(lineOf(message, 'a\nbc\n'), undefined);
});
