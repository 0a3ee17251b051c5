// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { Reader, Writer } from "../../../transport/rpc/encoding.ts";
import { operation, OPERATIONS, REFUSED } from "../core/operation.ts";
import { EXECUTE, REPLICATE } from "./methods.ts";

const record = (type, fields) =>
  fc.record(fields).map((values) => ({ ...type && { type }, ...values }));
const text = fc.oneof(
  fc.string({ size: "medium" }),
  fc.string({ unit: "binary" }),
  fc.constantFrom("\ud800", "é".repeat(5_000)),
);
const [nat, time, flag] = [
  fc.maxSafeNat().map((n) => n % 2 ** 52),
  fc.integer({ min: 1 }),
  fc.boolean(),
];
const optional = (value) => fc.option(value, { nil: undefined });
const list = (item) => fc.array(item, { maxLength: 3 });
const request = optional(
  fc.oneof(fc.tuple(fc.constantFrom("a 1", "b 2"), nat, nat), fc.constant(['["id"]', 1, 1])),
);
const write = fc.oneof(
  fc.tuple(text, fc.option(text)),
  fc.tuple(text, fc.oneof(text, fc.constant(0)), time),
);
const change = record("", {
  epoch: fc.nat(9),
  timeMs: nat,
  writes: list(write),
  request,
  result: optional(fc.option(text)),
});
const previous = record("", { position: nat, epoch: fc.nat(9) });
const snapshot = fc.tuple(nat, nat);
const timelines = list(record("", { id: text, parent: text, fork: previous, version: nat }));
const replicaRequest = fc.oneof(
  record("append", {
    to: text,
    inSync: flag,
    epoch: nat.map((n) => n + 9),
    previous,
    changes: list(change),
    commitIndex: nat,
  })
    .map((one) => ({
      ...one,
      changes: one.changes.map((change, i) => ({
        ...change,
        position: one.previous.position + i + 1,
      })),
    })),
  record("snapshot", {
    to: text,
    epoch: nat,
    snapshot,
    from: previous,
    timeMs: nat,
    bytes: fc.constant(0),
  }),
  record("chunk", {
    to: text,
    snapshot,
    index: nat,
    isLast: flag,
    commitIndex: nat,
    clients: fc.constant([]),
    entries: list(fc.oneof(fc.tuple(text, text, nat), fc.tuple(text, text, nat, time))),
  }),
);
const replicaResponse = fc.oneof(
  record("ack", {
    matchIndex: optional(nat),
    commitIndex: nat,
    isComplete: flag,
    snapshot,
    handoffVersion: optional(nat),
  }),
  record("missing", { version: nat }),
  record("fenced", { epoch: nat }),
);
const envelope = (body) =>
  record("", {
    partition: fc.nat(4_096),
    version: nat,
    body,
    generation: optional(fc.nat(2 ** 30)),
  });
const CODECS = {
  operations: [
    EXECUTE.request,
    envelope(
      record("", {
        type: fc.constantFrom(...OPERATIONS),
        key: text,
        text: fc.option(text),
        argument: fc.integer(),
        ttlMs: nat,
        leaderOnly: flag,
        isFirstAttempt: flag,
        policyVersion: fc.constantFrom(0, 1, 2 ** 48 + 1),
        request,
        stamp: optional(
          record("", {
            client: fc.constantFrom("a 1", "b 2"),
            epoch: nat,
            generation: nat,
            sequence: nat,
            after: nat,
          }),
        ),
      }),
    ),
  ],
  results: [
    EXECUTE.response,
    fc.oneof(
      record("done", { result: optional(fc.option(text)), position: nat, epoch: nat }),
      record("done", { result: text, position: nat, epoch: nat, isUnlogged: fc.constant(true) }),
      record("value", {
        text: fc.option(text),
        position: nat,
        expiresAtMs: fc.oneof(time, fc.constant(Infinity)),
      }),
      record("page", { entries: list(fc.tuple(text, text)), cursor: nat }),
      record("survey", {
        entries: list(fc.tuple(text, text)),
        remaining: list(record("", { partition: nat, cursor: nat })),
      }),
      fc.constantFrom(...Object.values(REFUSED)),
    ),
  ],
  "replication requests": [REPLICATE.request, envelope(replicaRequest)],
  "appends of a loaded log": [
    REPLICATE.request,
    envelope(
      fc.tuple(replicaRequest.filter(({ type }) => type === "append"), previous)
        .map(([append, loadedEnd]) => ({ ...append, loadedEnd })),
    ),
  ],
  "replication responses": [REPLICATE.response, replicaResponse],
};

function encode(codec, messages) {
  const chunks = [];
  const writer = new Writer((bytes) => chunks.push(bytes));
  for (const message of messages) writer.begin(), codec.write(writer, message), writer.end();
  writer.flush();
  return Buffer.concat(chunks);
}

function decode(codec, bytes, step = bytes.length) {
  const [reader, messages] = [new Reader(), []];
  for (let at = 0; at < bytes.length; at += step) {
    reader.push(bytes.subarray(at, at + step), () => messages.push(codec.read(reader)));
  }
  return structuredClone(messages); // as plain objects
}

describe("the store's wire format", () => {
  for (const [name, [codec, message]] of Object.entries(CODECS)) {
    it(`decodes ${name} however they are cut, and survives damage`, async () => {
      await fc.assert(
        fc.property(
          fc.array(message, { minLength: 1 }),
          fc.integer({ min: 1, max: 999 }),
          fc.nat(255),
          (sent, step, byte) => {
            const bytes = encode(codec, sent);
            assertEquals(decode(codec, bytes, step), sent);
            bytes[step % bytes.length] = byte;
            try {
              decode(codec, bytes);
            } catch (error) {
              assert(error instanceof RangeError || error instanceof SyntaxError, String(error));
            }
          },
        ),
        { seed: 1, numRuns: 150 },
      );
    });
  }

  it("keeps more clients apart than its symbol table holds", () => {
    const sent = Array.from(
      { length: 6_000 },
      (_, i) => ({
        partition: 0,
        version: 0,
        generation: 1,
        body: { ...operation("set", ""), request: [`${i % 2 && i % 3_001}`, 1, 1] },
      }),
    );
    assertEquals(decode(EXECUTE.request, encode(EXECUTE.request, sent)), sent);
  });

  it("decodes an operation of a later release as unknown", () => {
    const bytes = encode(EXECUTE.request, [{
      partition: 0,
      version: 0,
      body: operation("get", ""),
    }]);
    bytes[13] = OPERATIONS.length << 2;
    assertEquals(decode(EXECUTE.request, bytes)[0].body, undefined);
  });

  it("carries timelines, with or without a loaded end, and refuses malformed ones", async () => {
    const { request: codec } = REPLICATE;
    const comparison = fc.record(
      { loadedEnd: previous, timelines },
      { requiredKeys: ["timelines"] },
    );
    const requests = envelope(replicaRequest.filter(({ type }) => type !== "chunk"));
    const malformed = fc.constantFrom({}, [null], [{ id: "a", parent: "", fork: {}, version: 0 }]);
    await fc.assert(fc.property(requests, comparison, malformed, (one, more, timelines) => {
      const sent = { ...one, body: { ...one.body, ...more } };
      const [{ body }] = decode(codec, encode(codec, [sent]));
      assertEquals(JSON.parse(JSON.stringify(body)), JSON.parse(JSON.stringify(sent.body)));
      const bytes = encode(codec, [{ ...one, body: { ...one.body, timelines } }]);
      assertThrows(() => decode(codec, bytes), Error, "the timelines are invalid");
    }));
  });
});
