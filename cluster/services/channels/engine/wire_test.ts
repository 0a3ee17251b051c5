// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { Reader, Writer } from "../../../../transport/rpc/encoding.ts";
import { HELLO, PUBLISH, SUBSCRIBE } from "./wire.ts";

const text = fc.oneof(
  fc.string({ size: "medium" }),
  fc.string({ unit: "binary" }),
  fc.constant("\ud800"),
);
const record = (fields) => fc.record(fields).map((value) => ({ ...value }));
const requestsOf = (method, values) => values.map((value) => [method.request, value]);
const requests = fc.oneof(
  requestsOf(HELLO, record({ cluster: text, addr: text, hasPublished: fc.boolean() })),
  requestsOf(SUBSCRIBE, fc.array(fc.tuple(text, fc.nat()))),
  requestsOf(
    PUBLISH,
    fc.array(record({
      channel: fc.oneof(text, fc.constant("news")),
      text: fc.jsonValue().map((value) => JSON.stringify(value)),
    })),
  ),
);

function encode(codec, value) {
  const chunks = [];
  const writer = new Writer((bytes) => chunks.push(bytes));
  writer.begin();
  codec.write(writer, value);
  writer.end();
  writer.flush();
  return Buffer.concat(chunks).subarray(4);
}

function decode(codec, bytes) {
  const frame = Buffer.concat([Buffer.alloc(4), bytes]);
  frame.writeUInt32LE(bytes.length);
  const reader = new Reader();
  let value;
  reader.push(frame, () => value = codec.read(reader));
  return value;
}

describe("the codecs of channels", () => {
  it("round-trip every request, and refuse each truncation of it", async () => {
    await fc.assert(fc.property(requests, fc.nat(), ([codec, value], at) => {
      const bytes = encode(codec, value);
      assertEquals(decode(codec, bytes), value);
      assertThrows(() => decode(codec, bytes.subarray(0, at % bytes.length)), RangeError);
    }));
  });

  it("read damaged bytes as a well-formed request, or throw a RangeError", async () => {
    const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1 });
    await fc.assert(
      fc.property(requests, damage, ([codec, value], changes) => {
        const bytes = encode(codec, value);
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        let read;
        try {
          read = decode(codec, bytes);
        } catch (error) {
          return assert(error instanceof RangeError, String(error));
        }
        assertEquals(decode(codec, encode(codec, read)), read);
      }),
      { numRuns: 1_000 },
    );
  });

  it("append the messages' numbers to their texts", async () => {
    const codec = PUBLISH.request, sequences = fc.array(fc.maxSafeNat(), { minLength: 1 });
    await fc.assert(fc.property(text, fc.maxSafeNat(), sequences, (text, origin, sequences) => {
      const plain = encode(codec, sequences.map(() => ({ channel: "c", text })));
      const numbered = sequences.map((sequence) => ({ channel: "c", text, origin, sequence }));
      const bytes = encode(codec, numbered);
      assertEquals([decode(codec, bytes), bytes.subarray(0, plain.length)], [numbered, plain]);
    }));
  });

  it("append the orders of clients' messages to those numbers", async () => {
    const codec = PUBLISH.request, order = fc.tuple(fc.string(), fc.maxSafeNat());
    await fc.assert(
      fc.property(
        order,
        order,
        fc.array(fc.nat(2), { minLength: 1 }),
        fc.nat(),
        fc.nat(255),
        (a, b, picks, at, byte) => {
          const numbered = picks.map((_, sequence) => ({
            channel: "c",
            text: "1",
            origin: 1,
            sequence,
          }));
          const ordered = numbered.map((one, i) =>
            picks[i] ? { ...one, order: [a, b][picks[i] - 1] } : one
          );
          const [plain, bytes] = [encode(codec, numbered), encode(codec, ordered)];
          assertEquals([decode(codec, bytes), bytes.subarray(0, plain.length)], [ordered, plain]);
          bytes[at % bytes.length] = byte;
          try {
            decode(codec, bytes);
          } catch (error) {
            assert(error instanceof RangeError, String(error));
          }
        },
      ),
      { seed: 1 },
    );
  });

  it("refuse subscriptions beyond their bounds", () => {
    const codec = SUBSCRIBE.request;
    for (const counts of [[["x".repeat(201), 1]], new Array(100_001).fill(["x", 1])]) {
      assertThrows(() => decode(codec, encode(codec, counts)), RangeError);
    }
  });
});
