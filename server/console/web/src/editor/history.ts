import { mayHoldSecret } from '../api/cypher';
import { readStored, writeStored } from '../api/storage';

export interface HistoryEntry {
  graph: string;
  statement: string;
  parametersText: string;
  /** Milliseconds since 1970. */
  time: number;
}

export const ENTRIES_MAX = 100;
/** With this limit, a full history takes less than half of what a browser lets a site store. */
export const ENTRY_LENGTH_MAX = 10_000;

function keyOf(user: string): string {
  return `retrograph.history.${user}`;
}

/** The statements that the user has run in this browser, the latest first. */
export function loadHistory(user: string): HistoryEntry[] {
  try {
    const stored: unknown = JSON.parse(readStored(keyOf(user)) ?? '[]');
    return Array.isArray(stored) ? stored.filter(isEntry) : [];
  } catch {
    return [];
  }
}

/** Adds an entry, in place of an equal one, unless it is too long or may hold a secret. */
export function remember(user: string, entry: HistoryEntry): void {
  const { graph, statement, parametersText } = entry;
  if (statement.length + parametersText.length > ENTRY_LENGTH_MAX) return;
  if (mayHoldSecret(statement) || mayHoldSecret(parametersText)) return;
  const others = loadHistory(user).filter(
    (old) =>
      old.graph !== graph || old.statement !== statement || old.parametersText !== parametersText,
  );
  writeStored(keyOf(user), JSON.stringify([entry, ...others].slice(0, ENTRIES_MAX)));
}

export function clearHistory(user: string): void {
  writeStored(keyOf(user), undefined);
}

function isEntry(entry: Partial<HistoryEntry> | null): entry is HistoryEntry {
  const texts = [entry?.graph, entry?.statement, entry?.parametersText];
  return typeof entry?.time === 'number' && texts.every((text) => typeof text === 'string');
}
