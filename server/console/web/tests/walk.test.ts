// An investigation of the demo case, from the login to the explanation of a change.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import {
  assertAccessible,
  type Credentials,
  HIDDEN_ORGANISATION,
  NARROW,
  startHarness,
  tabTo,
} from './support/harness';
import { Explorer, eventually, idsOverBolt, link } from './walk/explorer';

const { server, open } = await startHarness();

const OWNER = "MATCH (p:Person {name: 'Viktor Marlow'})-[r]-(x) RETURN p, r, x";
const ACCOUNT = "MATCH (a:Account {id: 'A-1177'})-[r]-(x) RETURN a, r, x";
const TRADER = "MATCH (o:Organisation {name: 'Blue Heron Trading Ltd'})-[r]-(x) RETURN o, r, x";
const TENTH = "AS OF datetime('2026-01-10T00:00:00Z')";

const [accountId = ''] = await idsOverBolt(server, "MATCH (a:Account {id: 'A-1177'}) RETURN a");

/** The account with its neighbours, and those of its owner, which is what expanding the owner shows. */
async function expandedAccount(timeClause: string, as?: Credentials): Promise<string[]> {
  const parts = [ACCOUNT, TRADER].map((query) =>
    idsOverBolt(server, `${timeClause} ${query}`, { as }),
  );
  return [...new Set((await Promise.all(parts)).flat())].sort();
}

function without(ids: string[], others: string[]): string[] {
  return ids.filter((id) => !others.includes(id));
}

/** Drags the thumb to the stop that lies some days before the end of the slider. */
async function dragBack({ page, slider }: Explorer, days: number): Promise<void> {
  const track = await slider.locator('..').boundingBox();
  assert.ok(track);
  const stops = Number(await slider.getAttribute('aria-valuemax'));
  await slider.hover();
  await page.mouse.down();
  await page.mouse.move(track.x + track.width * (1 - days / stops), track.y + 20, { steps: 4 });
  await page.mouse.up();
}

async function walk(explorer: Explorer, as: Credentials): Promise<void> {
  const { page } = explorer;
  const [now, then] = [await expandedAccount('', as), await expandedAccount(TENTH, as)];
  assert.notDeepEqual(now, then);

  await explorer.run(ACCOUNT.replace('RETURN', 'RETRUN'));
  await page.getByRole('alert').filter({ hasText: 'RETRUN' }).waitFor();
  await explorer.run(ACCOUNT);
  await explorer.expectElements(await idsOverBolt(server, ACCOUNT, { as }));

  await explorer.node('Blue Heron Trading Ltd').click();
  await explorer.button('Expand').click();
  await explorer.expectElements(now);
  const placesNow = await explorer.drawn();

  await dragBack(explorer, 8);
  await explorer.expectMoment('10 Jan 2026');
  await explorer.expectElements(then);
  const placesThen = await explorer.drawn();
  assert.deepEqual(Object.keys(placesThen).sort(), then);
  for (const id of then.filter((each) => now.includes(each)))
    assert.deepEqual(placesThen[id], placesNow[id]);
  await explorer.node('A-1177').click();
  await explorer.inspector.getByText('open', { exact: true }).waitFor();

  await explorer.button('Compare').click();
  await explorer.expectElements([...now, ...then]);
  await explorer.expectElements(without(now, then), 'added');
  await explorer.expectElements(without(then, now), 'removed');
  await explorer.expectElements([accountId], 'changed');

  const freeze = explorer.commits.filter({ hasText: 'court-order-14' });
  assert.match(
    await freeze.innerText(),
    /dara\s+13 Jan 2026, 15:00.*Job\s+demo.*status\s+open → frozen/s,
  );
  const correction = explorer.commits.filter({ hasText: 'correction' });
  assert.match(
    await correction.innerText(),
    /Deleted\s+PAID\s+A-1177 → A-1195.*Created\s+PAID\s+A-1177 → A-1192/s,
  );
  await page.getByRole('img', { name: 'A-1177 comes from court-order-14.' }).waitFor();
}

test('an administrator fixes a query, expands, slides to 10 January, compares and explains', async (t) => {
  const explorer = new Explorer(await open(t, { as: server.admin }));
  await walk(explorer, server.admin);
  await explorer.node(HIDDEN_ORGANISATION).waitFor();
  await assertAccessible(explorer.page);

  await eventually(() => explorer.addressed('from'), '2026-01-10T00:00:00Z');
  const shared = new Explorer(
    await open(t, { as: server.admin, path: explorer.page.url(), colorScheme: 'dark' }),
  );
  await shared.expectElements(Object.keys(await explorer.drawn()));
  await shared.commits.filter({ hasText: 'court-order-14' }).waitFor();
  await assertAccessible(shared.page);
});

test('a restricted user takes the same walk and sees nothing that is hidden', async (t) => {
  const ana = await server.createRestrictedUser();
  const explorer = new Explorer(await open(t, { as: ana }));
  await walk(explorer, ana);
  assert.ok(!(await explorer.page.content()).includes(HIDDEN_ORGANISATION));

  await explorer.button('Compare').click();
  await explorer.run(OWNER);
  await explorer.node('Viktor Marlow').click();
  await explorer.commits
    .filter({ hasText: /Created\s*Viktor Marlow/ })
    .first()
    .waitFor();
  assert.doesNotMatch(await explorer.inspector.innerText(), /born/);
});

test('the walk can be taken with the keyboard alone', async (t) => {
  const explorer = new Explorer(await open(t));
  const { page } = explorer;
  const { keyboard } = page;
  async function selectNode(caption: string): Promise<void> {
    await tabTo(page.getByRole('searchbox', { name: 'Search' }));
    await keyboard.type(caption);
    await keyboard.press('Enter');
    await keyboard.press('Escape');
    await explorer.node(caption).and(page.locator('[aria-selected=true]')).waitFor();
  }

  await tabTo(page.getByLabel('User'));
  await assertAccessible(page);
  await keyboard.type(server.admin.user);
  await keyboard.press('Tab');
  await keyboard.type(`${server.admin.password}\n`);

  await tabTo(explorer.editor);
  await keyboard.insertText(`${ACCOUNT}, y`);
  await keyboard.press('Control+Enter');
  await page.getByRole('alert').filter({ hasText: '`y`' }).waitFor();
  for (const _ of ', y') await keyboard.press('Backspace');
  await keyboard.press('Control+Enter');
  await explorer.expectElements(await idsOverBolt(server, ACCOUNT));

  await selectNode('Blue Heron Trading Ltd');
  await tabTo(explorer.list);
  await keyboard.press('Enter');
  await explorer.expectElements(await expandedAccount(''));

  await tabTo(explorer.slider);
  for (let day = 17; day >= 10; day--) {
    await keyboard.press('ArrowLeft');
    await explorer.expectMoment(`${day} Jan 2026`);
    await explorer.expectElements(await expandedAccount(`AS OF date('2026-01-${day}')`));
  }

  await keyboard.press('Shift+Tab');
  await tabTo(explorer.button('Compare'));
  await keyboard.press('Enter');
  await explorer.expectElements([accountId], 'changed');
  await tabTo(explorer.list);
  await keyboard.press('Home');
  await explorer.inspector.getByRole('heading', { name: 'A-1177' }).waitFor();
  await tabTo(
    explorer.commits
      .filter({ hasText: 'court-order-14' })
      .getByRole('button', { name: '13 Jan 2026' }),
  );
  await keyboard.press('Enter');
  await eventually(
    async () => (await explorer.slider.getAttribute('aria-valuetext'))?.slice(0, 18),
    '13 Jan 2026, 15:00',
  );
  await explorer.commits.filter({ hasText: 'correction' }).waitFor({ state: 'detached' });
  await assertAccessible(page);
});

test('the slider steps to the changes of the selection, takes typed dates, zooms and plays', async (t) => {
  const path = link('harbor', { query: ACCOUNT, select: accountId });
  const explorer = new Explorer(await open(t, { as: server.admin, path }));
  const { page, inspector } = explorer;
  const [[total], history] = await Promise.all([
    server.run<{ n: bigint }>('CALL graph.commits() YIELD version RETURN count(*) AS n'),
    server.run<{ at: bigint }>('CALL graph.history($id) YIELD time RETURN time.epochMillis AS at', {
      id: accountId,
    }),
  ]);
  const [frozen, created] = history.map(({ at }) => Number(at));
  const addressedTime = (): number => Date.parse(explorer.addressed('at') ?? '');
  await page.getByText(`${total?.n.toLocaleString('en-US')} commits`, { exact: true }).waitFor();

  await explorer.button('Previous change of the selection').click();
  await eventually(addressedTime, frozen);
  await explorer.button('Previous change of the selection').click();
  await eventually(addressedTime, created);
  await explorer.button('Previous change of the selection').click();
  await page.getByText('The selection has no earlier change.').waitFor();
  await explorer.button('Next change of the selection').click();
  await inspector.getByText('frozen', { exact: true }).waitFor();

  await explorer.typeDate('Date', '2026-02-30');
  await page.getByRole('alert').filter({ hasText: 'Type a date such as' }).waitFor();
  await explorer.typeDate('Date', '1999-01-01');
  await page.getByText('The history begins here.').waitFor();
  await page.getByText('Nothing to draw').waitFor();

  await explorer.typeDate('Date', '2026-01-14');
  await explorer.expectElements(await idsOverBolt(server, `AS OF date('2026-01-14') ${ACCOUNT}`));
  await explorer.button('Show a shorter period').click();
  await page
    .getByText(`${total?.n.toLocaleString('en-US')} commits`, { exact: true })
    .waitFor({ state: 'detached' });
  await explorer.slider.press('ArrowRight');
  await explorer.expectMoment('14 Jan 2026, 06:00');
  await explorer.button('Show a longer period').click();

  await explorer.button('Play').click();
  await explorer.expectMoment('Now');
  await explorer.button('Play').waitFor();
  await explorer.expectElements(await idsOverBolt(server, ACCOUNT));
});

test('a slow answer for an earlier position of the slider is cancelled', async (t) => {
  const explorer = new Explorer(
    await open(t, { as: server.admin, path: link('harbor', { query: ACCOUNT }) }),
  );
  const { page } = explorer;
  const isSlow = (body: string | null): boolean => Boolean(body?.includes('2025-11-01T00:00:00Z'));
  await explorer.expectElements(await idsOverBolt(server, ACCOUNT));
  await explorer.slider.waitFor();
  await page.route('**/query/v2', (route) =>
    isSlow(route.request().postData()) ? undefined : route.fallback(),
  );

  const sent = page.waitForRequest((request) => isSlow(request.postData()));
  await explorer.typeDate('Date', '2025-11-01');
  const slow = await sent;
  await explorer.typeDate('Date', '2026-01-10');
  await explorer.expectElements(await idsOverBolt(server, `${TENTH} ${ACCOUNT}`));
  await eventually(() => slow.failure()?.errorText, 'net::ERR_ABORTED');
});

test('nodes are selected, pinned, found, hidden and styled, and the picture is saved', async (t) => {
  const query = "MATCH (a:Account {id: 'A-1177'})-[r:OWNS]-() RETURN r";
  const explorer = new Explorer(
    await open(t, { as: server.admin, path: link('harbor', { query }) }),
  );
  const { page } = explorer;
  const ends = await idsOverBolt(
    server,
    "MATCH (a:Account {id: 'A-1177'})-[r:OWNS]-(o) RETURN a, r, o",
  );
  await explorer.expectElements(ends);

  const { x, y } = await explorer.pointOf(accountId);
  await page.mouse.click(x, y);
  await explorer.inspector.getByRole('heading', { name: 'A-1177' }).waitFor();
  const before = (await explorer.drawn())[accountId];
  await page.mouse.down();
  await page.mouse.move(x + 40, y + 40, { steps: 4 });
  await page.mouse.up();
  await explorer.button('Pin').and(page.locator('[aria-pressed=true]')).waitFor();
  const dropped = (await explorer.drawn())[accountId];
  assert.notDeepEqual(dropped, before);
  await explorer.button('Arrange the nodes that are not pinned').click();
  assert.deepEqual((await explorer.drawn())[accountId], dropped);

  await page.getByRole('searchbox', { name: 'Search' }).fill('a-1192');
  await explorer.button('Search the whole graph').click();
  await explorer.button('Add A-1192').click();
  await page.getByRole('searchbox', { name: 'Search' }).clear();
  await explorer.button('Add the relationships between these nodes').click();
  const paid = await idsOverBolt(
    server,
    "MATCH (:Account {id: 'A-1177'})-[r]-(b:Account {id: 'A-1192'}) RETURN r, b",
  );
  await explorer.expectElements([...ends, ...paid]);
  await explorer.button('Hide').click();
  await explorer.expectElements(ends);
  await explorer.button('Undo').click();
  await explorer.expectElements([...ends, ...paid]);

  await explorer.button('Account 2').click();
  await page.getByRole('combobox', { name: 'Caption' }).selectOption('status');
  await explorer.node('frozen').waitFor();
  await assertAccessible(page);

  await explorer.button('Download').click();
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: /PNG/ }).click(),
  ]);
  assert.equal((await readFile(await download.path())).toString('latin1', 1, 4), 'PNG');

  await explorer.run(ACCOUNT);
  await explorer.expectElements(await idsOverBolt(server, ACCOUNT));
  assert.deepEqual((await explorer.drawn())[accountId], dropped);
  await eventually(() => explorer.addressed('query'), ACCOUNT);
  await page.goBack();
  await eventually(() => explorer.editor.innerText(), query);
  await explorer.node('frozen').waitFor();
});

test('a query with its own time clause is expanded at that time, on a narrow screen too', async (t) => {
  const path = link('harbor', { query: `${TENTH} ${ACCOUNT}`, at: '2025-11-01' });
  const explorer = new Explorer(await open(t, { as: server.admin, path, viewport: NARROW }));
  await explorer.page.getByText('This query sets its own time.').waitFor();
  await explorer.button('Show the list of elements').click();
  await explorer.node('A-1195').dblclick();
  const bakery = await idsOverBolt(
    server,
    `${TENTH} MATCH (a:Account {id: 'A-1195'})-[r]-(x) RETURN r, x ORDER BY id(r) LIMIT 25`,
  );
  await explorer.expectElements([...(await idsOverBolt(server, `${TENTH} ${ACCOUNT}`)), ...bakery]);
  assert.equal(await explorer.page.evaluate('document.documentElement.scrollWidth'), NARROW.width);
  await assertAccessible(explorer.page);
});
