// What both sides of a private set intersection commit with: signed notes (C2SP) and a Merkle tree (RFC 9162).
import { createHash } from "node:crypto";
import { ed25519 } from "@noble/curves/ed25519.js";

/** The first byte of a key that signs notes with Ed25519. */
const ED25519 = Buffer.of(1);

/** @param {...(Uint8Array | string)} parts */
export function sha256(...parts) {
  return parts.reduce((hash, part) => hash.update(part), createHash("sha256")).digest();
}

/**
 * Signs a statement, as a note of three lines: its kind, the signer's key, and JSON.
 *
 * @param {string} kind
 * @param {object} statement
 * @param {{name: string, secretKey: Uint8Array}} signer
 * @returns {{note: string, digest: string}} The digest is how the other side names the statement.
 */
export function signNote(kind, statement, { name, secretKey }) {
  const key = Buffer.concat([ED25519, ed25519.getPublicKey(secretKey)]);
  const id = sha256(`${name}\n`, key).subarray(0, 4);
  const json = JSON.stringify(statement);
  const text = `${kind}\n${name}+${id.toString("hex")}+${key.toString("base64")}\n${json}\n`;
  const signature = Buffer.concat([id, ed25519.sign(Buffer.from(text), secretKey)]);
  return { note: `${text}\n— ${name} ${signature.toString("base64")}\n`, digest: sha256(json).toString("hex") };
}

/**
 * Returns the statement of a note that a trusted key has signed, and throws for any other note.
 *
 * @param {string} kind
 * @param {string} note
 * @param {string[]} trustedKeys Keys in the form `name+id+base64`.
 */
export function verifyNote(kind, note, trustedKeys) {
  const [first, signer, json, gap, ...signatures] = note.split("\n");
  if (first !== kind || gap !== "") throw new Error(`the note is not a ${kind}`);
  if (!trustedKeys.includes(signer)) throw new Error(`the key ${signer} is not trusted`);
  // Base64 may contain further plus signs.
  const [name, id, ...rest] = signer.split("+");
  const key = Buffer.from(rest.join("+"), "base64");
  const prefix = `— ${name} `;
  const signature = signatures
    .filter((line) => line.startsWith(prefix))
    .map((line) => Buffer.from(line.slice(prefix.length), "base64"))
    .find((bytes) => bytes.length === 68 && bytes.toString("hex", 0, 4) === id);
  const text = Buffer.from(`${kind}\n${signer}\n${json}\n`);
  const isSigned =
    signature && key[0] === ED25519[0] && ed25519.verify(signature.subarray(4), text, key.subarray(1), { zip215: false });
  if (!isSigned) throw new Error("the signature of the note is wrong");
  return JSON.parse(json);
}

/**
 * The root of a tree of one or more leaves, and the inclusion proof of each leaf (RFC 9162, section 2.1).
 *
 * @param {Uint8Array[]} leaves
 * @returns {{root: Buffer, paths: Buffer[][]}}
 */
export function merkleTree(leaves) {
  if (leaves.length === 1) return { root: sha256(Buffer.of(0), leaves[0]), paths: [[]] };
  let split = 1;
  while (2 * split < leaves.length) split *= 2;
  const [left, right] = [merkleTree(leaves.slice(0, split)), merkleTree(leaves.slice(split))];
  return {
    root: sha256(Buffer.of(1), left.root, right.root),
    paths: [...left.paths.map((path) => [...path, right.root]), ...right.paths.map((path) => [...path, left.root])],
  };
}
