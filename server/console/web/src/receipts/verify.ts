// Runs every check of a receipt, and reports each as a step.

import type { QueryResult } from '../api/query';
import { countOf, formatCount } from '../ui/format';
import { areEqual } from './check/bytes';
import { encodeCbor, Refusal } from './check/cbor';
import type { PublicKey } from './check/keys';
import { checkOpening, type Opening, splitParameters } from './check/opening';
import {
  checkInclusion,
  checkIssuer,
  type Receipt,
  readReceipt,
  type Statement,
} from './check/receipt';
import { checkRows } from './check/rows';
import { toItem } from './check/values';

/** The bytes of a receipt and its opening, from the server or from files. */
export interface Evidence {
  receipt: Uint8Array;
  opening?: Uint8Array;
  /** The result that the receipt was requested for. A receipt from a file has none. */
  requestedFor?: QueryResult;
}

export interface Step {
  title: string;
  status: 'passed' | 'failed' | 'unchecked';
  detail: string;
}

export interface Report {
  /**
   * `refused`: the receipt or the opening is not authentic. `otherResult`: nothing is wrong with
   * them, but the screen shows something else. `needsKey`: no signature was checked.
   * `verified`: every step has passed. `authentic`: the signatures hold, and other steps were left out.
   */
  verdict: 'refused' | 'otherResult' | 'needsKey' | 'verified' | 'authentic';
  steps: Step[];
  statement?: Statement;
  /** Present only if it matches the statement. */
  opening?: Opening;
}

const QUERY_STEP = 'Query on screen';
const ROWS_STEP = 'Rows on screen';

export function verify(
  evidence: Evidence,
  keys: PublicKey[],
  screen: QueryResult | undefined,
): Report {
  const receipt = attempt(() => readReceipt(evidence.receipt));
  if (receipt instanceof Refusal) return { verdict: 'refused', steps: [failed('Format', receipt)] };
  const { statement } = receipt;

  const bytes = evidence.opening;
  const checked = bytes && attempt(() => checkOpening(statement, bytes));
  const opening = checked instanceof Refusal ? undefined : checked;
  const ownSteps = [...signatureSteps(receipt, keys), openingStep(checked)];
  const tableSteps = screenSteps(statement, opening, screen, screen === evidence.requestedFor);
  const steps = [...ownSteps, ...tableSteps];

  const hasFailed = ({ status }: Step): boolean => status === 'failed';
  let verdict: Report['verdict'] = 'authentic';
  if (ownSteps.some(hasFailed)) verdict = 'refused';
  else if (tableSteps.some(hasFailed)) verdict = 'otherResult';
  else if (keys.length === 0) verdict = 'needsKey';
  else if (steps.every(({ status }) => status === 'passed')) verdict = 'verified';
  return { verdict, steps, statement, opening };
}

function signatureSteps(receipt: Receipt, keys: PublicKey[]): Step[] {
  const [issuer, inclusion] = ['Issuer’s signature', 'Ledger inclusion'];
  if (keys.length === 0)
    return [issuer, inclusion].map((title) => unchecked(title, 'This needs a public key.'));
  return [
    step(issuer, () => {
      checkIssuer(receipt, keys);
      return 'The statement was signed with your key.';
    }),
    step(inclusion, () => {
      const { index, size } = checkInclusion(receipt, keys);
      return `It is entry ${formatCount(index + 1n)} of ${formatCount(size)} in the signed ledger.`;
    }),
  ];
}

function openingStep(opening: Opening | Refusal | undefined): Step {
  const title = 'Opening';
  if (opening === undefined)
    return unchecked(title, 'Load the file that ends in .open to see the query and the user.');
  if (opening instanceof Refusal) return failed(title, opening);
  return {
    title,
    status: 'passed',
    detail: 'Its fields match the statement’s commitments.',
  };
}

function screenSteps(
  statement: Statement,
  opening: Opening | undefined,
  screen: QueryResult | undefined,
  wasRequested: boolean,
): Step[] {
  const neither = (reason: string): Step[] =>
    [QUERY_STEP, ROWS_STEP].map((title) => unchecked(title, reason));
  if (!opening) return neither('This needs the receipt’s opening.');
  if (!screen) return neither('No result is on screen.');
  if (screen.isTruncated) return neither('Only a part of the result is on screen.');

  const query = step(QUERY_STEP, () => checkQuery(statement, opening, screen));
  // A receipt from a file, or of an earlier result, makes no claim about another query.
  if (query.status === 'failed' && !wasRequested) {
    return [
      unchecked(QUERY_STEP, query.detail),
      unchecked(ROWS_STEP, 'They are the result of something else.'),
    ];
  }
  const rows = step(ROWS_STEP, () => {
    if (!statement.isComplete)
      throw new Refusal('The query ended early, so the receipt covers only some rows.');
    checkRows(statement, opening, screen);
    const order = statement.isOrdered ? 'in this order' : 'in any order';
    return `The Merkle root matches ${countOf(screen.rows.length, 'row')}, ${order}.`;
  });
  return [query, rows];
}

function checkQuery(
  statement: Statement,
  opening: Opening,
  { request, summary }: QueryResult,
): string {
  if (opening.text !== request.statement) throw new Refusal('The receipt is for another query.');
  const parameters = toItem({
    kind: 'map',
    entries: new Map(Object.entries(request.parameters ?? {})),
  });
  if (!areEqual(encodeCbor(parameters), encodeCbor(splitParameters(opening).given))) {
    throw new Refusal('The receipt is for other parameters.');
  }
  if (Number(statement.version) !== summary?.version) {
    throw new Refusal(
      `The receipt is for version ${statement.version}, and the screen shows another.`,
    );
  }
  if (request.validAt !== undefined && statement.validTime !== undefined) {
    const difference = Number(statement.validTime) / 1000 - Date.parse(request.validAt);
    if (Math.abs(difference) >= 1) throw new Refusal('The receipt is for another valid time.');
  }
  return 'The text, parameters and version are the same.';
}

function attempt<T>(check: () => T): T | Refusal {
  try {
    return check();
  } catch (error) {
    if (error instanceof Refusal) return error;
    throw error;
  }
}

/** Runs a check, which returns what it has shown. */
function step(title: string, check: () => string): Step {
  const outcome = attempt(check);
  return outcome instanceof Refusal
    ? failed(title, outcome)
    : { title, status: 'passed', detail: outcome };
}

function failed(title: string, refusal: Refusal): Step {
  return { title, status: 'failed', detail: refusal.message };
}

function unchecked(title: string, detail: string): Step {
  return { title, status: 'unchecked', detail };
}
