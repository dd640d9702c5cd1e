// The page of materialised views, in the browser against a real server.

import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import type { Locator } from 'playwright-core';
import { definitionOf } from '../src/views/views';
import { assertAccessible, NARROW, startHarness, TestServer, tabTo } from './support/harness';
import { Explorer, eventually, link } from './walk/explorer';

const { server, open } = await startHarness({ demo: 'none' });
const FILMS = { graph: 'films' };
const SYSTEM = { graph: 'system' };
const PAGE = link('films', { view: 'views' });
const PATTERN = 'MATCH (a:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(b)';
const ALIKE = `${PATTERN} RETURN a, b, count(*) AS tags`;
const MARKUP = '<img src=x onerror=alert(1)>';
const NO_VIEWS = 'This graph has no views that you can see.';

async function addFilms(to: TestServer): Promise<void> {
  await to.run('CREATE DATABASE films', {}, SYSTEM);
  await to.run(
    "CREATE (t:Tag) WITH t UNWIND range(1, 4) AS n CREATE (:Movie {name: 'm' + n})-[:HAS_TAG]->(t)",
    {},
    FILMS,
  );
}

const run = (statement: string, parameters = {}): Promise<Record<string, unknown>[]> =>
  server.run(statement, parameters, FILMS);
const names = async (): Promise<unknown[]> => (await run('SHOW VIEWS')).map(({ name }) => name);

await addFilms(server);
afterEach(async () => {
  for (const name of await names()) await run('CALL view.drop($name)', { name });
});

class Views extends Explorer {
  readonly views = this.region('Materialised views');
  readonly form = this.region('New view');
  readonly suggestions = this.region('Suggestions');

  region(name: string): Locator {
    return this.page.getByRole('region', { name, exact: true });
  }

  async create(name: string, query: string): Promise<void> {
    await this.field('Name').fill(name);
    await this.field('Query of the view').fill(query);
    await this.button('Create').click();
  }

  async expectColumns(columns: Record<string, string[]>): Promise<void> {
    for (const [title, cells] of Object.entries(columns))
      await eventually(
        () => this.views.locator(`[data-title="${title}"]`).allTextContents(),
        cells,
      );
  }
}

test('a view is created, counts its hits, and is dropped only after a confirmation', async (t) => {
  const page = await open(t, { as: server.admin, path: link('films') });
  const views = new Views(page);
  await views.button('Views').click();
  await views.views.getByText(NO_VIEWS).waitFor();
  await views.suggestions.getByText('No new view would have served').waitFor();
  await eventually(() => views.addressed('view'), 'views');

  await views.create('alike', ALIKE);
  await views.form.getByText('The view alike was created.').waitFor();
  await views.expectColumns({ Name: ['alike'], Hits: ['0'], 'Time saved': ['0 ms'] });
  await run(ALIKE);
  await views.button('Refresh').click();
  const [listed] = await run('SHOW VIEWS');
  await views.expectColumns({
    Hits: ['1'],
    State: ['ready'],
    Upkeep: ['incremental'],
    Version: [String(listed?.version)],
    Rows: ['12'],
    Query: [ALIKE],
  });
  assert.match(await views.views.locator('[data-title=Size]').innerText(), /^[\d.]+ (B|KiB)$/);

  await tabTo(views.button('Drop alike'));
  await page.keyboard.press('Enter');
  await views.region('Drop a view').getByText('Drop the view alike?').waitFor();
  await assertAccessible(page);
  await page.keyboard.press('Enter');
  await views.region('Drop a view').waitFor({ state: 'detached' });
  assert.deepEqual(await names(), ['alike']);
  await views.button('Drop alike').click();
  await views.button('Drop it').click();
  await views.views.getByText(NO_VIEWS).waitFor();
  assert.deepEqual(await names(), []);
});

test('a refusal keeps the form, and a view is replaced only on request', async (t) => {
  const other = 'MATCH (m:Movie) RETURN max(m.name)';
  await run(`CREATE MATERIALIZED VIEW alike AS ${ALIKE}`);
  const views = new Views(await open(t, { as: server.admin, path: PAGE }));
  await views.create('writer', 'CREATE (n) RETURN n');
  await views.form.getByRole('alert').getByText('cannot be materialised').waitFor();
  await views.create('alike', other);
  await views.form.getByRole('alert').getByText('already').waitFor();
  await views.form.getByRole('checkbox').check();
  await views.button('Create').click();
  await views.expectColumns({ Query: [other], Upkeep: ['recomputed'] });
  assert.equal(await views.form.getByRole('checkbox').isChecked(), false);
});

test('a view that is set aside shows the reason', async (t) => {
  await run('CREATE (:Share {parts: 1})');
  await run('CREATE MATERIALIZED VIEW shares AS MATCH (s:Share) RETURN sum(6 / s.parts)');
  await run('MATCH (s:Share) SET s.parts = 0');
  const page = await open(t, { as: server.admin, path: PAGE, colorScheme: 'dark' });
  const views = new Views(page);
  await views.expectColumns({ State: ['set aside'] });
  const [listed] = await run('SHOW VIEWS');
  await views.views.getByText(`Set aside: ${listed?.reason}`).waitFor();
  await assertAccessible(page);
});

test('names and queries stay parameters and text', async (t) => {
  const page = await open(t, { as: server.admin, path: PAGE, viewport: NARROW });
  const sent = new Set<string>();
  page.on('request', (request) => {
    if (request.url().endsWith('/query/v2')) sent.add(request.postDataJSON().statement);
  });
  const views = new Views(page);
  const name = `${MARKUP}\`') MATCH (n) DETACH DELETE n //`;
  const query = `RETURN '${MARKUP}${'x'.repeat(300)}' AS text`;
  await views.create(name, query);
  await views.expectColumns({ Name: [name], Query: [query] });
  await views.button(`Drop ${name}`).click();
  await views.button('Drop it').waitFor();
  assert.equal(await page.getByRole('main').locator('img').count(), 0);
  assert.ok(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'));
  await views.button('Drop it').click();
  await views.views.getByText(NO_VIEWS).waitFor();
  assert.deepEqual(
    [...sent].filter((statement) => statement.includes('img')),
    [],
  );
});

test('a suggestion fills the form, and the view then serves the slow query', async (t) => {
  const slow = await TestServer.start({ demo: 'none', args: ['--admission-slow-query', '0s'] });
  t.after(() => slow.close());
  await addFilms(slow);
  const query = `${PATTERN} WHERE a.name = 'm1' RETURN b.name, count(*)`;
  await slow.run(query, {}, FILMS);
  const views = new Views(await open(t, { server: slow, as: slow.admin, path: PAGE }));
  await views.button('Use has_tag').click();
  await eventually(() => views.field('Name').inputValue(), 'has_tag');
  await views.field('Name').press('Enter');
  await views.button('Use has_tag').waitFor({ state: 'detached' });
  await slow.run(query, {}, FILMS);
  await views.button('Refresh').click();
  await views.expectColumns({ Name: ['has_tag'], Hits: ['1'] });
});

test('the name of a suggestion loses its backticks', () => {
  assert.deepEqual(definitionOf('CREATE MATERIALIZED VIEW `a`` AS b` AS RETURN 1 AS c'), {
    name: 'a` AS b',
    query: 'RETURN 1 AS c',
  });
});

test('a reader sees the views, and is told which right a change needs', async (t) => {
  await run(`CREATE MATERIALIZED VIEW alike AS ${ALIKE}`);
  const as = await server.createUser('rita', ['reader']);
  const views = new Views(await open(t, { as, path: PAGE }));
  await views.create('own', 'RETURN 1');
  await views.form.getByText('you need the action schema').waitFor();
  await views.button('Drop alike').click();
  await views.button('Drop it').click();
  await views.region('Drop a view').getByText('you need the action schema').waitFor();
  assert.deepEqual(await names(), ['alike']);
});

test('a user who cannot read the graph is told so', async (t) => {
  const as = await server.createUser('nina', []);
  const views = new Views(await open(t, { as, path: PAGE }));
  await views.views.getByText('you need the action read').waitFor();
  await views.suggestions.getByText('you need the action read').waitFor();
});

test('a list that fails says why, and the graph system has no views', async (t) => {
  const page = await open(t, { as: server.admin, path: PAGE });
  const views = new Views(page);
  await views.views.getByText(NO_VIEWS).waitFor();
  await page.route('**/query/v2', (route) => route.abort());
  await views.button('Refresh').click();
  await views.views.getByRole('alert').waitFor();
  await page.unroute('**/query/v2');
  await views.button('Refresh').click();
  await views.views.getByText(NO_VIEWS).waitFor();
  await page.goto(link('system', { view: 'views' }));
  await page.getByText('The graph system cannot have views').waitFor();
});
