// The procedures behind the page of access rules. The file is always a parameter.
import { records, runQuery } from '../api/query';
import { probe } from '../api/rights';
import { text } from '../overview/cells';
import { type Row, rowOf, rowsOf } from '../overview/panel';

/** What applying a file would do. */
export interface Plan {
  /** The server applies the file only while this id still fits it and the live rules. */
  id: string;
  file: string;
  changes: Row[];
  impact: Row[];
  coverage: Row;
  newUsers: string[];
  /** Why the file cannot be applied, or empty. */
  obstacle: string;
}

export async function exportRules(signal?: AbortSignal): Promise<string> {
  const statement = 'CALL access.export()';
  const [row] = records(await probe(['admin'], { graph: 'system', statement, signal }));
  return text(row?.file);
}

/** A plan changes nothing, but it tries the file in a draft, which the server allows only in write mode. */
export async function planFile(file: string, signal: AbortSignal): Promise<Plan> {
  const statement = 'CALL access.plan($file)';
  const [row] = records(
    await runQuery({ graph: 'system', statement, parameters: { file }, signal }),
  );
  return {
    id: text(row?.plan),
    file,
    changes: rowsOf(row?.changes),
    impact: rowsOf(row?.impact),
    coverage: rowOf(row?.coverage),
    newUsers: Array.isArray(row?.newUsers) ? row.newUsers.map(text) : [],
    obstacle: text(row?.obstacle),
  };
}

/** Returns the number of `changes`, and the `version` of `system` that has them. */
export async function applyPlan({ file, id }: Plan): Promise<Row> {
  const statement = 'CALL access.apply($file, $plan)';
  const parameters = { file, plan: id };
  return records(await runQuery({ graph: 'system', statement, parameters }))[0] ?? {};
}

/** The offsets in a file of the line that a message begins with, if it names one that exists. */
export function lineOf(
  message: string,
  file: string,
): { number: number; from: number; to: number } | undefined {
  const number = Number(/^(?:[^:\n]*: )?line (\d+): /.exec(message)?.[1]);
  const lines = file.split('\n');
  const line = lines[number - 1];
  if (line === undefined) return undefined;
  const from = lines.slice(0, number - 1).reduce((sum, { length }) => sum + length + 1, 0);
  return { number, from, to: from + line.length };
}
