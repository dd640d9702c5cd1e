// The edited access file. It outlasts a visit to another page and an expired login, but not a logout.
// It names every user and right, so the browser does not store it.

export interface Draft {
  user: string;
  /** The live rules from which the edits began. */
  base: string;
  file: string;
}

let kept: Draft | undefined;

export function keptDraft(user: string): Draft | undefined {
  return kept?.user === user ? kept : undefined;
}

/** A file without edits is not kept, so that the next visit starts from the live rules. */
export function keepDraft(draft: Draft | undefined): void {
  kept = draft?.file === draft?.base ? undefined : draft;
  if (kept) addEventListener('beforeunload', askBeforeLeaving);
  else removeEventListener('beforeunload', askBeforeLeaving);
}

function askBeforeLeaving(event: Event): void {
  event.preventDefault();
}
