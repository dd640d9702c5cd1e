import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { CountedName } from '../api/schema';
import { formatCount } from '../ui/format';
import { labelColor } from '../ui/labelColor';
import './NameList.css';

const NAMES_SHOWN = 30;

interface NameListProps {
  title: string;
  kind: 'label' | 'type' | 'key';
  names: CountedName[];
  onChoose: (name: string) => void;
}

export function NameList({ title, kind, names, onChoose }: NameListProps): JSX.Element | null {
  const [isWhole, setWhole] = useState(false);
  if (names.length === 0) return null;
  const isPartlyCounted = kind !== 'key' && names.some(({ count }) => count === undefined);
  return (
    <div class="name-list">
      <h3 class="eyebrow">{title}</h3>
      <ul class="plain-list" aria-label={title}>
        {(isWhole ? names : names.slice(0, NAMES_SHOWN)).map(({ name, count }) => (
          <li key={name}>
            <button
              type="button"
              class={`name-${kind}`}
              title={name}
              onClick={() => onChoose(name)}
            >
              {kind === 'label' && (
                <span class="name-dot" style={{ background: labelColor(name) }} />
              )}
              <span class="truncate">{name}</span>
              {count !== undefined && <span class="muted"> {formatCount(count)}</span>}
            </button>
          </li>
        ))}
        {names.length > NAMES_SHOWN && (
          <li>
            <button type="button" class="name-more" onClick={() => setWhole(!isWhole)}>
              {isWhole ? 'Show fewer' : `Show ${formatCount(names.length - NAMES_SHOWN)} more`}
            </button>
          </li>
        )}
      </ul>
      {isPartlyCounted && (
        <p class="muted">Names without a number were not counted, to keep this page quick.</p>
      )}
    </div>
  );
}
