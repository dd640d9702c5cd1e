import type { JSX } from 'preact';
import { formatLiteral, formatValue, type Value } from '../api/values';
import './ValueChange.css';

/** An old and a new value. Either is undefined if the property did not exist. */
export function ValueChange({
  before,
  after,
}: {
  before: Value | undefined;
  after: Value | undefined;
}): JSX.Element {
  // Quotes are needed to see an empty string, or that 1 has become '1'.
  const looksAlike =
    formatValue(before ?? '') === formatValue(after ?? '') || before === '' || after === '';
  const format = looksAlike ? formatLiteral : formatValue;
  return (
    <span class="value-change">
      {before !== undefined && <del>{format(before)}</del>}
      {before !== undefined && after !== undefined && ' → '}
      {after !== undefined && <ins>{format(after)}</ins>}
    </span>
  );
}
