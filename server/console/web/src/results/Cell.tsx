import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import {
  formatValue,
  type GraphNode,
  type GraphRelationship,
  isTagged,
  type Value,
} from '../api/values';
import { formatCount } from '../ui/format';
import { labelColor } from '../ui/labelColor';
import './Cell.css';

export type SelectElement = (element: GraphNode | GraphRelationship) => void;

const CHARACTERS_SHOWN = 300;

export function Cell({ value, onSelect }: { value: Value; onSelect?: SelectElement }): JSX.Element {
  // A value can be very long, and the table is rendered again at each key that the user types.
  const text = useMemo(
    () => formatValue(isElement(value) ? { kind: 'map', entries: value.properties } : value),
    [value],
  );
  if (value === null) return <span class="cell-absent">null</span>;
  if (value === '') return <span class="cell-absent">empty string</span>;
  if (!isElement(value)) {
    return <LongText text={text} isCode={typeof value === 'object' && !('text' in value)} />;
  }
  const chip = (
    <>
      {value.kind === 'node' && (
        <span class="cell-dot" style={{ background: labelColor(value.labels[0]) }} />
      )}
      {value.kind === 'node' ? value.labels.join(', ') : value.type}{' '}
      <span class="muted">{value.id}</span>
    </>
  );
  return (
    <>
      {onSelect ? (
        <button
          type="button"
          class={`cell-chip cell-${value.kind}`}
          onClick={() => onSelect(value)}
        >
          {chip}
        </button>
      ) : (
        <span class={`cell-chip cell-${value.kind}`}>{chip}</span>
      )}
      {value.properties.size > 0 && <LongText text={text} isCode />}
    </>
  );
}

function isElement(value: Value): value is GraphNode | GraphRelationship {
  return isTagged(value) && (value.kind === 'node' || value.kind === 'relationship');
}

function LongText({ text, isCode }: { text: string; isCode: boolean }): JSX.Element {
  const [isWhole, setWhole] = useState(false);
  const isLong = text.length > CHARACTERS_SHOWN;
  // The cut must not fall between the halves of a surrogate pair.
  const start = (): string => `${text.slice(0, CHARACTERS_SHOWN).replace(/[\uD800-\uDBFF]$/, '')}…`;
  return (
    <div class={isCode ? 'cell-text cell-code' : 'cell-text'}>
      <bdi>{isLong && !isWhole ? start() : text}</bdi>
      {isLong && (
        <button type="button" class="cell-more" onClick={() => setWhole(!isWhole)}>
          {isWhole ? 'Show less' : `Show all ${formatCount(text.length)} characters`}
        </button>
      )}
    </div>
  );
}
