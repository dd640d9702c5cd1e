// The page of usage, in the browser against a real server.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Locator } from 'playwright-core';
import { verdict } from '../src/usage/hints';
import { lastPeriods } from '../src/usage/movements';
import { assertAccessible, NARROW, type OpenOptions, startHarness } from './support/harness';
import { Explorer, eventually, link } from './walk/explorer';

const { server, open } = await startHarness({ demo: 'none', args: ['--usage-interval', '200ms'] });
const MARKUP = '<img src=x onerror=alert(1)>';
const PRICES = 'currency = "EUR"\n[prices]\nbase = 0.0\n[tenants.acme]\nbase = 1250.0\n';

const administer = (statement: string): Promise<Record<string, unknown>[]> =>
  server.run(statement, {}, { graph: 'system' });

await administer('CREATE DATABASE films');
const ana = await server.createUser('ana', ['reader']);
await administer("CALL tenant.create('acme')");
await administer("CALL tenant.assignUser('acme', 'ana')");
await administer("CALL tenant.assignGraph('acme', 'films')");
for (let n = 0; n < 3; n++)
  await server.run('UNWIND range(1, 10000) AS n RETURN sum(n)', {}, { graph: 'films', as: ana });
await eventually(
  async () =>
    (
      await administer(
        "CALL usage.totals('2000-01-01T00:00Z', '3000-01-01T00:00Z', 'total', 'acme')",
      )
    )[0]?.queries,
  3n,
);

class Usage extends Explorer {
  readonly board = this.region('Movements');
  readonly hints = this.region('Effect of hints');

  region(name: string | RegExp): Locator {
    return this.page.getByRole('region', { name, exact: true });
  }

  async choosePrices(name: string, text: string): Promise<void> {
    await this.page
      .locator('.usage input[type=file]')
      .setInputFiles({ name, mimeType: 'text/plain', buffer: Buffer.from(text) });
  }

  async expectColumns(region: Locator, columns: Record<string, string[]>): Promise<void> {
    for (const [title, cells] of Object.entries(columns))
      await eventually(() => region.locator(`[data-title="${title}"]`).allTextContents(), cells);
  }

  /** A new server has no past, so these statements take the place of the procedures that they are named after. */
  async plant(statements: Record<string, string>): Promise<void> {
    await this.page.route('**/query/v2', (route) => {
      const body = route.request().postDataJSON();
      const statement = statements[/^CALL (usage\.\w+)/.exec(body.statement)?.[1] ?? ''];
      return route.continue(statement ? { postData: JSON.stringify({ ...body, statement }) } : {});
    });
    await this.button('Refresh').click();
  }
}

async function openUsage(t: TestContext, options: OpenOptions = {}): Promise<Usage> {
  return new Usage(
    await open(t, { as: server.admin, path: link('films', { view: 'usage' }), ...options }),
  );
}

test('recorded use is priced, and leads from a movement to a tenant and its days', async (t) => {
  const usage = await openUsage(t, { path: link('films') });
  await usage.button('Usage').click();
  await usage.board.getByText('retention is that of usage, not of revenue').waitFor();
  await usage.region('Gaps in the record').getByText('no gap').waitFor();
  await usage.region('Forecast').and(usage.page.locator('[aria-busy=false]')).waitFor();
  await usage.hints.getByText('is off').waitFor();
  assert.equal(await usage.page.getByRole('alert').count(), 0);

  await usage.choosePrices('prices.toml', PRICES);
  await usage.expectColumns(usage.board, {
    New: ['+1,250.00'],
    End: ['1,250.00'],
    'Net retention': ['–'],
  });
  await usage.board.getByText('Amounts are in EUR.').waitFor();
  await usage.board.getByRole('button', { name: /^New, / }).click();
  await usage.expectColumns(usage.region(/^New, /), { Tenant: ['acme'], Change: ['+1,250.00'] });
  await usage.button('acme').click();
  await usage.expectColumns(usage.region('Days of acme'), { Queries: ['3'] });
  await assertAccessible(usage.page);

  await usage.page.getByRole('combobox', { name: 'By' }).selectOption('week');
  const monday = lastPeriods('week', 1, new Date()).from.slice(0, 10);
  await usage.button(`Week of ${monday}`).click();
  await usage.expectColumns(usage.region(/^Tenants, /), { Tenant: ['acme'], Movement: ['new'] });
  assert.equal(await usage.region('Days of acme').count(), 0);
});

test('a wrong price file is refused with its reason, and can be removed', async (t) => {
  const usage = await openUsage(t);
  await usage.choosePrices(`${MARKUP}.toml`, `currency = "EUR"\n[prices]\n"${MARKUP}" = 1\n`);
  await usage.board.getByRole('alert').getByText('line 3').waitFor();
  assert.equal(await usage.board.getByRole('table').count(), 0);
  await usage.choosePrices(`${MARKUP}.toml`, PRICES.replace('EUR', MARKUP));
  await usage.board.getByText(`Amounts are in ${MARKUP}.`).waitFor();
  assert.equal(await usage.page.locator('.workspace-page img').count(), 0);
  await usage.button('Remove the price file').click();
  await usage.board.getByText('Amounts are in request units.').waitFor();
  await usage.choosePrices('huge.toml', '#'.repeat(2 << 20));
  await usage.page.getByText('huge.toml is too large to be a price file.').waitFor();
});

test('each movement has its tenants, and hostile names stay text, also on a phone', async (t) => {
  const usage = await openUsage(t, { viewport: NARROW, colorScheme: 'dark' });
  const hostile = `${MARKUP}') RETURN 1 //${'x'.repeat(100)}`;
  await usage.plant({
    'usage.movements': `RETURN datetime('2026-03-01T00:00Z') AS period, true AS isComplete, 'EUR' AS currency,
      100.0 AS start, 0.0 AS new, 25.0 AS expansion, 0.0 AS contraction, 40.0 AS churn, 0.0 AS reactivation,
      85.0 AS \`end\`, 0.85 AS netRetention, 0.6 AS grossRetention,
      [{tenant: 'acme', movement: 'expansion', before: 60.0, after: 85.0},
       {tenant: "${hostile}", movement: 'churn', before: 40.0, after: 0.0}] AS tenants`,
    'usage.forecast': `RETURN date('2026-04-02') AS date, "${hostile}" AS tenant, 'quota' AS kind, '${MARKUP}' AS subject,
      '${MARKUP}' AS reason, {path: ['tenants', 'acme', 'limits', 'unitsPerSecond'], value: 50} AS fix`,
  });
  await usage.expectColumns(usage.board, {
    Expansion: ['+25.00'],
    Churn: ['−40.00'],
    'Net retention': ['85%'],
    'Gross retention': ['60%'],
  });
  await usage.expectColumns(usage.region('Forecast'), {
    Tenant: [hostile],
    Reason: [MARKUP],
    Fix: ['Set tenants.acme.limits.unitsPerSecond to 50'],
  });
  await usage.button('2026-03').click();
  await usage.expectColumns(usage.region('Tenants, 2026-03'), { Tenant: [hostile, 'acme'] });
  await usage.button('Churn, 2026-03: −40.00').click();
  await usage.expectColumns(usage.region('Churn, 2026-03'), {
    Tenant: [hostile],
    Change: ['−40.00'],
  });
  await usage.button(hostile).click();
  await usage.region(`Days of ${hostile}`).getByText('Nothing is recorded').waitFor();
  assert.equal(await usage.page.locator('.workspace-page img').count(), 0);
  assert.equal(await usage.page.evaluate('document.documentElement.scrollWidth'), NARROW.width);
  await assertAccessible(usage.page);
});

test('the effect of hints is claimed only if its interval excludes zero', async (t) => {
  await administer("CALL flag.set('main', 'upgrade-hints', 50, 'an experiment')");
  const usage = await openUsage(t);
  await usage.hints.getByText('No effect can be estimated').waitFor();
  await usage.hints.getByText('on for 50% of tenants').waitFor();
  await usage.plant({
    'usage.hintEffect': `RETURN datetime() AS since, 50.0 AS percent, 10 AS shown, 3 AS shownUpgraded,
      10 AS holdout, 1 AS holdoutUpgraded, 0.2 AS effect, -0.16 AS low, 0.51 AS high`,
  });
  await usage.hints.getByText('No effect is shown: the interval includes zero.').waitFor();
  await usage.hints
    .getByText('+20 percentage points, with a 95% interval from -16 to +51.')
    .waitFor();
  await usage.expectColumns(usage.hints, { Share: ['30%', '10%'] });
  assert.match(verdict({ effect: 0.2, low: 0, high: 0.4 }), /^No effect is shown/);
  assert.match(verdict({ effect: 0.2, low: 0.0001, high: 0.4 }), /more often.* from \+0\.01 to/);
  assert.match(verdict({ effect: -0.2, low: -0.4, high: -0.1 }), /less often/);
});

test('a user who is no administrator sees no figures', async (t) => {
  const usage = await openUsage(t, { as: ana });
  for (const name of ['Movements', 'Effect of hints'])
    await usage.region(name).getByText('you need the role admin').waitFor();
  for (const name of ['Gaps in the record', 'Forecast'])
    await usage.region(name).getByText('shown to administrators').waitFor();
  assert.equal(await usage.page.getByRole('table').count(), 0);
});

test('a crash shows as a gap in which counts may be missing', async (t) => {
  await server.restart();
  const usage = await openUsage(t);
  await eventually(
    async () =>
      (await administer("CALL usage.gaps('2000-01-01T00:00Z', '3000-01-01T00:00Z')")).length,
    1,
  );
  await usage.button('Refresh').click();
  await usage.expectColumns(usage.region('Gaps in the record'), {
    Member: ['1'],
    Meaning: ['Counts may be missing'],
  });
});

test('periods are months and weeks of UTC, also across the turn of a year', () => {
  const sunday = new Date('2027-01-03T23:59:59Z');
  assert.deepEqual(lastPeriods('month', 2, sunday), {
    from: '2026-12-01T00:00:00.000Z',
    to: '2027-02-01T00:00:00.000Z',
  });
  assert.deepEqual(lastPeriods('week', 2, sunday), {
    from: '2026-12-21T00:00:00.000Z',
    to: '2027-01-04T00:00:00.000Z',
  });
});
