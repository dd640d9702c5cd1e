// What a panel of the overview consists of, and how it asks the server.

import type { ComponentChildren } from 'preact';
import { quoteString } from '../api/cypher';
import { isForbidden } from '../api/errors';
import { listGraphs } from '../api/graphs';
import { ApiError, records } from '../api/query';
import { may, probe, type Right } from '../api/rights';
import { currentSession } from '../api/session';
import { isTagged, type Value } from '../api/values';
import { countOf } from '../ui/format';
import type { IconName } from '../ui/Icon';

export type Row = Record<string, Value | undefined>;

export interface Column {
  title: string;
  /** `number` is aligned to the right. `text` is long, and takes the width that is left. */
  kind?: 'number' | 'text';
  cell(row: Row): ComponentChildren;
}

export interface PanelData {
  rows: Row[];
  /** What the rows amount to. It stands above them. */
  lead?: string;
  /** Sentences under the table. They say what was left out, among other things. */
  notes?: string[];
  /** Replaces the panel's own `empty`, if the lack of rows has another reason. */
  empty?: string;
}

/** One table of the overview. To add one, write it in panels/ and list it in Overview.tsx. */
export interface Panel {
  title: string;
  icon: IconName;
  /** A column is left out if none of its cells has content. */
  columns: Column[];
  /** How many rows are shown until the user asks for all. */
  rowsAtFirst?: number;
  /** What the panel says if it has no rows. */
  empty: string;
  /** What the panel says if the server refuses for lack of a right. */
  forbidden: string;
  /** The right without which the panel is not loaded. */
  needs?: 'admin' | 'audit';
  load(source: Source): Promise<PanelData>;
}

/** Some panels ask each graph, which would be too much for a server with thousands. */
const GRAPHS_ASKED_MAX = 25;
const QUERY_SECONDS_MAX = 10;

/** The entries of a map as a row. Any other value gives an empty one. */
export function rowOf(value: Value | undefined): Row {
  return isTagged(value) && value.kind === 'map' ? Object.fromEntries(value.entries) : {};
}

/** The maps of a list as rows. */
export function rowsOf(value: Value | undefined): Row[] {
  return Array.isArray(value) ? value.map(rowOf) : [];
}

/** Reads from the server for one load of a panel. */
export class Source {
  constructor(
    private readonly graphs: string[],
    private readonly signal: AbortSignal,
  ) {}

  /** Asks unless the user lacks one of the rights. Without `graph`, the question is about the server. */
  async ask(
    statement: string,
    rights: Right[],
    graph?: string,
    parameters?: Record<string, Value>,
  ): Promise<Row[]> {
    return records(
      await probe(rights, {
        graph: graph ?? (rights.includes('read') ? await this.readableGraph() : 'system'),
        statement,
        parameters,
        secondsMax: QUERY_SECONDS_MAX,
        signal: this.signal,
      }),
    );
  }

  /** A user who may not read `system` asks about the server on another graph. */
  private async readableGraph(): Promise<string> {
    for (const graph of ['system', ...this.graphs.slice(0, GRAPHS_ASKED_MAX)]) {
      if (await may('read', graph)) return graph;
    }
    return 'system';
  }

  /** The same as `ask`, but a user who lacks a right gets no rows. */
  async askIfAllowed(statement: string, rights: Right[], graph?: string): Promise<Row[]> {
    try {
      return await this.ask(statement, rights, graph);
    } catch (error) {
      if (isForbidden(error)) return [];
      throw error;
    }
  }

  /** Asks what every user may ask on `system`. A server without logins has no answer, and gives no rows. */
  async askIfLoggedIn(statement: string): Promise<Row[]> {
    return (await currentSession())?.loginRequired === false
      ? []
      : this.ask(statement, [], 'system');
  }

  /** Some procedures exist only in a cluster, or only on a server with logins. */
  async hasProcedure(name: string): Promise<boolean> {
    return (
      (await this.ask(`SHOW PROCEDURES YIELD name WHERE name = ${quoteString(name)}`, ['read']))
        .length > 0
    );
  }

  /**
   * Loads rows from each graph but `system`, and gives them the field `graph`. A graph that fails
   * gets a note, so that it does not hide the others. `subject` is a plural, such as "Jobs".
   */
  async fromEachGraph(
    subject: string,
    load: (graph: string) => Promise<Row[]>,
  ): Promise<{ rows: Row[]; notes: string[] }> {
    // Graphs may have been created or dropped since the page was loaded.
    const graphs = (await listGraphs()).filter((graph) => graph !== 'system');
    const data: { rows: Row[]; notes: string[] } = { rows: [], notes: [] };
    for (const graph of graphs.slice(0, GRAPHS_ASKED_MAX)) {
      try {
        data.rows = data.rows.concat((await load(graph)).map((row) => ({ ...row, graph })));
      } catch (error) {
        if (!(error instanceof ApiError && error.kind === 'query')) throw error;
        data.notes.push(`${subject} of ${graph} are left out: ${error.message}`);
      }
    }
    if (graphs.length > GRAPHS_ASKED_MAX) {
      data.notes.push(
        `${subject} are shown for the first ${GRAPHS_ASKED_MAX} of ${countOf(graphs.length, 'graph')}.`,
      );
    }
    return data;
  }
}
