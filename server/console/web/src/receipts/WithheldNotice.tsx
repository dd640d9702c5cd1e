import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { codeTokens } from '../api/cypher';
import type { QueryResult } from '../api/query';
import { countOf } from '../ui/format';
import { Notice } from '../ui/Notice';

/** The statements that return receipts, each with the column that is null if the server has no opening to give. */
const SOURCES = [
  { pattern: /\b(SHOW RECEIPTS?|CALL graph \. receipts)\b/i, field: 'query', noun: 'query text' },
  { pattern: /\bCALL graph \. receipt\b/i, field: 'opening', noun: 'opening' },
];

function withheldIn({ request, fields, rows }: QueryResult): string | undefined {
  const words = codeTokens(request.statement).filter(({ kind }) => kind !== 'string');
  const code = words.map(({ text }) => text).join(' ');
  for (const { pattern, field, noun } of SOURCES) {
    const column = pattern.test(code) ? fields.indexOf(field) : -1;
    const count = column < 0 ? 0 : rows.filter((row) => row[column] === null).length;
    if (count > 0) return `The ${noun} of ${countOf(count, 'receipt')} is not available.`;
  }
  return undefined;
}

/** Explains why a result that lists receipts has no query text or no opening for some of them. */
export function WithheldNotice({ result }: { result: QueryResult }): JSX.Element | null {
  const title = useMemo(() => withheldIn(result), [result]);
  if (!title) return null;
  return (
    <Notice title={title}>
      It was erased with personal data, has expired, or is not kept on this server. Such a receipt
      can still be verified.
    </Notice>
  );
}
