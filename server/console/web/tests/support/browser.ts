// Chromium, and pages that record what the console must never do.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import axe from 'axe-core';
import {
  type Browser,
  type BrowserContext,
  chromium,
  type Locator,
  type Page,
} from 'playwright-core';
import type { Credentials } from './server';

export const WIDE = { width: 1280, height: 800 };
export const NARROW = { width: 390, height: 844 };

export interface PageOptions {
  viewport?: { width: number; height: number };
  colorScheme?: 'light' | 'dark';
}

export interface WatchedPage {
  page: Page;
  /** Violations of the Content-Security-Policy, uncaught errors, and requests to other origins. */
  problems: string[];
}

const WAIT_MILLISECONDS_MAX = 60_000;
const TAB_STOPS_MAX = 200;

export function launchBrowser(): Promise<Browser> {
  const folders = (process.env.PATH ?? '').split(delimiter);
  const candidates = ['chromium', 'chromium-browser'].flatMap((name) =>
    folders.map((folder) => join(folder, name)),
  );
  const executablePath = candidates.find((path) => existsSync(path));
  if (!executablePath)
    throw new Error('chromium is not on the PATH. On Debian, install the package chromium.');
  return chromium.launch({
    executablePath,
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    ],
  });
}

/** Opens an empty page with its own cookies and storage, for the console at `origin`. */
export async function watchedPage(
  browser: Browser,
  origin: string,
  options: PageOptions,
): Promise<WatchedPage> {
  const { viewport = WIDE, colorScheme = 'light' } = options;
  const context = await browser.newContext({
    baseURL: origin,
    viewport,
    colorScheme,
    locale: 'en-GB',
    timezoneId: 'UTC',
  });
  context.setDefaultTimeout(WAIT_MILLISECONDS_MAX);
  const problems: string[] = [];
  context.on('weberror', (event) =>
    problems.push(`Uncaught error: ${event.error().stack ?? event.error()}`),
  );
  context.on('request', (request) => {
    const url = new URL(request.url());
    if (url.protocol !== 'data:' && url.origin !== origin)
      problems.push(`Request to another origin: ${url}`);
  });
  await context.exposeFunction('reportViolation', (text: string) =>
    problems.push(`CSP violation: ${text}`),
  );
  await context.addInitScript(`document.addEventListener('securitypolicyviolation', (event) =>
    reportViolation([event.violatedDirective, event.blockedURI, event.sourceFile, event.lineNumber].join(' ')))`);
  if (process.env.CONSOLE_DIST) await serveFiles(context, process.env.CONSOLE_DIST);
  return { page: await context.newPage(), problems };
}

/** Replaces the embedded files by those in a folder. The server's headers are kept, so that its CSP applies. */
async function serveFiles(context: BrowserContext, folder: string): Promise<void> {
  const file = /^\/console\/(\w+\.\w+)?$/;
  await context.route(
    (url) => file.test(url.pathname),
    async (route) => {
      const name = file.exec(new URL(route.request().url()).pathname)?.[1] ?? 'index.html';
      const response = await route.fetch().catch(() => undefined);
      if (!response) return route.abort();
      const {
        'content-encoding': _encoding,
        'content-length': _length,
        etag: _etag,
        ...headers
      } = response.headers();
      await route.fulfill({
        status: response.status(),
        headers,
        body: await readFile(join(folder, name)),
      });
    },
  );
}

/** Fills in the login form that the page shows, and waits until the form has gone. */
export async function logIn(page: Page, { user, password }: Credentials): Promise<void> {
  const passwordField = page.locator('input[autocomplete="current-password"]');
  await page.locator('input[autocomplete="username"]').fill(user);
  await passwordField.fill(password);
  await passwordField.press('Enter');
  await passwordField.waitFor({ state: 'hidden' });
}

/** Presses Tab until an element has the focus. Fails if the keyboard cannot reach the element. */
export async function tabTo(target: Locator): Promise<void> {
  await target.waitFor({ state: 'attached' });
  for (let stops = 0; stops < TAB_STOPS_MAX; stops++) {
    if (await target.evaluate((element) => element.matches(':focus'))) return;
    await target.page().keyboard.press('Tab');
  }
  assert.fail(`The Tab key does not reach ${target}.`);
}

/** Fails if axe finds a serious or critical problem in what the page shows now. */
export async function assertAccessible(page: Page): Promise<void> {
  // A colour in the middle of a transition has another contrast than the one that stays.
  await page.waitForFunction(() =>
    document
      .getAnimations()
      .every(
        ({ playState, effect }) =>
          playState !== 'running' || effect?.getTiming().iterations === Infinity,
      ),
  );
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(axe.source);
  const { violations } = await page.evaluate<axe.AxeResults>(
    'axe.run({ resultTypes: ["violations"] })',
  );
  const findings = violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .flatMap(({ id, nodes }) =>
      nodes.map((node) => `${id} at ${node.target.join(' ')}: ${node.failureSummary}`),
    );
  assert.deepEqual(findings, []);
}
