// Public keys in the format of signing.pub, and the signatures that they verify.

import * as ed25519 from '@noble/ed25519';
import { sha256, sha512 } from '@noble/hashes/sha2.js';
import { bytesToHex, concatBytes, utf8ToBytes } from '@noble/hashes/utils.js';
import { fromBase64 } from '../../api/typed';
import { Refusal } from './cbor';

// The library's default is `crypto.subtle`, which browsers withhold from plain HTTP on a host name.
ed25519.hashes.sha512 = sha512;

export interface PublicKey {
  /** The `kid` by which receipts name the key. */
  id: Uint8Array;
  bytes: Uint8Array;
}

const KEY_LINE = /^([^\s+]+)\+([0-9a-f]{8})\+([A-Za-z0-9+/]{44})$/;
const SIGNING_KEY_TYPE = 1;

/** Reads one key from each line that is not blank. */
export function parseKeys(text: string): PublicKey[] {
  // Trimming also removes a byte order mark.
  const lines = text.split(/\r\n?|\n/).map((line) => line.trim());
  const keys = lines.flatMap((line, index) => (line ? [parseKey(line, `Line ${index + 1}`)] : []));
  if (keys.length === 0) throw new Refusal('There is no key in this text.');
  return keys;
}

function parseKey(line: string, place: string): PublicKey {
  const [, name, id, base64] = KEY_LINE.exec(line) ?? [];
  if (!name || !base64) {
    throw new Refusal(
      `${place} is not a public key. A key has the form name+id+base64, as in signing.pub.`,
    );
  }
  const typed = fromBase64(base64);
  if (typed[0] !== SIGNING_KEY_TYPE)
    throw new Refusal(`${place} has a type of key that does not sign receipts.`);
  const key = {
    id: sha256(concatBytes(utf8ToBytes(`${name}\n`), typed)).slice(0, 4),
    bytes: typed.slice(1),
  };
  if (bytesToHex(key.id) !== id)
    throw new Refusal(`${place} is damaged: the key does not match its id.`);
  if (!isStrong(key.bytes)) throw new Refusal(`${place} is not a usable Ed25519 key.`);
  return key;
}

function isStrong(bytes: Uint8Array): boolean {
  try {
    return !ed25519.Point.fromBytes(bytes).isSmallOrder();
  } catch {
    return false;
  }
}

export function hasSigned(key: PublicKey, message: Uint8Array, signature: Uint8Array): boolean {
  return ed25519.verify(signature, message, key.bytes, { zip215: false });
}
