// Runs the client against a real server, and compares its answers with a plain intersection.
// tests/psi/test_client.py starts that server, makes the offers, and sets the variables that this file reads.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import grpc from "@grpc/grpc-js";
import { Partner } from "./client.mjs";

const { PSI_ADDRESS, PSI_CREDENTIAL, PSI_CA, PSI_KEYS, PSI_PROTO, PSI_ROWS } = process.env;
const linesOf = (path) => readFileSync(path, "utf8").trim().split("\n");

const PEOPLE = { name: "people", normalize: "text" };
const PASSPORTS = { name: "passports", normalize: "alphanumeric" };
const NUMBERS = { name: "numbers", normalize: "digits" };

/** The rows that the server offers, as an ordinary query returns them. The names are in lower case. */
const ROWS = linesOf(PSI_ROWS).map((line) => JSON.parse(line));

/** Names of which the server has some in every chunk. */
const names = (length, first = 0) => Array.from({ length }, (_, index) => `åsa ${first + index}`);

/** The plain intersection of some names with the offer `people`. */
function intersection(asked) {
  const matches = new Map();
  for (const { name, ...metadata } of ROWS) {
    if (asked.includes(name)) matches.set(name, [...(matches.get(name) ?? []), metadata]);
  }
  assert.ok(matches.size > 0 && matches.size < asked.length, "a test needs both matches and misses");
  return matches;
}

/** Connects for one test. `intercept` sees each response before the client does, and may change or replace it. */
function connect(context, { intercept = () => {}, ...options } = {}) {
  const listener = { onReceiveMessage: (message, next) => next(intercept(message) ?? message) };
  const interceptor = (callOptions, nextCall) =>
    new grpc.InterceptingCall(nextCall(callOptions), { start: (metadata, _, next) => next(metadata, listener) });
  const partner = new Partner({
    address: PSI_ADDRESS,
    credential: PSI_CREDENTIAL,
    ca: readFileSync(PSI_CA),
    trustedKeys: linesOf(PSI_KEYS),
    signer: { name: "customs.example/psi", secretKey: randomBytes(32) },
    proto: PSI_PROTO,
    grpcOptions: { interceptors: [interceptor], "grpc.enable_http_proxy": 0 },
    ...options,
  });
  context.after(() => partner.close());
  return partner;
}

test("a lookup of three chunks finds the intersection and its metadata", async (context) => {
  // With three leaves the tree is unbalanced, so the paths have different lengths.
  const asked = names(2 * 512 + 9);
  const { matches, receipt } = await connect(context).lookup(PEOPLE, asked);
  assert.deepEqual(matches, intersection(asked));
  assert.equal(matches.get("åsa 0").length, 2);
  assert.ok(receipt.length > 0);
});

test("both sides normalise alike", async (context) => {
  const partner = connect(context);
  const people = await partner.lookup(PEOPLE, [" A\u030aSA\u00a0\t３ ", "åsa 3", "åsa3", " "]);
  assert.deepEqual(people.matches, intersection(["åsa 3", "åsa3"]));
  // These offers have no metadata.
  const passports = await partner.lookup(PASSPORTS, ["ｎｏ 3", "NO-4"]);
  assert.deepEqual(passports.matches, new Map([["no3", []]]));
  const numbers = await partner.lookup(NUMBERS, ["+(１) 2", "13"]);
  assert.deepEqual(numbers.matches, new Map([["12", []]]));
});

test("a stream verifies one proof for several pipelined requests", async (context) => {
  let largestBatch = 0;
  const intercept = ({ evaluated }) => {
    largestBatch = Math.max(largestBatch, evaluated?.sequences.length ?? 0);
  };
  // The small requests wait while the first is evaluated. That depends on timing, so the test allows several rounds.
  const lists = [names(64), ...Array.from({ length: 12 }, (_, index) => names(1 + (index % 4), 100 + 4 * index))];
  const rounds = 20;
  await connect(context, { intercept }).stream(PEOPLE, rounds * lists.flat().length, async (ask) => {
    for (let round = 0; round < 2 || (round < rounds && largestBatch < 2); round++) {
      assert.deepEqual(await ask(lists), intersection(lists.flat()));
    }
  });
  assert.ok(largestBatch > 1, "no proof has covered more than one request");
  context.diagnostic(`the largest batch had ${largestBatch} requests`);
});

test("a deferred request is sent again", async (context) => {
  // An idle server defers nothing, so the test replaces its first answer.
  let deferred;
  const intercept = ({ evaluated }) => {
    if (!evaluated || deferred) return undefined;
    deferred = { sequences: evaluated.sequences, retryAfterMs: 20 };
    return { part: "deferred", deferred };
  };
  const lists = [names(4), names(5, 4)];
  await connect(context, { intercept }).stream(PEOPLE, 2 * lists.flat().length, async (ask) => {
    assert.deepEqual(await ask(lists), intersection(lists.flat()));
  });
  assert.ok(deferred);
});

test("a count of two chunks gives the size of the intersection", async (context) => {
  const asked = names(512 + 9);
  const { count } = await connect(context).count(PEOPLE, asked);
  assert.equal(count, intersection(asked).size);
});

/** Runs a small lookup in which `change` alters each message of one kind, and expects it to fail. */
function assertRejected(context, part, change, message) {
  const intercept = (response) => {
    if (response.part === part) change(response[part]);
  };
  return assert.rejects(connect(context, { intercept }).lookup(PEOPLE, names(2)), { message });
}

test("noble rejects a changed proof", (context) => {
  const change = ({ proof }) => {
    proof[0] ^= 1;
  };
  return assertRejected(context, "evaluated", change, "proof verification failed");
});

test("noble rejects valid points in another order", (context) => {
  const change = (answer) => {
    answer.points = Buffer.concat([answer.points.subarray(32), answer.points.subarray(0, 32)]);
  };
  return assertRejected(context, "evaluated", change, "proof verification failed");
});

test("a changed set is rejected", (context) => {
  const change = ({ entries }) => {
    entries[0] ^= 1;
  };
  return assertRejected(context, "entries", change, /does not have the hash/);
});

test("a changed reply is rejected", (context) => {
  const change = (opened) => {
    opened.commitment = opened.commitment.replace('"city"', '"town"');
  };
  return assertRejected(context, "opened", change, /signature of the note is wrong/);
});

test("the signed reply of another run is rejected", async (context) => {
  let earlier;
  const change = (opened) => {
    earlier ??= opened.commitment;
    opened.commitment = earlier;
  };
  await connect(context, { intercept: ({ opened }) => opened && change(opened) }).lookup(PEOPLE, names(2));
  await assertRejected(context, "opened", change, /belongs to another question/);
});

test("a reply of an unknown key is rejected", async (context) => {
  await assert.rejects(connect(context, { trustedKeys: [] }).lookup(PEOPLE, names(2)), /is not trusted/);
});

test("a refusal of the server reaches the caller", async (context) => {
  const asked = connect(context).lookup({ ...PEOPLE, normalize: "exact" }, names(2));
  await assert.rejects(asked, { details: /normalised by the rule `text`/ });
});
