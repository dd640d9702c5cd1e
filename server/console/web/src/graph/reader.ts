import { type QueryRequest, runQuery } from '../api/query';
import type { Value } from '../api/values';
import { elementsIn, type GraphElement } from './scene';

/** The state of the graph that a picture shows. */
export interface Viewpoint extends Pick<QueryRequest, 'graph' | 'asOf' | 'validAt' | 'parameters'> {
  /** The time clause of the user's query, if it has one. It may refer to `parameters`. */
  timeClause: string;
}

/** Reads elements at one viewpoint, and remembers the answers, so that a new step does not repeat the earlier ones. */
export class Reader {
  private readonly answers = new Map<string, Value[][]>();

  constructor(private readonly viewpoint: Viewpoint) {}

  /** Those of the elements that exist at the viewpoint. */
  async elements(ids: string[], signal: AbortSignal): Promise<GraphElement[]> {
    const patterns = { 'n:': '(x)', 'r:': '()-[x]->()' };
    const answers = await Promise.all(
      Object.entries(patterns).map(([prefix, pattern]) => {
        const wanted = ids.filter((id) => id.startsWith(prefix));
        if (wanted.length === 0) return [];
        return this.ask(
          `MATCH ${pattern} WHERE elementId(x) IN $console_input RETURN x`,
          wanted,
          signal,
        );
      }),
    );
    return [...elementsIn(answers).values()];
  }

  /** The first relationships of a node, their other nodes, and the number of all its relationships. */
  async neighbours(
    id: string,
    limit: number,
    signal: AbortSignal,
  ): Promise<{ elements: GraphElement[]; total: number }> {
    const match = 'MATCH (n)-[r]-(m) WHERE elementId(n) = $console_input';
    // The order by id selects the same relationships at every moment, as far as they exist.
    const rows = await this.ask(`${match} RETURN r, m ORDER BY id(r) LIMIT ${limit}`, id, signal);
    const counted =
      rows.length < limit ? [] : await this.ask(`${match} RETURN count(DISTINCT r)`, id, signal);
    return { elements: [...elementsIn(rows).values()], total: Number(counted[0]?.[0] ?? 0) };
  }

  async relationshipsBetween(
    ids: string[],
    limit: number,
    signal: AbortSignal,
  ): Promise<GraphElement[]> {
    const statement = `MATCH (a)-[r]->(b)
      WHERE elementId(a) IN $console_input AND elementId(b) IN $console_input
      RETURN r ORDER BY id(r) LIMIT ${limit}`;
    return [...elementsIn(await this.ask(statement, ids, signal)).values()];
  }

  /** Nodes with a property that contains a text, in any case. This reads all nodes until it has found enough. */
  async search(text: string, limit: number, signal: AbortSignal): Promise<GraphElement[]> {
    const statement = `MATCH (n)
      WHERE any(key IN keys(n) WHERE toLower(toStringOrNull(n[key])) CONTAINS toLower($console_input))
      RETURN n LIMIT ${limit}`;
    return [...elementsIn(await this.ask(statement, text, signal)).values()];
  }

  private async ask(
    query: string,
    input: string | string[],
    signal: AbortSignal,
  ): Promise<Value[][]> {
    const key = JSON.stringify([query, input]);
    const known = this.answers.get(key);
    if (known) return known;
    const { timeClause, parameters, ...request } = this.viewpoint;
    const { rows } = await runQuery({
      ...request,
      statement: `${timeClause}\n${query}`,
      parameters: { ...(timeClause ? parameters : {}), console_input: input },
      readOnly: true,
      signal,
    });
    this.answers.set(key, rows);
    return rows;
  }
}
