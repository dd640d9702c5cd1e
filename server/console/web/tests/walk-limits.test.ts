// Hostile text, large results, statements that write, valid time, and logins that end.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertAccessible, logIn, runProgram, startHarness } from './support/harness';
import { Explorer, eventually, idsOverBolt, link } from './walk/explorer';

const { server, open } = await startHarness({ demo: 'none' });
const { admin } = server;

async function createGraph(graph: string, ...statements: string[]): Promise<void> {
  await server.run(`CREATE DATABASE ${graph}`, {}, { graph: 'system' });
  for (const statement of statements) await server.run(statement, {}, { graph });
}

await createGraph('plain', "CREATE (:Note {name: 'first'})");

test('names, labels, values and sources are shown as text', async (t) => {
  const html = '<img src=x onerror=alert(1)>';
  const name = `"], node { } \`) DETACH DELETE n // ${html}`;
  const quoted = `\`${name.replaceAll('`', '``')}\``;
  await createGraph('hostile');
  await server.run(
    `CREATE (:${quoted} {name: $html, ${quoted}: $name, __proto__: 1})-[:${quoted}]->(:constructor {name: 'other'})
     PROVENANCE {source: $html, activity: $name}`,
    { html, name },
    { graph: 'hostile' },
  );
  const path = link('hostile', {
    query: 'MATCH (n)-->() RETURN n',
    steps: `${name} expand.${name}`,
    select: name,
    at: name,
  });
  const explorer = new Explorer(await open(t, { as: admin, path }));
  const { page, inspector } = explorer;

  await explorer.node(html).dblclick();
  const all = await idsOverBolt(server, 'MATCH (a)-[r]->(b) RETURN a, r, b', { graph: 'hostile' });
  await explorer.expectElements(all);
  assert.deepEqual(await inspector.getByRole('term').allInnerTexts(), [name, '__proto__', 'name']);
  assert.deepEqual(await inspector.getByRole('definition').allInnerTexts(), [name, '1', html]);
  await explorer.button(`${name} 1`).click();
  await page.getByRole('combobox', { name: 'Caption' }).selectOption(name);
  await inspector.getByRole('heading', { name }).waitFor();
  await explorer.tab('Changes').click();
  await page.getByRole('img', { name: `comes from ${html}` }).waitFor();
  await page.getByRole('searchbox', { name: 'Search' }).fill(name);
  await explorer.button('Search the whole graph').click();
  await page.getByText('No other node matches.').waitFor();

  assert.equal(await page.locator('main img').count(), 0);
  assert.deepEqual(
    await idsOverBolt(server, 'MATCH (a)-[r]->(b) RETURN a, r, b', { graph: 'hostile' }),
    all,
  );
});

test('a hub is expanded in parts, and a large result says what was left out', async (t) => {
  await createGraph(
    'large',
    "CREATE (h:Hub {name: 'hub'}) WITH h UNWIND range(1, 1100) AS i CREATE (h)-[:HAS]->(:Leaf {id: i})",
  );
  const explorer = new Explorer(
    await open(t, { as: admin, path: link('large', { query: 'MATCH (h:Hub) RETURN h' }) }),
  );
  const { page } = explorer;

  await explorer.node('hub').dblclick();
  await page.getByText('The expansion left out 1,075 relationships.').waitFor();
  await explorer.button('Show more').click();
  await page.getByText('The expansion left out 1,050 relationships.').waitFor();
  await page.getByText('51 nodes, 50 relationships').waitFor();
  await explorer.button('Undo').click();
  await page.getByText('26 nodes, 25 relationships').waitFor();

  await explorer.run('MATCH path = (:Hub)-->() RETURN path');
  await page.getByText('The picture leaves out 101 nodes and 101 relationships.').waitFor();
  assert.equal(Object.keys(await explorer.drawn()).length, 1000 + 999);
  await page.locator('.notice button', { hasText: 'Show the table' }).click();
  await page.getByRole('columnheader', { name: 'path' }).waitFor();
});

test('a statement that writes is run neither by a link nor by the slider', async (t) => {
  await createGraph('counter', "CREATE (:Counter {name: 'visits', n: 10})");
  const query = 'MATCH (c:Counter) SET c.n = c.n + 1 RETURN c';
  const count = async (): Promise<unknown> =>
    (await server.run('MATCH (c) RETURN c.n AS n', {}, { graph: 'counter' }))[0]?.n;
  const explorer = new Explorer(await open(t, { as: admin, path: link('counter', { query }) }));
  const { page, inspector } = explorer;
  await page.getByText('The statement in this link was not run.').waitFor();
  assert.equal(await count(), 10n);

  await explorer.button('Run').click();
  await explorer.node('visits').click();
  await inspector.getByText('11', { exact: true }).waitFor();
  await page.getByText('2 commits', { exact: true }).waitFor();
  await eventually(() => explorer.addressed('query'), null);

  const statements: string[] = [];
  page.on('request', (request) => statements.push(request.postDataJSON()?.statement));
  await explorer.slider.press('Home');
  await inspector.getByText('10', { exact: true }).waitFor();
  await page.getByText('so it is not run again').waitFor();
  await explorer.slider.press('End');
  await inspector.getByText('11', { exact: true }).waitFor();
  assert.ok(statements.length > 0 && !statements.includes(query));
  assert.equal(await count(), 11n);
});

test('a graph with valid time has a second slider, and sources are followed through the graph', async (t) => {
  await createGraph(
    'leases',
    "CREATE (:Contract {name: 'shop', fee: 100}) VALID FROM date('2022-01-01')",
    "CREATE (:Contract {name: 'stall', fee: 5}) VALID FROM date('2023-01-01') TO date('2024-01-01')",
    "CREATE (:Document {title: 'Scan'}) PROVENANCE {source: 'archive'}",
    "MATCH (d:Document) CREATE (:Document {title: 'Translation'}) PROVENANCE {source: elementId(d)}",
    `MATCH (d:Document {title: 'Translation'}), (c:Contract {name: 'shop'})
     SET c.fee = 120 VALID FROM date('2025-01-01') PROVENANCE {source: elementId(d)}`,
  );
  const query = 'MATCH (c:Contract) RETURN c';
  const validOn = (day: string): Promise<string[]> =>
    idsOverBolt(server, `FOR VALID_TIME AS OF date('${day}') ${query}`, { graph: 'leases' });
  const explorer = new Explorer(await open(t, { as: admin, path: link('leases', { query }) }));
  const { page, inspector } = explorer;
  const slider = page.getByRole('slider', { name: 'Valid time' });
  await explorer.node('shop').click();
  await inspector.getByText('120', { exact: true }).waitFor();

  await explorer.typeDate('Valid date', '2023-06-01');
  assert.equal((await validOn('2023-06-01')).length, 2);
  await explorer.expectElements(await validOn('2023-06-01'));
  await inspector.getByText('100', { exact: true }).waitFor();
  await eventually(() => explorer.addressed('valid'), '2023-06-01T00:00:00Z');

  // At the first commit, the stall was not yet on record.
  await explorer.slider.press('Home');
  await explorer.expectElements(await validOn('2022-06-01'));
  await explorer.slider.press('End');
  await slider.press('Home');
  await explorer.expectElements([]);
  await slider.press('ArrowRight');
  await explorer.expectElements(await validOn('2022-01-01'));

  await explorer.tab('Changes').click();
  const chain =
    'shop comes from Translation. Translation comes from Scan. Scan comes from archive.';
  await page.getByRole('img', { name: chain }).waitFor();
  assert.match(await explorer.commits.first().innerText(), /Valid from 1 Jan 2025\s+\{fee: 120/);
  await assertAccessible(page);

  await page.getByRole('combobox', { name: 'Current graph' }).selectOption('plain');
  await page.getByText('1 commit', { exact: true }).waitFor();
  assert.equal(await slider.count(), 0);
});

test('a diagram of the schema is not taken for the stored elements with the same ids', async (t) => {
  const path = link('plain', { query: 'CALL db.schema.visualization()' });
  const explorer = new Explorer(await open(t, { as: admin, path }));
  await explorer.list.getByRole('option').click();
  await explorer.tab('Changes').click();
  await explorer.page.getByText('No commit in this period').waitFor();
});

test('the address that the command prints logs in without a password', async (t) => {
  const printed = await runProgram('console', 'plain', '--data', server.data, '--no-browser');
  const explorer = new Explorer(await open(t, { path: /http:\S+/.exec(printed)?.[0] }));
  await explorer.page.getByRole('banner').getByText('admin').waitFor();
  assert.equal(explorer.addressed('code'), null);
});

test('a user who may not read the past is told so, and can still expand', async (t) => {
  await server.run('CREATE ROLE present', {}, { graph: 'system' });
  await server.run('GRANT MATCH {*} ON GRAPH plain TO present', {}, { graph: 'system' });
  const as = await server.createUser('ben', ['present']);
  const explorer = new Explorer(
    await open(t, { as, path: link('plain', { query: 'MATCH (n) RETURN n' }) }),
  );
  await explorer.page.getByText('You do not have the privilege to read the past').waitFor();
  await explorer.node('first').dblclick();
  await explorer.button('Expand').and(explorer.page.locator('[aria-disabled=true]')).waitFor();
});

test('a wrong password is refused, and a first password must be changed', async (t) => {
  const chloe = await server.createUser('chloe', ['reader'], { mustChangePassword: true });
  const page = await open(t, { path: link('plain') });
  await page.getByLabel('User').fill(chloe.user);
  await page.getByLabel('Password').fill('not the password');
  await page.keyboard.press('Enter');
  await page.getByRole('alert').waitFor();

  await logIn(page, chloe);
  await page.getByLabel('Current password').fill(chloe.password);
  await page.getByLabel('New password', { exact: true }).fill('battery staple');
  await page.getByLabel('Repeat the new password').fill('battery stable');
  await page.keyboard.press('Enter');
  await page.getByText('The two new passwords differ.').waitFor();
  await assertAccessible(page);
  await page.getByLabel('Repeat the new password').fill('battery staple');
  await page.keyboard.press('Enter');
  await page.getByRole('banner').getByText('chloe').waitFor();
});

test('a used code is removed from the URL, an API key logs in, and a logout forgets the query', async (t) => {
  const [created] = await server.run<{ key: string }>(
    "CALL apiKey.create('admin', 'console')",
    {},
    { graph: 'system' },
  );
  const explorer = new Explorer(
    await open(t, { path: link('plain', { code: 'used', query: 'MATCH (n) RETURN n' }) }),
  );
  const { page } = explorer;
  await page.getByText('The code in this link has expired or was used already.').waitFor();
  assert.equal(explorer.addressed('code'), null);

  await explorer.tab('API key').click();
  await page.getByLabel('Key or bearer token').fill(created?.key ?? '');
  await explorer.button('Log in').click();
  await explorer.node('first').waitFor();

  await explorer.button('Use the dark theme').click();
  await explorer.button('Log out').click();
  await explorer.button('Log in').waitFor();
  await page.reload();
  await logIn(page, admin);
  await explorer.button('Use the light theme').waitFor();
  assert.doesNotMatch(await explorer.editor.innerText(), /MATCH/);
});

test('an expired login, a reload and a lost server keep the typed query', async (t) => {
  const explorer = new Explorer(await open(t, { as: admin, path: link('plain') }));
  const { page } = explorer;
  const query = 'MATCH (n:Note) RETURN n';
  await explorer.editor.fill(query);
  await page.context().clearCookies();
  // The editor checks the text with the server, so it may find the expiry before the run does.
  await page.keyboard.press('Control+Enter');
  await page.getByText('Your login has expired.').waitFor();
  await logIn(page, admin);
  assert.equal(await explorer.editor.innerText(), query);
  await page.reload();
  assert.equal(await explorer.editor.innerText(), query);

  await explorer.button('Run').click();
  await explorer.node('first').waitFor();
  await explorer.slider.waitFor();
  await server.kill();
  await explorer.slider.press('Home');
  await page.getByRole('alert').filter({ hasText: 'This view cannot be shown.' }).waitFor();
  assert.equal(await explorer.editor.innerText(), query);

  await server.restart();
  await page
    .getByRole('region', { name: 'Result' })
    .getByRole('button', { name: 'Try again' })
    .click();
  await logIn(page, admin);
  await explorer.node('first').waitFor();
  assert.equal(await explorer.editor.innerText(), query);
});
