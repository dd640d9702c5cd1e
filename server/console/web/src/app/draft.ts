// The text in the editor. It outlasts an expired login and a reload of the tab, but not a logout.
import { isSecret, type Question } from './address';

interface Draft {
  graph: string;
  /** The statement in the URL when the draft was typed. Another URL brings its own text. */
  addressed: string;
  typed: Question;
}

const STORAGE_KEY = 'retrograph.draft';
let draft = stored();

function stored(): Draft | undefined {
  try {
    return JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? 'null') ?? undefined;
  } catch {
    return undefined;
  }
}

export function readDraft(graph: string, addressed: Question): Question {
  return draft?.graph === graph && draft.addressed === addressed.statement
    ? draft.typed
    : addressed;
}

export function writeDraft(next: Draft | undefined): void {
  draft = next;
  try {
    if (next && !isSecret(next.typed)) sessionStorage.setItem(STORAGE_KEY, JSON.stringify(next));
    else sessionStorage.removeItem(STORAGE_KEY);
  } catch {
    // If the browser refuses to store the draft, it lasts as long as the page.
  }
}
