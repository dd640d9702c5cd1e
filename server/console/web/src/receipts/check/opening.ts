// The private part of a receipt, and the salted commitments that tie it to the statement.

import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { runsPrivately } from '../../api/cypher';
import { areEqual } from './bytes';
import { encodeCbor, Item, Refusal } from './cbor';
import { leafHash } from './merkle';
import { checkFormatNumber, PRIVATE_FIELDS, type Statement } from './receipt';

export const OPENING_BYTES_MAX = 64 << 20;

export interface Opening {
  secret: Uint8Array;
  text: string;
  /** The decoded CBOR map of the parameters. */
  parameters: Map<unknown, unknown>;
  principal: string;
  rowCount: bigint;
  pins: Uint8Array | undefined;
  purpose: string | undefined;
}

type PrivateField = keyof typeof PRIVATE_FIELDS;

const FIELD_NAMES: [PrivateField, string][] = [
  ['text', 'query text'],
  ['parameters', 'parameters'],
  ['principal', 'user'],
  ['rowCount', 'row count'],
  ['pins', 'inputs for a replay'],
  ['purpose', 'purpose'],
];

/** The parameter in which the server states what a private query has spent. */
const SPEND = 'retrograph.privacy';

/** Separates the parameters that the user gave from the spend that the server adds to a private query. */
export function splitParameters({ text, parameters }: Opening): {
  given: Map<unknown, unknown>;
  spend?: Map<unknown, unknown>;
} {
  const spend = parameters.get(SPEND);
  if (!(spend instanceof Map && runsPrivately(text))) return { given: parameters };
  return { given: new Map([...parameters].filter(([name]) => name !== SPEND)), spend };
}

/** The commitment to the bytes that have the SHA-256 `hash`, with the salt that follows from `saltMessage`. */
export function commitment(
  secret: Uint8Array,
  saltMessage: Uint8Array,
  hash: Uint8Array,
): Uint8Array {
  return leafHash(hmac(sha256, secret, saltMessage).subarray(0, 16), hash);
}

/** Reads an opening, and checks each of its fields against the statement. */
export function checkOpening(statement: Statement, bytes: Uint8Array): Opening {
  const opening = readOpening(bytes);
  const differing = FIELD_NAMES.filter(([field]) => !isCommitted(statement, opening, field));
  if (differing.length === 0) return opening;
  // With another secret, not one commitment matches.
  const present = FIELD_NAMES.filter(([field]) => opening[field] !== undefined);
  if (present.every((field) => differing.includes(field))) {
    throw new Refusal('The opening belongs to another receipt.');
  }
  const names = differing.map(([, name]) => `the ${name}`).join(' and ');
  throw new Refusal(`The opening differs from the receipt in ${names}.`);
}

function isCommitted(statement: Statement, opening: Opening, field: PrivateField): boolean {
  const [number, value] = [PRIVATE_FIELDS[field], opening[field]];
  const stated = statement.commitments.get(number);
  if (value === undefined || stated === undefined) return value === stated;
  return areEqual(
    stated,
    commitment(opening.secret, Uint8Array.of(0, number), sha256(encodeCbor(value))),
  );
}

function readOpening(bytes: Uint8Array): Opening {
  if (bytes.length > OPENING_BYTES_MAX)
    throw new Refusal('The file is too large to be an opening.');
  return Item.decode(bytes, 'The opening').fields(({ required, optional }) => {
    checkFormatNumber(required(0));
    return {
      secret: required(1).bytes(32),
      text: required(PRIVATE_FIELDS.text).text(),
      parameters: required(PRIVATE_FIELDS.parameters).map(),
      principal: required(PRIVATE_FIELDS.principal).text(),
      rowCount: required(PRIVATE_FIELDS.rowCount).unsigned(),
      pins: optional(PRIVATE_FIELDS.pins)?.bytes(),
      purpose: optional(PRIVATE_FIELDS.purpose)?.text(),
    };
  });
}
