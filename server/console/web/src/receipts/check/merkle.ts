// The Merkle trees of RFC 9162, section 2.1.

import { sha256 } from '@noble/hashes/sha2.js';
import { concatBytes } from '@noble/hashes/utils.js';
import { Refusal } from './cbor';

export interface InclusionProof {
  size: bigint;
  index: bigint;
  path: Uint8Array[];
}

export function leafHash(...data: Uint8Array[]): Uint8Array {
  return sha256(concatBytes(Uint8Array.of(0), ...data));
}

function nodeHash(left: Uint8Array, right: Uint8Array): Uint8Array {
  return sha256(concatBytes(Uint8Array.of(1), left, right));
}

export function treeRoot(leaves: Uint8Array[]): Uint8Array {
  if (leaves.length <= 1) return leaves[0] ?? sha256(new Uint8Array());
  const split = 2 ** (31 - Math.clz32(leaves.length - 1));
  return nodeHash(treeRoot(leaves.slice(0, split)), treeRoot(leaves.slice(split)));
}

/** Computes the root that a proof leads to (section 2.1.3.2). */
export function rootFromInclusion(
  leaf: Uint8Array,
  { size, index, path }: InclusionProof,
): Uint8Array {
  const misfit = new Refusal('The inclusion proof does not fit a ledger of the stated size.');
  if (index >= size) throw misfit;
  let [position, last, hash] = [index, size - 1n, leaf];
  for (const sibling of path) {
    if (last === 0n) throw misfit;
    if (position % 2n === 1n || position === last) {
      hash = nodeHash(sibling, hash);
      while (position % 2n === 0n && position !== 0n) [position, last] = [position / 2n, last / 2n];
    } else {
      hash = nodeHash(hash, sibling);
    }
    [position, last] = [position / 2n, last / 2n];
  }
  if (last !== 0n) throw misfit;
  return hash;
}
