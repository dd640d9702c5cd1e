// The parts of the Explore page as a user finds them, and the answers that Bolt gives for comparison.
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import type { Locator, Page } from 'playwright-core';
import type { Credentials, TestServer } from '../support/harness';

const WAIT_MILLISECONDS_MAX = 60_000;

/** Waits until `read` gives the expected value, and fails with the difference if it never does. */
export async function eventually<T>(read: () => Promise<T> | T, expected: T): Promise<void> {
  const deadline = Date.now() + WAIT_MILLISECONDS_MAX;
  for (;;) {
    const actual = await read();
    try {
      return assert.deepEqual(actual, expected);
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await setTimeout(50);
    }
  }
}

export function link(graph: string, state: Record<string, string> = {}): string {
  return `/console/?graph=${graph}#${new URLSearchParams(state)}`;
}

/** The sorted ids of the elements that a statement returns over Bolt. Each of its columns must be an element. */
export async function idsOverBolt(
  server: TestServer,
  statement: string,
  options: { graph?: string; as?: Credentials } = {},
): Promise<string[]> {
  const rows = await server.run<Record<string, { elementId: string }>>(statement, {}, options);
  return [
    ...new Set(rows.flatMap((row) => Object.values(row).map(({ elementId }) => elementId))),
  ].sort();
}

export class Explorer {
  readonly editor: Locator;
  readonly list: Locator;
  readonly slider: Locator;
  readonly inspector: Locator;
  readonly commits: Locator;

  constructor(readonly page: Page) {
    this.editor = page.getByRole('textbox', { name: 'Query', exact: true });
    this.list = page.getByRole('listbox', { name: 'Elements' });
    this.slider = page.getByRole('slider', { name: 'Recorded time' });
    this.inspector = page.getByRole('complementary', { name: 'Inspector' });
    this.commits = page.getByRole('list', { name: 'Commits' }).getByRole('listitem');
  }

  button(name: string): Locator {
    return this.page.getByRole('button', { name, exact: true });
  }

  tab(name: string): Locator {
    return this.page.getByRole('tab', { name, exact: true });
  }

  field(name: string): Locator {
    return this.page.getByRole('textbox', { name, exact: true });
  }

  /** The entry of a node in the list of elements. */
  node(caption: string): Locator {
    return this.list
      .getByRole('option')
      .filter({ has: this.page.getByText(caption, { exact: true }) });
  }

  /** A part of the state in the URL. */
  addressed(key: string): string | null {
    return new URLSearchParams(new URL(this.page.url()).hash.slice(1)).get(key);
  }

  async run(statement: string): Promise<void> {
    await this.editor.press('Control+a');
    await this.page.keyboard.insertText(statement);
    await this.button('Run').click();
  }

  async typeDate(field: string, text: string): Promise<void> {
    await this.field(field).focus();
    await this.field(field).fill(text);
    await this.field(field).press('Enter');
  }

  async expectMoment(text: string, slider: Locator = this.slider): Promise<void> {
    await eventually(() => slider.getAttribute('aria-valuetext'), text);
  }

  /** Waits until loading has ended and the list has exactly these elements, or these with a mark. */
  async expectElements(ids: string[], mark?: string): Promise<void> {
    const read = `(() => {
      const result = document.querySelector('[aria-label=Result][aria-busy=false]');
      const rows = result?.querySelectorAll('[role=option]${mark ? `[data-mark=${mark}]` : ''}');
      return rows && Array.from(rows, (row) => row.dataset.id).sort();
    })()`;
    await eventually(() => this.page.evaluate(read), [...new Set(ids)].sort());
  }

  /** What the canvas holds: the position of each node, and null for each relationship. */
  drawn(): Promise<Record<string, { x: number; y: number } | null>> {
    // Cytoscape registers itself on its container.
    return this.page.evaluate(`Object.fromEntries(document.querySelector('.graph-canvas')._cyreg.cy
      .elements().map((element) => [element.id(), element.isNode() ? element.position() : null]))`);
  }

  /** The point in the page at which a node is drawn. */
  pointOf(id: string): Promise<{ x: number; y: number }> {
    return this.page.evaluate(`(() => {
      const canvas = document.querySelector('.graph-canvas');
      const { x, y } = canvas._cyreg.cy.getElementById('${id}').renderedPosition();
      const { left, top } = canvas.getBoundingClientRect();
      return { x: left + x, y: top + y };
    })()`);
  }
}
