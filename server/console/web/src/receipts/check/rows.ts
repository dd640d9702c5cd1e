// Checks a table against the result root of a statement.

import { sha256 } from '@noble/hashes/sha2.js';
import { concatBytes } from '@noble/hashes/utils.js';
import type { Value } from '../../api/values';
import { countOf } from '../../ui/format';
import { areEqual, compareBytes } from './bytes';
import { encodeCbor, Refusal } from './cbor';
import { treeRoot } from './merkle';
import { commitment, type Opening } from './opening';
import type { Statement } from './receipt';
import { type FloatListForm, type FormChooser, toItem } from './values';

export interface Table {
  fields: string[];
  rows: Value[][];
}

/** For each place that has lists of floats, the forms that they could have had. */
type PossibleForms = Map<string, FloatListForm[]>;

const FORMS: FloatListForm[] = ['list', 'vector32', 'vector64'];
/** Up to this many places, every combination of forms is tried. Beyond it, all places get the same form. */
const MIXED_PLACES_MAX = 3;

/** Checks that a table is the whole result that a statement describes. */
export function checkRows(statement: Statement, opening: Opening, table: Table): void {
  if (BigInt(table.rows.length) !== opening.rowCount) {
    throw new Refusal(
      `The receipt covers ${countOf(opening.rowCount, 'row')}, but the screen shows ${countOf(table.rows.length, 'row')}.`,
    );
  }
  const fits = (choose: FormChooser): boolean =>
    areEqual(resultRoot(table, opening.secret, statement.isOrdered, choose), statement.resultRoot);

  const possible: PossibleForms = new Map();
  const fitsAsLists = fits((place, numbers) => {
    // A 32-bit vector would round other numbers, and so hide a difference.
    const isNarrow = numbers.every((number) => Object.is(Math.fround(number), number));
    possible.set(
      place,
      (possible.get(place) ?? FORMS).filter((form) => isNarrow || form !== 'vector32'),
    );
    return 'list';
  });
  if (fitsAsLists || guesses(possible).some((forms) => fits((place) => forms.get(place) ?? 'list')))
    return;
  const doubt =
    ' If the result mixes vectors and lists of floats, the check may have failed to tell them apart.';
  throw new Refusal(
    `The rows on screen are not those that the receipt covers.${possible.size > 0 ? doubt : ''}`,
  );
}

/** The assignments of forms to places that have at least one vector. */
function guesses(possible: PossibleForms): Map<string, FloatListForm>[] {
  let all = [new Map<string, FloatListForm>()];
  if (possible.size <= MIXED_PLACES_MAX) {
    for (const [place, forms] of possible)
      all = all.flatMap((guess) => forms.map((form) => new Map(guess).set(place, form)));
  } else {
    const everywhere = (form: FloatListForm): [string, FloatListForm][] =>
      [...possible].map(([place, forms]) => [place, forms.includes(form) ? form : 'list']);
    all = FORMS.map((form) => new Map(everywhere(form)));
  }
  return all.filter((guess) => [...guess.values()].some((form) => form !== 'list'));
}

function resultRoot(
  { fields, rows }: Table,
  secret: Uint8Array,
  isOrdered: boolean,
  choose: FormChooser,
): Uint8Array {
  const hashes = rows.map((row) =>
    sha256(encodeCbor(row.map((value, column) => toItem(value, `${column}`, choose)))),
  );
  const leaves = isOrdered ? orderedLeaves(hashes, secret) : unorderedLeaves(hashes, secret);
  return treeRoot([commitment(secret, Uint8Array.of(1), sha256(encodeCbor(fields))), ...leaves]);
}

function orderedLeaves(hashes: Uint8Array[], secret: Uint8Array): Uint8Array[] {
  return hashes.map((hash, index) =>
    commitment(secret, concatBytes(Uint8Array.of(2), bigEndian(index + 1)), hash),
  );
}

function unorderedLeaves(hashes: Uint8Array[], secret: Uint8Array): Uint8Array[] {
  let equalBefore = 0;
  const leaves = hashes.toSorted(compareBytes).map((hash, index, sorted) => {
    const previous = sorted[index - 1];
    equalBefore = previous && areEqual(previous, hash) ? equalBefore + 1 : 0;
    return commitment(secret, concatBytes(Uint8Array.of(3), hash, bigEndian(equalBefore)), hash);
  });
  return leaves.sort(compareBytes);
}

function bigEndian(number: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(number));
  return bytes;
}
