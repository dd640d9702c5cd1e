// The two COSE_Sign1 messages (RFC 9052) of a receipt: the issuer's, and within it the ledger's.

import { bytesToHex } from '@noble/hashes/utils.js';
import { areEqual } from './bytes';
import { encodeCbor, Item, Refusal, TAGS } from './cbor';
import { hasSigned, type PublicKey } from './keys';

const HEADER = { algorithm: 1, critical: 2, contentType: 3, key: 4, claims: 15, tree: 395 };
const CLAIM = { issuer: 1, subject: 2, issuedAt: 6, treeSize: -65537, deadline: -65538 };
const EDDSA = -8n;

export interface Header {
  contentType: string | undefined;
  keyId: Uint8Array;
  issuer: string;
  /** The id of the receipt that the message is about. */
  subject: string;
  /** The kind of the ledger's tree, and the number of its leaves. */
  tree: bigint | undefined;
  treeSize: bigint | undefined;
}

export interface Message {
  header: Header;
  encodedHeader: Uint8Array;
  unprotected: Item;
  payload: Item;
  signature: Uint8Array;
}

/** Reads a message. Nothing in it can be trusted before `verifyMessage`. */
export function readMessage(bytes: Uint8Array, part: string): Message {
  const envelope = Item.decode(bytes, part).untagged(TAGS.sign1);
  const { header, unprotected, payload, signature } = envelope.tuple(
    'header',
    'unprotected',
    'payload',
    'signature',
  );
  return {
    header: readHeader(Item.decode(header.bytes(), part)),
    encodedHeader: header.bytes(),
    unprotected,
    payload,
    signature: signature.bytes(64),
  };
}

function readHeader(header: Item): Header {
  return header.fields(({ required, optional }) => {
    if (required(HEADER.algorithm).integer() !== EDDSA)
      throw header.malformed('its algorithm is not EdDSA');
    const isKnown = ({ value }: Item): boolean =>
      Object.values(HEADER).some((label) => BigInt(label) === value);
    if (optional(HEADER.critical)?.list().every(isKnown) === false) {
      throw header.malformed('it has an unknown critical header');
    }
    return required(HEADER.claims).fields((claims) => {
      claims.optional(CLAIM.issuedAt)?.integer();
      claims.optional(CLAIM.deadline)?.integer();
      return {
        contentType: optional(HEADER.contentType)?.text(),
        keyId: required(HEADER.key).bytes(),
        issuer: claims.required(CLAIM.issuer).text(),
        subject: claims.required(CLAIM.subject).text(),
        tree: optional(HEADER.tree)?.integer(),
        treeSize: claims.optional(CLAIM.treeSize)?.unsigned(),
      };
    });
  });
}

/** Returns whether the key that a message names has signed `payload`. Refuses if that key is not among `keys`. */
export function verifyMessage(message: Message, payload: Uint8Array, keys: PublicKey[]): boolean {
  const { keyId } = message.header;
  const named = keys.filter((key) => areEqual(key.id, keyId));
  if (named.length === 0) {
    throw new Refusal(
      `The signature names the key ${bytesToHex(keyId)}, which is not among your keys.`,
    );
  }
  const signed = encodeCbor(['Signature1', message.encodedHeader, new Uint8Array(), payload]);
  return named.some((key) => hasSigned(key, signed, message.signature));
}
