import { formatValue, type Value } from '../api/values';

/** What a spreadsheet may take for the start of a formula, also in the full-width forms. */
const FORMULA = /^[\t\r\n]|^\s*[=+\-@＝＋－＠]/;

/** The rows as in RFC 4180, after a byte order mark, by which spreadsheets recognise UTF-8. */
export function toCsv(fields: string[], rows: Value[][]): string {
  const lines = [fields, ...rows].map((row: Value[]) => `${row.map(cell).join(',')}\r\n`);
  return `\uFEFF${lines.join('')}`;
}

/** Null is an empty cell. Text is always quoted, and follows an apostrophe if it looks like a formula. */
function cell(value: Value): string {
  if (value === null) return '';
  const text = formatValue(value);
  if (typeof value === 'boolean' || typeof value === 'bigint' || Number.isFinite(value))
    return text;
  return `"${FORMULA.test(text) ? "'" : ''}${text.replaceAll('"', '""')}"`;
}
