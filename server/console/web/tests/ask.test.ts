// The question box, in the browser against a real server.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Locator, Page } from 'playwright-core';
import { assertAccessible, NARROW, startHarness, tabTo } from './support/harness';
import { Explorer, eventually, idsOverBolt, link } from './walk/explorer';

const { server, open } = await startHarness({ demo: 'none' });
const FILMS = { graph: 'films' };
const DIRECTOR = 'MATCH (m:Movie)-[:DIRECTED_BY]->(p) WHERE m = $Movie RETURN p.name';
const MARKUP = '<img src=x onerror=alert(1)>';

const run = (statement: string, parameters = {}): Promise<Record<string, unknown>[]> =>
  server.run(statement, parameters, FILMS);
const define = (name: string, wordings: string[], query: string): Promise<unknown> =>
  run('CALL copilot.define($name, $wordings, $query)', { name, wordings, query });
const addFilm = (film: string, directors: string[]): Promise<unknown> =>
  run(
    `CREATE (m:Movie {name: $film})
     FOREACH (name IN $directors | CREATE (m)-[:DIRECTED_BY]->(:Person {name: name}))`,
    { film, directors },
  );
const pathsOf = (film: string): string =>
  `MATCH (m:Movie {name: '${film}'})-[r:DIRECTED_BY]->(p) RETURN m, r, p`;

for (const graph of ['films', 'bare'])
  await server.run(`CREATE DATABASE ${graph}`, {}, { graph: 'system' });
await addFilm('The Enemy Below', ['Dick Powell']);
await addFilm('Fargo', ['Joel Coen', 'Ethan Coen']);
await addFilm('Vertigo', [MARKUP]);
await run("CREATE (:Movie {name: 'Metropolis', year: 1927})-[:HAS_TAG]->(:Tag {name: 'silent'})");
await define('director', ['who directed {Movie}'], DIRECTOR);
await define(
  'tags',
  ['which tags describe {Movie}', `${MARKUP} {Movie}`],
  'MATCH (m:Movie)-[:HAS_TAG]->(t) WHERE m = $Movie RETURN t',
);

class Box extends Explorer {
  readonly question = this.field('Question');

  static async on(page: Page): Promise<Box> {
    const box = new Box(page);
    await box.tab('Ask').click();
    return box;
  }

  region(name: string): Locator {
    return this.inspector.getByRole('region', { name, exact: true });
  }

  citation(button: string): Locator {
    return this.region('Citations').getByRole('button', { name: button, exact: true }).first();
  }

  async ask(question: string): Promise<void> {
    await this.question.fill(question);
    await this.question.press('Enter');
    await eventually(
      () => this.region('Answer').getByRole('heading').allTextContents(),
      [question],
    );
  }

  expectCells(cells: string[]): Promise<void> {
    const read = async (): Promise<string[]> =>
      (await this.region('Answer').getByRole('cell').allTextContents()).sort();
    return eventually(read, cells);
  }
}

test('a hint leads to an answer with its query, and its citations are drawn and checked', async (t) => {
  const page = await open(t, { as: server.admin, path: link('films') });
  const box = await Box.on(page);
  await tabTo(box.button('who directed {Movie}'));
  await page.keyboard.press('Enter');
  await eventually(() => box.question.inputValue(), 'who directed {Movie}');
  await page.keyboard.type('fargo');
  assert.equal(await box.question.inputValue(), 'who directed fargo');
  await page.keyboard.press('Enter');
  await box.expectCells(['Ethan Coen', 'Joel Coen']);
  await box.region('Query that ran').getByText('DIRECTED_BY').waitFor();

  await box.citation('Show all').click();
  await box.expectElements(await idsOverBolt(server, pathsOf('Fargo'), FILMS));
  await box.citation('Show').click();
  await eventually(() => box.list.getByRole('option').count(), 3);
  await box.citation('Check').click();
  await box.region('Citations').getByText('Still holds').waitFor();
  await assertAccessible(page);
});

test('a question without an answer gets the reason and what is known', async (t) => {
  const page = await open(t, { as: server.admin, path: link('films'), colorScheme: 'dark' });
  const box = await Box.on(page);
  for (const question of ['who directed Zzyzx', 'who directed Metropolis']) {
    await box.ask(question);
    const [reply] = await run('CALL copilot.ask($question)', { question });
    await box.region('Answer').getByText('Cannot answer', { exact: true }).waitFor();
    await box.region('Answer').getByText(String(reply?.reason)).waitFor();
    await box
      .region('Query that ran')
      .getByText(String(reply?.query ?? 'No query ran.'))
      .waitFor();
    assert.equal(await box.region('Citations').count(), 0);
  }
  await box.region('What is known').getByText('-[:HAS_TAG]-> silent').waitFor();
  await box.region('What is known').getByText('{year: 1927}').waitFor();
  await box.button('Show').click();
  await box.node('Metropolis').waitFor();
  await assertAccessible(page);
});

test('a question is asked at the moment of the slider, and only when the user asks', async (t) => {
  await addFilm('Spartacus', ['Anthony Mann']);
  const [before] = await run(
    'CALL graph.versions(null, null, 1) YIELD time RETURN toString(time) AS at',
  );
  await run("MATCH (:Movie {name: 'Spartacus'})-->(p) SET p.name = 'Stanley Kubrick'");
  const path = link('films', { at: String(before?.at) });
  const page = await open(t, { as: server.admin, path });
  const box = await Box.on(page);
  await box.ask('who directed Spartacus');
  await box.expectCells(['Anthony Mann']);

  await box.slider.press('End');
  await box.inspector.getByText('The slider has moved since you asked.').waitFor();
  await box.expectCells(['Anthony Mann']);
  await box.citation('Show').click();
  await box.node('Anthony Mann').waitFor();

  await box.slider.press('End');
  await box.button('Ask again').click();
  await box.expectCells(['Stanley Kubrick']);
});

test('a citation whose relationship is gone has changed, and is drawn as it was', async (t) => {
  await addFilm('Solaris', ['Andrei Tarkovsky']);
  const cited = await idsOverBolt(server, pathsOf('Solaris'), FILMS);
  const box = await Box.on(await open(t, { as: server.admin, path: link('films') }));
  await box.ask('who directed Solaris');
  await run("MATCH (:Movie {name: 'Solaris'})-[r]->() DELETE r");
  await box.citation('Check').click();
  await box.region('Citations').getByText('Held then, but has changed').waitFor();
  await box.inspector.getByText(`Gone today: ${cited.at(-1)}`).waitFor();
  await box.citation('Show').click();
  await box.expectElements(cited);
});

test('questions stay parameters, and names and wordings stay text', async (t) => {
  const page = await open(t, { as: server.admin, path: link('films'), viewport: NARROW });
  const sent: { statement: string; accessMode: string }[] = [];
  page.on('request', (request) => {
    if (request.url().endsWith('/query/v2')) sent.push(request.postDataJSON());
  });
  const box = await Box.on(page);
  await box.button(`${MARKUP} {Movie}`).waitFor();
  await box.ask('who directed Vertigo');
  await box.expectCells([MARKUP]);
  assert.equal(await box.inspector.locator('img').count(), 0);
  for (const question of [`${MARKUP}') MATCH (n) DETACH DELETE n //`, 'x'.repeat(20_000)]) {
    await box.ask(question);
    await box.region('Answer').getByText('Cannot answer', { exact: true }).waitFor();
    assert.equal(await box.inspector.locator('img').count(), 0);
    assert.ok(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'));
  }
  const asked = sent.filter(({ statement }) => /copilot\.ask|DELETE|Vertigo/.test(statement));
  assert.deepEqual(
    asked.map(({ statement, accessMode }) => [statement, accessMode]),
    Array(3).fill(['CALL copilot.ask($question)', 'Read']),
  );
});

test('a reader gets answers, and can draw a node of the rows', async (t) => {
  const as = await server.createUser('rita', ['reader']);
  const box = await Box.on(await open(t, { as, path: link('films') }));
  await box.button('which tags describe {Movie}').waitFor();
  await box.ask('which tags describe Metropolis');
  await box
    .region('Answer')
    .getByRole('button', { name: /^Tag n:/ })
    .click();
  await box.node('silent').waitFor();
  await box.citation('Check').click();
  await box.region('Citations').getByText('Still holds').waitFor();
});

test('a graph without questions says how to define one, and lists it at once', async (t) => {
  const box = await Box.on(await open(t, { as: server.admin, path: link('bare') }));
  await box.inspector.getByText('This graph has no questions yet.').waitFor();
  await box.run(`CALL copilot.define('director', ['who made {Movie}'], '${DIRECTOR}')`);
  await box.button('who made {Movie}').waitFor();
});
