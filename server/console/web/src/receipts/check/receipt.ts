// The receipt of a query: its statement, the issuer's signature, and its place in the ledger.
// docs/reference/receipts.md specifies the formats.

import { bytesToHex } from '@noble/hashes/utils.js';
import { type Fields, Item, Refusal } from './cbor';
import { type Message, readMessage, verifyMessage } from './cose';
import type { PublicKey } from './keys';
import { type InclusionProof, leafHash, rootFromInclusion } from './merkle';

export const RECEIPT_BYTES_MAX = 64 << 10;

/** The numbers of the fields that only the opening shows, and that the statement commits to. */
export const PRIVATE_FIELDS = {
  text: 16,
  parameters: 17,
  principal: 18,
  rowCount: 19,
  pins: 20,
  purpose: 21,
};

const CONTENT_TYPE = 'application/vnd.retrograph.statement+cbor';
const UNPROTECTED = { receipts: 394, proofs: 396, inclusionProofs: -1 };
const RFC9162_SHA256 = 1n;
const REPEATABILITIES = ['always', 'withSamePlan', 'never'] as const;

/** All times are microseconds since 1970. */
export interface Statement {
  id: string;
  ledger: string;
  version: bigint;
  systemTime: bigint;
  validTime: bigint | undefined;
  policyEpoch: bigint;
  answeredAt: bigint;
  resultRoot: Uint8Array;
  isOrdered: boolean;
  repeats: (typeof REPEATABILITIES)[number];
  isComplete: boolean;
  /** The commitments, by the number of their private field. */
  commitments: Map<number, Uint8Array | undefined>;
}

export interface Receipt {
  message: Message;
  statement: Statement;
}

/** Reads a receipt. This checks only its form. */
export function readReceipt(bytes: Uint8Array): Receipt {
  if (bytes.length > RECEIPT_BYTES_MAX) throw new Refusal('The file is too large to be a receipt.');
  const message = readMessage(bytes, 'The receipt');
  if (message.header.contentType !== CONTENT_TYPE) {
    throw new Refusal(
      'This is not the receipt of a query. To check a promise or the receipt of a commit, use the command retrograph verify.',
    );
  }
  return {
    message,
    statement: Item.decode(message.payload.bytes(), 'The statement').fields(readStatement),
  };
}

export function checkFormatNumber(format: Item): void {
  if (format.unsigned() !== 1n)
    throw format.malformed(`this release does not know the format ${format.unsigned()}`);
}

function readStatement({ required, optional }: Fields): Statement {
  checkFormatNumber(required(0));
  // The graph's id and incarnation, and the statement's place in the server's run, are not shown.
  required(3).bytes(16);
  required(4).unsigned();
  if (optional(14)?.unsigned() !== undefined) required(15).unsigned();

  const repeatability = required(12);
  const repeats = REPEATABILITIES[Number(repeatability.unsigned())];
  if (!repeats) throw repeatability.malformed('its repeatability is unknown');
  const commitments = Object.values(PRIVATE_FIELDS).map((field) => {
    const item = field < PRIVATE_FIELDS.pins ? required(field) : optional(field);
    return [field, item?.bytes(32)] as const;
  });
  return {
    id: bytesToHex(required(1).bytes(16)).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
    ledger: required(2).text(),
    version: required(5).unsigned(),
    systemTime: required(6).integer(),
    validTime: optional(7)?.integer(),
    policyEpoch: required(8).unsigned(),
    answeredAt: required(9).integer(),
    resultRoot: required(10).bytes(32),
    isOrdered: required(11).boolean(),
    repeats,
    isComplete: required(13).boolean(),
    commitments: new Map(commitments),
  };
}

/** Checks that one of the keys has signed the statement. */
export function checkIssuer({ message, statement }: Receipt, keys: PublicKey[]): void {
  if (!verifyMessage(message, message.payload.bytes(), keys)) {
    throw new Refusal('The signature does not match. The receipt was altered after it was signed.');
  }
  if (message.header.subject !== statement.id)
    throw new Refusal('The signature is about another receipt.');
}

/** Checks that one of the keys has signed a ledger that includes the statement. */
export function checkInclusion({ message, statement }: Receipt, keys: PublicKey[]): InclusionProof {
  const inner = message.unprotected.fields(({ required }) =>
    onlyBytes(required(UNPROTECTED.receipts)),
  );
  const ledger = readMessage(inner, 'The inclusion proof');
  const { tree, treeSize, subject, issuer } = ledger.header;
  if (ledger.payload.value !== null) throw ledger.payload.malformed('it has a payload');
  if (tree !== RFC9162_SHA256)
    throw new Refusal('The inclusion proof is for an unknown kind of tree.');
  if (subject !== statement.id) throw new Refusal('The inclusion proof is for another receipt.');
  if (issuer !== statement.ledger) throw new Refusal('The inclusion proof is from another ledger.');

  const proof = readProof(ledger.unprotected);
  if (treeSize !== proof.size)
    throw new Refusal('The inclusion proof has another size than the ledger signed.');
  if (!verifyMessage(ledger, rootFromInclusion(leafHash(message.payload.bytes()), proof), keys)) {
    throw new Refusal('The ledger did not sign a tree that includes this statement.');
  }
  return proof;
}

function readProof(unprotected: Item): InclusionProof {
  const proofs = unprotected.fields(({ required }) => required(UNPROTECTED.proofs));
  const bytes = proofs.fields(({ required }) => onlyBytes(required(UNPROTECTED.inclusionProofs)));
  const { size, index, path } = Item.decode(bytes, 'The inclusion proof').tuple(
    'size',
    'index',
    'path',
  );
  return {
    size: size.unsigned(),
    index: index.unsigned(),
    path: path.list().map((hash) => hash.bytes(32)),
  };
}

function onlyBytes(list: Item): Uint8Array {
  return list.tuple('only').only.bytes();
}
