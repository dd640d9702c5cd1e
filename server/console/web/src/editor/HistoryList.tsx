import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from '../ui/Button';
import { formatCount } from '../ui/format';
import {
  clearHistory,
  ENTRIES_MAX,
  ENTRY_LENGTH_MAX,
  type HistoryEntry,
  loadHistory,
} from './history';
import './HistoryList.css';

const TIME = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'short' });

interface HistoryListProps {
  user: string;
  onChoose: (entry: HistoryEntry) => void;
  onCleared: () => void;
}

export function HistoryList({ user, onChoose, onCleared }: HistoryListProps): JSX.Element {
  const [entries] = useState(() => loadHistory(user));
  const [search, setSearch] = useState('');
  const shown = entries.filter(({ statement }) =>
    statement.toLowerCase().includes(search.toLowerCase()),
  );
  const clear = (): void => {
    clearHistory(user);
    onCleared();
  };
  return (
    <div class="history">
      {entries.length > 0 && (
        <div class="history-tools">
          <input
            type="search"
            aria-label="Search the history"
            placeholder="Search the history"
            value={search}
            onInput={(event) => setSearch(event.currentTarget.value)}
          />
          <Button variant="quiet" onClick={clear}>
            Clear
          </Button>
        </div>
      )}
      {shown.length === 0 ? (
        <p class="history-none">
          {entries.length === 0
            ? 'The queries that you run will be listed here.'
            : 'No query contains this text.'}
        </p>
      ) : (
        <ul class="plain-list" aria-label="Earlier queries">
          {shown.map((entry) => (
            <li key={entry}>
              <button type="button" onClick={() => onChoose(entry)}>
                <code>{entry.statement}</code>
                <span class="muted truncate">
                  {entry.graph} · {TIME.format(entry.time)}
                  {entry.parametersText.trim() !== '' && ` · ${entry.parametersText}`}
                </span>
              </button>
            </li>
          ))}
        </ul>
      )}
      <p class="history-note muted">
        This browser keeps your last {ENTRIES_MAX} queries, except those that mention a password or
        a secret or have more than {formatCount(ENTRY_LENGTH_MAX)} characters.
      </p>
    </div>
  );
}
