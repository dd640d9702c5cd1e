// What a file of browser tests needs: a server, a browser, and pages that fail their test if the console misbehaves.
//
// RETROGRAPH names the program. If CONSOLE_DIST names a folder, its files replace those that the program embeds.

import assert from 'node:assert/strict';
import { after, type TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { launchBrowser, logIn, type PageOptions, watchedPage } from './browser';
import { type Credentials, type ServerOptions, TestServer } from './server';

export { assertAccessible, logIn, NARROW, tabTo, WIDE } from './browser';
export { runProgram } from './program';
export { type Credentials, HIDDEN_ORGANISATION, TestServer } from './server';

export interface OpenOptions extends PageOptions {
  /** The default is `/console/?graph=harbor`. */
  path?: string;
  /** Who logs in. Without this, the page stays at the login form. */
  as?: Credentials;
  /** Another server than that of the harness. */
  server?: TestServer;
}

export interface Harness {
  server: TestServer;
  /** Opens the console in a new browser profile, which is closed when the test ends. */
  open(test: TestContext, options?: OpenOptions): Promise<Page>;
}

/** Starts a server and a browser for the tests of one file. Call it at the top level of that file. */
export async function startHarness(options: ServerOptions = {}): Promise<Harness> {
  const ownServer = await TestServer.start(options);
  const browser = await launchBrowser().catch(async (error: unknown) => {
    await ownServer.close();
    throw error;
  });
  after(() => Promise.all([browser.close(), ownServer.close()]));
  return {
    server: ownServer,
    async open(
      test,
      { path = '/console/?graph=harbor', as, server = ownServer, ...pageOptions } = {},
    ) {
      const { page, problems } = await watchedPage(browser, server.origin, pageOptions);
      test.after(async () => {
        await page.context().unrouteAll({ behavior: 'ignoreErrors' });
        await page.context().close();
        assert.deepEqual(problems, []);
      });
      await page.goto(path);
      if (as) await logIn(page, as);
      return page;
    },
  };
}
