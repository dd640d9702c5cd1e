// Legal holds in the picture, the inspector and the timeline, in the browser against a real server.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Locator, Page } from 'playwright-core';
import { bandsOf } from '../src/holds/bands';
import type { Hold } from '../src/holds/holds';
import { assertAccessible, NARROW, type OpenOptions, startHarness } from './support/harness';
import { Explorer, eventually, idsOverBolt, link } from './walk/explorer';

const { server, open } = await startHarness();
const SYSTEM = { graph: 'system' };
const AROUND = "MATCH (a:Account {id: 'A-1177'})-[r:PAID|OWNS]-(b) RETURN a, r, b";
const ACCOUNT = "MATCH (a:Account {id: 'A-1177'}) RETURN a";
const OWNED = "MATCH (a:Account {id: 'A-1177'})-[r:OWNS]-() RETURN a, r";
const MARKUP = '<img src=x onerror="alert(1)"><b>12</b>';
const AUTHORITY = '<i>Court</i> order 88';
const ALL_NODES = 'MATCH (n) RETURN n';

async function place(graph: string, name: string, options: object = {}): Promise<string> {
  const [row] = await server.run<{ id: string }>(
    'CALL hold.place($graph, $name, $authority, $options)',
    { graph, name, authority: AUTHORITY, options },
    SYSTEM,
  );
  return row?.id ?? assert.fail('No hold was placed.');
}

/** Creates a graph with two nodes, whose ids are also those of nodes in every other graph. */
async function createGraph(graph: string): Promise<void> {
  await server.run(`CREATE DATABASE ${graph}`, {}, SYSTEM);
  await server.run("CREATE (:Box {name: 'one'}), (:Box {name: 'two'})", {}, { graph });
}

const closedId = await place('harbor', MARKUP, {
  query: ACCOUNT,
  from: '2025-06-01T00:00:00Z',
  to: '2026-01-10T00:00:00Z',
});
const openId = await place('harbor', '13', { query: OWNED, from: '2026-01-01T00:00:00Z' });
const heldIds = await idsOverBolt(server, OWNED);
const [accountId = ''] = await idsOverBolt(server, ACCOUNT);

const banners = (page: Page): Locator => page.locator('.explore-editor .notice-hold');
const bands = (page: Page): Locator => page.getByRole('img', { name: /^Legal hold/ });

/** Opens the result of a query, and waits until all of its elements are listed. */
async function show(
  t: TestContext,
  graph: string,
  query: string,
  options: OpenOptions = {},
): Promise<Explorer> {
  const { as = server.admin } = options;
  const explorer = new Explorer(await open(t, { path: link(graph, { query }), ...options, as }));
  await explorer.expectElements(await idsOverBolt(server, query, { graph, as }));
  return explorer;
}

/** Waits until exactly these elements are marked, both on the canvas and in the list. */
async function expectHeld({ page }: Explorer, ids: string[]): Promise<void> {
  const read = `({
    drawn: document.querySelector('.graph-canvas')._cyreg.cy.elements()
      .filter((each) => each.isNode()
        ? each.style('background-image').includes('circle')
        : each.style('label').endsWith('(held)'))
      .map((each) => each.id()).sort(),
    listed: Array.from(document.querySelectorAll('[role=option]:has(.hold-sign)'), (row) => row.dataset.id).sort(),
  })`;
  await eventually(() => page.evaluate(read), { drawn: ids, listed: ids });
}

/** Collects the bodies of the requests for holds that the page sends from now on. */
function watchRequests(page: Page): string[] {
  const bodies: string[] = [];
  page.on('request', (request) => {
    const body = request.postData();
    if (body?.includes('hold.list')) bodies.push(body);
  });
  return bodies;
}

test('held elements are marked, and the inspector names their holds as text', async (t) => {
  const explorer = await show(t, 'harbor', AROUND);
  const { page, inspector, list } = explorer;
  await expectHeld(explorer, heldIds);
  await page.getByText(`${heldIds.length} held`, { exact: true }).waitFor();
  const named = list.getByRole('option', { name: /under a legal hold/ });
  assert.equal(await named.count(), heldIds.length);
  assert.equal(await banners(page).count(), 0);

  await explorer.node('A-1177').click();
  const lines = inspector.locator('.notice-hold li');
  await eventually(
    async () => (await lines.allTextContents()).map((line) => line.split(', from ')[0]),
    [
      `Hold ${openId}, case 13, authority ${AUTHORITY}`,
      `Hold ${closedId}, case ${MARKUP}, authority ${AUTHORITY}`,
    ],
  );
  assert.equal(await page.locator(':is(.notice-hold, .hold-bands) :is(img, b, i)').count(), 0);
  await assertAccessible(page);

  // A pin and the padlock are both drawn.
  await explorer.button('Pin').click();
  const images = `document.querySelector('.graph-canvas')._cyreg.cy
    .getElementById('${accountId}').style('background-image').match(/data:image/g).length`;
  await eventually(() => page.evaluate(images), 2);

  await list.locator('[role=option]:not(:has(.hold-sign))').first().click();
  await eventually(() => lines.count(), 0);
});

test('a band covers the held period on the scale of the slider', async (t) => {
  const explorer = await show(t, 'harbor', AROUND, { colorScheme: 'dark' });
  const { page } = explorer;
  const closed = page.getByRole('img', { name: `case ${MARKUP} on 1 element, from` });
  const openEnded = page.getByRole('img', {
    name: /case 13 on \d+ elements, from .*, open-ended$/,
  });
  assert.match((await closed.getAttribute('title')) ?? '', / to 10 Jan 2026$/);
  assert.equal(await closed.textContent(), `Case ${MARKUP}`);
  await assertAccessible(page);

  const box = async (part: Locator) => (await part.boundingBox()) ?? assert.fail('Not shown.');
  async function expectThumbAt(x: number): Promise<void> {
    await eventually(async () => {
      const thumb = await box(explorer.slider);
      return Math.abs(thumb.x + thumb.width / 2 - x) < 2;
    }, true);
  }
  const [first, second] = [await box(closed), await box(openEnded)];
  await expectThumbAt(second.x + second.width);
  const [hold] = await server.run<{ start: string }>(
    'CALL hold.list() YIELD id, from WHERE id = $closedId RETURN toString(from) AS start',
    { closedId },
  );
  await explorer.typeDate('Date', hold?.start ?? '');
  await expectThumbAt(first.x);
  await explorer.typeDate('Date', '2026-01-10');
  await expectThumbAt(first.x + first.width);
});

test('a hold on the whole graph is shown once, and only on its graph', async (t) => {
  await createGraph('whole');
  await createGraph('free');
  const id = await place('whole', MARKUP);
  const explorer = await show(t, 'whole', ALL_NODES);
  const { page } = explorer;
  await banners(page).getByText('The whole graph is under a legal hold.').waitFor();
  assert.ok((await banners(page).textContent())?.includes(`Hold ${id}, case ${MARKUP}, `));
  await page.getByRole('img', { name: /on the whole graph, from .*, open-ended$/ }).waitFor();
  await explorer.node('one').click();
  await explorer.inspector.getByRole('heading', { name: 'one' }).waitFor();
  await expectHeld(explorer, []);
  assert.equal(await page.locator('.notice-hold').count(), 1);
  await page.setViewportSize(NARROW);
  await assertAccessible(page);
  assert.ok(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'));

  await place('free', '14', { query: "MATCH (n {name: 'two'}) RETURN n" });
  await page.getByRole('combobox', { name: 'Current graph' }).selectOption('free');
  await page.getByRole('img', { name: /^Legal hold for case 14 / }).waitFor();
  assert.deepEqual([await banners(page).count(), await bands(page).count()], [0, 1]);
});

test('marks follow the placing and the release of a hold at the next run', async (t) => {
  const graph = 'changing';
  const query = "MATCH (n {name: 'one'}) RETURN n";
  await createGraph(graph);
  const explorer = await show(t, graph, ALL_NODES);
  const { page } = explorer;
  await expectHeld(explorer, []);
  const id = await place(graph, '15', { query });
  const ids = await idsOverBolt(server, query, { graph });
  await explorer.button('Run').click();
  await expectHeld(explorer, ids);

  // The slider asks for no holds, and a further run does not read the same ids again.
  const requests = watchRequests(page);
  await explorer.slider.press('Home');
  await explorer.button('Back to now').click();
  await explorer.expectElements(await idsOverBolt(server, ALL_NODES, { graph }));
  assert.equal(requests.length, 0);
  const [response] = await Promise.all([
    page.waitForResponse((each) => each.request().postData()?.includes('hold.list') ?? false),
    explorer.button('Run').click(),
  ]);
  assert.ok(response.request().postData()?.includes(id));
  await expectHeld(explorer, ids);

  await server.run('CREATE ROLE ombudsperson IF NOT EXISTS', {}, SYSTEM);
  const as = await server.createUser('olga', ['ombudsperson', 'reader']);
  const release = "CALL hold.release($id, 'case closed')";
  const [asked] = await server.run<{ approval: string }>(release, { id }, SYSTEM);
  await server.run('CALL approval.approve($approval)', { ...asked }, { ...SYSTEM, as });
  await server.run('CALL hold.release($id)', { id }, SYSTEM);
  await explorer.button('Run').click();
  await expectHeld(explorer, []);
  assert.equal(await bands(page).count(), 0);
});

test('an auditor sees the marks, and one under a policy is told why there are none', async (t) => {
  const auditor = await server.createUser('audrey', ['auditor']);
  await expectHeld(await show(t, 'harbor', AROUND, { as: auditor }), heldIds);

  const as = await server.createRestrictedUser('rita');
  await server.run('GRANT ROLE auditor TO rita', {}, SYSTEM);
  const explorer = await show(t, 'harbor', ACCOUNT, { as });
  await banners(explorer.page)
    .getByText(/^Some elements are under a legal hold/)
    .waitFor();
  assert.equal(await banners(explorer.page).count(), 1);
  await expectHeld(explorer, []);
});

/** Checks that a page that gets no holds shows nothing of them, and does not ask for them. */
async function expectNoTrace(page: Page): Promise<void> {
  const explorer = new Explorer(page);
  await explorer.slider.waitFor();
  const requests = watchRequests(page);
  await explorer.run(ACCOUNT);
  await explorer.expectElements([accountId]);
  await explorer.node('A-1177').click();
  await explorer.inspector.getByRole('heading', { name: 'A-1177' }).waitFor();
  await expectHeld(explorer, []);
  assert.equal(await page.locator('.notice-hold, .hold-band, .hold-sign, [role=alert]').count(), 0);
  assert.deepEqual(requests, []);
}

test('a user without the right to audit sees no marks and no error', async (t) => {
  const page = await open(t, { as: await server.createUser('rene', ['reader']) });
  await expectNoTrace(page);
});

test('a server without holds gives no marks and no error', async (t) => {
  const page = await open(t, { as: server.admin });
  // The server answers for a procedure that it lacks.
  await page.route('**/query/v2', (route) =>
    route.continue({ postData: route.request().postData()?.replace('hold.list', 'hold.listed') }),
  );
  await Promise.all([
    page.waitForResponse((each) => each.request().postData()?.includes('hold.list') ?? false),
    page.reload(),
  ]);
  await expectNoTrace(page);
});

test('a failure to read the holds is reported, and can be retried', async (t) => {
  const explorer = await show(t, 'harbor', AROUND);
  const { page } = explorer;
  await expectHeld(explorer, heldIds);
  const errors = [{ code: 'Neo.TransientError.General.DatabaseUnavailable', message: 'Busy.' }];
  await page.route('**/query/v2', (route) =>
    route.request().postData()?.includes('hold.list')
      ? route.fulfill({ status: 503, json: { errors } })
      : route.continue(),
  );
  await explorer.button('Run').click();
  const alert = page.getByRole('alert').filter({ hasText: 'The legal holds cannot be read.' });
  await alert.waitFor();
  await expectHeld(explorer, heldIds);
  await page.unroute('**/query/v2');
  await explorer.button('Try again').click();
  await alert.waitFor({ state: 'detached' });
});

test('bands are cut to the slider, and many holds share the last lane', () => {
  const hold = (id: string, from: number, to?: number): Hold => ({
    id,
    case: id,
    authority: '',
    from,
    to,
    elementCount: undefined,
    elementIds: undefined,
  });
  const holds = [
    hold('before', 0, 99),
    hold('after', 201),
    hold('a', 0),
    hold('b', 150, 900),
    hold('c', 120, 140),
    hold('d', 180, 180),
    hold('e', 110, 130),
  ];
  assert.deepEqual(
    bandsOf(holds, { start: 100, end: 200 }).map(({ holds, lane, start, end }) => [
      holds.map(({ id }) => id).join(),
      lane,
      start,
      end,
    ]),
    [
      ['a', 0, 0, 1],
      ['b', 1, 0.5, 1],
      ['e,c', 2, 0.1, 0.4],
      ['d', 2, 0.8, 0.8],
    ],
  );
});
