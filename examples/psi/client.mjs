// Asks a Retrograph server which elements of a list it has too, or how many, without showing it the list.
//
//     const partner = new Partner({
//       address: "partner.example:7688",
//       credential: "officer:password",
//       trustedKeys: ["name+id+base64"], // from the partner's signing.pub
//       signer: { name: "customs.example", secretKey }, // 32 secret bytes of Ed25519
//     });
//     const offer = { name: "people", normalize: "text" }; // as `CALL psi.offers()` lists it
//     const { matches } = await partner.lookup(offer, ["Viktor Marlow", "A stranger"]);
//     partner.close();
//
// This client does not resume an interrupted run, and it returns the receipt of a run without verifying it.
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { gcmsiv } from "@noble/ciphers/aes.js";
import { ristretto255, ristretto255_hasher, ristretto255_oprf } from "@noble/curves/ed25519.js";
import { merkleTree, sha256, signNote, verifyNote } from "./commitments.mjs";

const { voprf } = ristretto255_oprf;
const { Point } = ristretto255;

const PROTO = fileURLToPath(new URL("../../server/proto/proto/retrograph/v1/psi.proto", import.meta.url));
const COUNT_DOMAIN = "retrograph-psi-v1-count-ristretto255_XMD:SHA-512_R255MAP_RO_";
const POINT_BYTES = 32;
const CHUNK_POINTS = 512;
const TAG_BYTES = 16;
const SET_BYTES_MAX = 2 ** 30;
const DEFERRAL_MS_MAX = 60_000;

/**
 * @typedef {{name: string, normalize: keyof typeof RULES}} Offer
 * @typedef {Map<string, Record<string, unknown>[]>} Matches The rows of metadata for each normalised element that matches.
 * @typedef {{input: Buffer, blind: Uint8Array, blinded: Uint8Array}} Blinded One element in a lookup or a stream.
 */

/** @param {string} text */
const fold = (text) => text.normalize("NFKC").toLowerCase();

/** The rules by which both sides normalise their elements. The class `\s` is not quite Unicode's white space. */
const RULES = {
  exact: (/** @type {string} */ text) => text,
  text: (/** @type {string} */ text) => (fold(text).match(/\P{White_Space}+/gu) ?? []).join(" "),
  alphanumeric: (/** @type {string} */ text) => fold(text).replace(/[^\p{Alphabetic}\p{N}]/gu, ""),
  digits: (/** @type {string} */ text) => text.normalize("NFKC").replace(/[^0-9]/g, ""),
};

/** A server that has made offers to the tenant of our user. */
export class Partner {
  #client;
  #metadata = new grpc.Metadata();
  #trustedKeys;
  #signer;

  /**
   * @param {object} options
   * @param {string} options.address The host and port of gRPC, which must use TLS.
   * @param {string} options.credential The login, as `user:password`.
   * @param {string[]} options.trustedKeys The keys that may sign the server's reply.
   * @param {{name: string, secretKey: Uint8Array}} options.signer The key that signs our questions.
   * @param {Buffer} [options.ca] The authorities of the server's certificate in PEM, if not the usual ones.
   * @param {string} [options.proto] The path of psi.proto, if this file is outside the repository.
   * @param {grpc.ClientOptions} [options.grpcOptions]
   */
  constructor({ address, credential, trustedKeys, signer, ca, proto = PROTO, grpcOptions }) {
    const definition = loadSync(proto, { longs: Number, defaults: true, oneofs: true });
    const { Psi } = /** @type {any} */ (grpc.loadPackageDefinition(definition)).retrograph.v1;
    this.#client = new Psi(address, grpc.credentials.createSsl(ca), grpcOptions);
    this.#metadata.set("authorization", `Basic ${Buffer.from(credential).toString("base64")}`);
    this.#trustedKeys = trustedKeys;
    this.#signer = signer;
  }

  /**
   * Learns which of the texts the partner has, with their metadata.
   *
   * @param {Offer} offer
   * @param {string[]} texts
   * @returns {Promise<{matches: Matches, receipt: Buffer}>}
   */
  async lookup(offer, texts) {
    const chunks = split(blind(selectors(offer, texts)), CHUNK_POINTS);
    const { root, paths } = merkleTree(chunks.map(pointsOf));
    return this.#run(offer, "lookup", chunks.flat().length, root, async (run) => {
      const matches = new Map();
      // A chunk may be sent only after the one before it is evaluated.
      for (const [index, chunk] of chunks.entries()) {
        for await (const answer of run.evaluate([{ points: pointsOf(chunk), path: paths[index] }])) {
          for (const [element, rows] of run.matches(chunk, answer)) matches.set(element, rows);
        }
      }
      return { matches };
    });
  }

  /**
   * Opens a run whose elements are chosen while it is open. Each call of `ask` sends its lists at once, as one request
   * each, and must be awaited before the next. A list has at most 512 texts.
   *
   * @param {Offer} offer
   * @param {number} elementsMax How many elements to reserve in the quota. Unused ones are returned at the end.
   * @param {(ask: (lists: string[][]) => Promise<Matches>) => Promise<void>} use
   * @returns {Promise<{receipt: Buffer}>}
   */
  async stream(offer, elementsMax, use) {
    return this.#run(offer, "stream", elementsMax, null, async (run) => {
      await use(async (lists) => {
        const requests = lists.map((texts) => blind(selectors(offer, texts)));
        const matches = new Map();
        for await (const answer of run.evaluate(requests.map((items) => ({ points: pointsOf(items) })))) {
          // The server makes one proof for all requests that were waiting when it began the batch.
          const items = answer.indices.flatMap((index) => requests[index]);
          for (const [element, rows] of run.matches(items, answer)) matches.set(element, rows);
        }
        return matches;
      });
      return {};
    });
  }

  /**
   * Learns only how many of the texts the partner has. This is not RFC 9497: all elements are blinded with one factor, so
   * that it can be removed after the server has reordered them, and the answer has no proof.
   *
   * @param {Offer} offer
   * @param {string[]} texts
   * @returns {Promise<{count: number, receipt: Buffer}>}
   */
  async count(offer, texts) {
    const factor = Point.Fn.fromBytes(voprf.generateKeyPair().secretKey);
    const blinded = selectors(offer, texts).map((selector) =>
      ristretto255_hasher.hashToCurve(selector, { DST: COUNT_DOMAIN }).multiply(factor).toBytes(),
    );
    const chunks = split(blinded, CHUNK_POINTS).map((chunk) => Buffer.concat(chunk));
    const { root, paths } = merkleTree(chunks);
    return this.#run(offer, "count", blinded.length, root, async (run) => {
      for (const [index, points] of chunks.entries()) {
        // The answers are empty, because the server withholds the points until it has all of them.
        for await (const _ of run.evaluate([{ points, path: paths[index] }]));
      }
      const shuffled = await run.receiveBytes("shuffled", "points", blinded.length * POINT_BYTES);
      const inverse = Point.Fn.inv(factor);
      const unblinded = splitBytes(shuffled, POINT_BYTES).map((point) => Point.fromBytes(point).multiply(inverse));
      return { count: unblinded.filter((point) => run.entry(sha256(point.toBytes()))).length };
    });
  }

  /** Closes the connection. */
  close() {
    this.#client.close();
  }

  /**
   * Opens a run, lets `ask` send its points, and closes it.
   *
   * @template {object} T
   * @param {Offer} offer
   * @param {"lookup" | "stream" | "count"} mode
   * @param {number} elements
   * @param {Buffer | null} root
   * @param {(run: Run) => Promise<T>} ask
   * @returns {Promise<T & {receipt: Buffer}>}
   */
  async #run({ name, normalize }, mode, elements, root, ask) {
    const id = randomBytes(16).toString("hex");
    const statement = { run: id, offer: name, mode, normalize, elements, root: root?.toString("hex") ?? null };
    const question = signNote("retrograph-psi/v1 question", statement, this.#signer);
    const call = this.#client.Intersect(this.#metadata);
    try {
      const run = new Run(call);
      await run.open(question, this.#trustedKeys);
      const result = await ask(run);
      return { ...result, receipt: await run.close() };
    } catch (error) {
      // The server then ends the run, and returns what it has not evaluated to the quota.
      call.cancel();
      throw error;
    }
  }
}

/** The messages of one call. */
class Run {
  #call;
  #responses;
  #sequence = 0;
  /** @type {{publicKey: string, metadata: string[]}} */
  #reply = { publicKey: "", metadata: [] };
  /** @type {Map<string, Buffer>} The server's set: the encrypted metadata for each tag in hexadecimal. */
  #entries = new Map();

  /** @param {grpc.ClientDuplexStream<object, any>} call */
  constructor(call) {
    // Errors reach us through the iterator. Without a listener, one that nobody waits for would end the process.
    this.#call = call.on("error", () => {});
    this.#responses = call[Symbol.asyncIterator]();
  }

  /**
   * Sends the question, verifies the reply, and receives the set to which the reply commits.
   *
   * @param {{note: string, digest: string}} question
   * @param {string[]} trustedKeys
   */
  async open(question, trustedKeys) {
    this.#call.write({ open: { commitment: question.note } });
    const { opened } = await this.#receive("opened");
    const reply = verifyNote("retrograph-psi/v1 reply", opened.commitment, trustedKeys);
    if (reply.question !== question.digest) throw new Error("the reply belongs to another question");
    const size = reply.entries * reply.entryBytes;
    if (!(reply.entryBytes >= TAG_BYTES && size <= SET_BYTES_MAX)) throw new Error("the size of the set is out of range");
    const set = await this.receiveBytes("entries", "entries", size);
    if (sha256(set).toString("hex") !== reply.hash) throw new Error("the set does not have the hash of the reply");
    for (const entry of splitBytes(set, reply.entryBytes)) {
      this.#entries.set(entry.toString("hex", 0, TAG_BYTES), entry.subarray(TAG_BYTES));
    }
    this.#reply = reply;
  }

  /**
   * Sends requests without waiting between them, repeats those that are deferred, and yields each answer with the indices
   * of the requests that it covers.
   *
   * @param {{points: Buffer, path?: Buffer[]}[]} requests
   * @returns {AsyncGenerator<{indices: number[], points: Buffer, proof: Buffer}>}
   */
  async *evaluate(requests) {
    /** @type {Map<number, number>} The index of the request for each unanswered sequence number. */
    const pending = new Map();
    const send = (/** @type {number} */ index) => {
      pending.set(this.#sequence, index);
      this.#call.write({ points: { ...requests[index], sequence: this.#sequence++ } });
    };
    const settle = (/** @type {number} */ sequence) => {
      const index = pending.get(sequence);
      if (index === undefined) throw new Error(`the server has answered request ${sequence}, which is not pending`);
      pending.delete(sequence);
      return index;
    };
    for (const index of requests.keys()) send(index);
    while (pending.size > 0) {
      const { evaluated, deferred } = await this.#receive("evaluated", "deferred");
      const indices = (evaluated ?? deferred).sequences.map(settle);
      if (evaluated) {
        yield { indices, points: evaluated.points, proof: evaluated.proof };
      } else {
        await sleep(Math.min(deferred.retryAfterMs, DEFERRAL_MS_MAX));
        indices.forEach(send);
      }
    }
  }

  /**
   * Verifies the proof of an answer under the key of the reply, and finds the elements in the server's set.
   *
   * @param {Blinded[]} items
   * @param {{points: Buffer, proof: Buffer}} answer
   * @returns {Matches}
   */
  matches(items, { points, proof }) {
    if (points.length !== items.length * POINT_BYTES) throw new Error("the answer has a wrong number of points");
    const batch = splitBytes(points, POINT_BYTES).map((evaluated, index) => ({ ...items[index], evaluated }));
    const outputs = voprf.finalizeBatch(batch, Buffer.from(this.#reply.publicKey, "hex"), proof);
    const named = (/** @type {unknown[]} */ row) =>
      Object.fromEntries(this.#reply.metadata.map((column, index) => [column, row[index]]));
    const matches = new Map();
    for (const [index, output] of outputs.entries()) {
      const sealed = this.entry(output);
      if (sealed) matches.set(items[index].input.toString(), decrypt(sealed, output).map(named));
    }
    return matches;
  }

  /**
   * The rest of the entry whose tag is the beginning of a hash, if the set has one.
   *
   * @param {Uint8Array} hash
   */
  entry(hash) {
    return this.#entries.get(Buffer.from(hash).toString("hex", 0, TAG_BYTES));
  }

  /**
   * Joins bytes that the server sends in several messages.
   *
   * @param {string} part
   * @param {string} field
   * @param {number} size
   */
  async receiveBytes(part, field, size) {
    const pieces = [];
    for (let left = size; left > 0; ) {
      const piece = (await this.#receive(part))[part][field];
      if (piece.length === 0 || piece.length > left) throw new Error(`a message "${part}" has a wrong size`);
      pieces.push(piece);
      left -= piece.length;
    }
    return Buffer.concat(pieces);
  }

  /** @returns {Promise<Buffer>} The server's receipt. */
  async close() {
    this.#call.end({ close: {} });
    const { closed } = await this.#receive("closed");
    if (!(await this.#responses.next()).done) throw new Error('the server has sent a message after "closed"');
    return closed.receipt;
  }

  /** @param {...string} parts What the next message may be. */
  async #receive(...parts) {
    const { value } = await this.#responses.next();
    if (!parts.includes(value?.part)) throw new Error(`expected ${parts.join(" or ")}, not ${value?.part ?? "the end"}`);
    return value;
  }
}

/**
 * The distinct normalised elements of a list, in UTF-8. A text of which nothing is left is dropped.
 *
 * @param {Offer} offer
 * @param {string[]} texts
 */
function selectors(offer, texts) {
  const distinct = new Set(texts.map(RULES[offer.normalize]));
  distinct.delete("");
  if (distinct.size === 0) throw new Error("the list has no element");
  return Array.from(distinct, (text) => Buffer.from(text));
}

/**
 * @param {Buffer[]} inputs
 * @returns {Blinded[]}
 */
function blind(inputs) {
  return inputs.map((input) => ({ input, ...voprf.blind(input) }));
}

/** @param {Blinded[]} items */
function pointsOf(items) {
  return Buffer.concat(items.map((item) => item.blinded));
}

/**
 * The rows of metadata of an entry. The key is the second half of the OPRF's output, and the nonce is zero.
 *
 * @param {Buffer} sealed
 * @param {Uint8Array} output
 * @returns {unknown[][]}
 */
function decrypt(sealed, output) {
  if (sealed.length === 0) return [];
  return JSON.parse(Buffer.from(gcmsiv(output.subarray(32), new Uint8Array(12)).decrypt(sealed)).toString());
}

/**
 * @template T
 * @param {T[]} items
 * @param {number} size
 */
function split(items, size) {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));
}

/**
 * @param {Buffer} bytes
 * @param {number} size
 */
function splitBytes(bytes, size) {
  return Array.from({ length: bytes.length / size }, (_, at) => bytes.subarray(at * size, (at + 1) * size));
}
