// The procedures behind the page of materialised views. A name and a query are always parameters.
import { codeTokens } from '../api/cypher';
import { isForbidden } from '../api/errors';
import { runQuery } from '../api/query';

export interface Definition {
  name: string;
  query: string;
}

export function createView(
  graph: string,
  { name, query }: Definition,
  mayReplace: boolean,
): Promise<void> {
  const parameters = { name, query, existing: mayReplace ? 'replace' : 'fail' };
  return change(graph, 'CALL view.create($name, $query, $existing)', parameters);
}

/** It is no error if somebody else has dropped the view since it was listed. */
export function dropView(graph: string, name: string): Promise<void> {
  return change(graph, 'CALL view.drop($name, true)', { name });
}

/** Takes apart a suggested statement, which is `CREATE MATERIALIZED VIEW name AS query`. */
export function definitionOf(statement: string): Definition | undefined {
  const [, , , name, keyword] = codeTokens(statement);
  if (!name || keyword?.text !== 'AS') return undefined;
  return {
    name: name.kind === 'quoted' ? name.text.slice(1, -1).replaceAll('``', '`') : name.text,
    query: statement.slice(keyword.to).trim(),
  };
}

async function change(
  graph: string,
  statement: string,
  parameters: Record<string, string>,
): Promise<void> {
  try {
    await runQuery({ graph, statement, parameters });
  } catch (error) {
    if (!isForbidden(error)) throw error;
    throw new Error('To create or drop a view, you need the action schema on this graph.');
  }
}
