// Takes screenshots of the console with the demo case. RETROGRAPH names the program.
//
//   npm run pictures                        replaces the pictures of the README and the guide
//   npm run pictures -- FOLDER [VIEW…]      writes every view, light and dark, wide and narrow

import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import {
  launchBrowser,
  logIn,
  NARROW,
  type PageOptions,
  WIDE,
  watchedPage,
} from './support/browser';
import { runProgram } from './support/program';
import { TestServer } from './support/server';

interface View {
  /** The state in the URL's fragment. Without it, nobody logs in. */
  state?: Record<string, string>;
  /** The properties of the node that is selected, in Cypher. */
  select?: string;
  /** Steps that lead from that state to the view. */
  prepare?: (page: Page, server: TestServer) => Promise<unknown>;
}

const DOCUMENTED = ['time', 'receipt'];
const DOCUMENTS_FOLDER = '../../../docs/images';
const SETTLING_TRIES_MAX = 100;

const OWNERS = `MATCH p = (:Person {name: 'Viktor Marlow'})-[:OWNS|DIRECTS|MENTIONS*1..3]-(x)
WHERE x:Account OR x:Organisation OR x:Document RETURN p LIMIT 30`;
const CASE = `MATCH p = (:Account {id: 'A-1177'})-[:PAID|OWNS]-()
  (()<-[:OWNS]-()){0,2} RETURN p`;
const PAYMENTS = `MATCH (:Account {id: 'A-1177'})-[p:PAID]->(b)
RETURN b.id AS payee, p.reference, p.amount, p.at
ORDER BY p.at`;
const JANUARY_10 = '2026-01-10T12:00:00Z';

const click = (page: Page, role: 'button' | 'tab', name: string): Promise<void> =>
  page.getByRole(role, { name, exact: true }).click();

async function verifyReceipt(page: Page, server: TestServer): Promise<void> {
  const key = await readFile(join(server.data, 'signing.pub'), 'utf8');
  await click(page, 'tab', 'Receipt');
  await page.getByRole('textbox', { name: 'Public key' }).fill(key);
  await click(page, 'button', 'Use this key');
  await click(page, 'button', 'Get a receipt');
  await page.getByText('Verified', { exact: true }).waitFor();
}

const VIEWS: Record<string, View> = {
  login: {},
  start: { state: {} },
  error: {
    state: { query: 'MATCH (a:Account) RETRUN a' },
    prepare: (page) => page.getByRole('alert').waitFor(),
  },
  graph: { state: { query: OWNERS }, select: "{name: 'Viktor Marlow'}" },
  table: { state: { query: PAYMENTS } },
  plan: { state: { query: `PROFILE ${PAYMENTS}` } },
  time: { state: { query: CASE, from: JANUARY_10 }, select: "{id: 'A-1177'}" },
  receipt: { state: { query: PAYMENTS, at: JANUARY_10 }, prepare: verifyReceipt },
  replay: {
    state: { query: PAYMENTS, at: JANUARY_10 },
    async prepare(page, server) {
      await verifyReceipt(page, server);
      await click(page, 'button', 'Compare with today');
      await page.getByRole('list', { name: 'Today’s difference' }).waitFor();
    },
  },
  key: { state: { query: PAYMENTS }, prepare: (page) => click(page, 'tab', 'Receipt') },
  overview: { state: { view: 'overview' } },
};

/** Gives the overview a job, a backup and policies to show. */
async function furnish(server: TestServer): Promise<void> {
  const data = ['--data', server.data];
  await server.createRestrictedUser();
  await runProgram('job', 'verify', 'harbor', 'weekly', ...data);
  await runProgram('backup', 'key', join(server.data, 'backup.key'));
  await runProgram('backup', 'create', pathToFileURL(join(server.folder, 'backups')).href, ...data);
}

/** Takes a screenshot once nothing is loading or moving any more. */
async function settledScreenshot(page: Page): Promise<Buffer> {
  let previous: Buffer | undefined;
  for (let tries = 0; tries < SETTLING_TRIES_MAX; tries++) {
    await page.waitForFunction(() => !document.querySelector('[aria-busy="true"], .spinner'));
    const picture = await page.screenshot({ fullPage: true });
    if (previous?.equals(picture)) return picture;
    previous = picture;
    await page.waitForTimeout(400);
  }
  throw new Error('The page does not come to rest.');
}

async function capture(
  browser: Browser,
  server: TestServer,
  name: string,
  options: PageOptions,
): Promise<Buffer> {
  const view = VIEWS[name];
  assert.ok(view, `There is no view "${name}". The views are ${Object.keys(VIEWS).join(', ')}.`);
  const { page, problems } = await watchedPage(browser, server.origin, options);
  const [selection] = view.select
    ? await server.run<{ select: string }>(`MATCH (n ${view.select}) RETURN elementId(n) AS select`)
    : [];
  await page.goto(`/console/?graph=harbor#${new URLSearchParams({ ...view.state, ...selection })}`);
  if (view.state) await logIn(page, server.admin);
  await view.prepare?.(page, server);
  await page.mouse.move(0, 0);
  const picture = await settledScreenshot(page);
  await page.context().close();
  assert.deepEqual(problems, []);
  return picture;
}

/** The pictures to take, each with its file name, its view and its options. */
function pictures(views: string[]): [string, string, PageOptions][] {
  return views.flatMap((view) =>
    (['light', 'dark'] as const).flatMap((colorScheme) =>
      Object.entries({ wide: WIDE, narrow: NARROW }).map(
        ([width, viewport]): [string, string, PageOptions] => [
          `${view}-${colorScheme}-${width}.png`,
          view,
          { colorScheme, viewport },
        ],
      ),
    ),
  );
}

const [chosenFolder, ...chosenViews] = process.argv.slice(2);
// npm changes to the folder of the package, and keeps the caller's folder in INIT_CWD.
const folder = chosenFolder ? resolve(process.env.INIT_CWD ?? '', chosenFolder) : DOCUMENTS_FOLDER;
const wanted = chosenFolder
  ? pictures(chosenViews.length > 0 ? chosenViews : Object.keys(VIEWS))
  : DOCUMENTED.map((view): [string, string, PageOptions] => [`console-${view}.png`, view, {}]);

await mkdir(folder, { recursive: true });
const server = await TestServer.start({ demo: 'small' });
try {
  if (wanted.some(([, view]) => view === 'overview')) await furnish(server);
  const browser = await launchBrowser();
  try {
    for (const [file, view, options] of wanted) {
      await writeFile(join(folder, file), await capture(browser, server, view, options));
      console.log(join(folder, file));
    }
  } finally {
    await browser.close();
  }
} finally {
  await server.close();
}
