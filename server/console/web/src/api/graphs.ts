import { runQuery } from './query';
import { formatValue } from './values';

/** The graphs that the user may see, by name, with `system` last. */
export async function listGraphs(): Promise<string[]> {
  // With RETURN, only administrators may run it. A cluster lists each graph once for each member.
  const statement = 'SHOW DATABASES YIELD name';
  const { rows } = await runQuery({ graph: 'system', statement, readOnly: true });
  const names = [...new Set(rows.map(([name]) => formatValue(name ?? '')))].sort();
  return names.sort((a, b) => Number(a === 'system') - Number(b === 'system'));
}
