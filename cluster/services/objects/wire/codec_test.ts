// @ts-nocheck: test code
import { assertEquals, assertInstanceOf, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { Decoder, Encoder } from "./codec.ts";
import { type Message, MESSAGES } from "./messages.ts";

const text = fc.oneof(fc.string({ size: "medium" }), fc.string({ unit: "binary" }));
const number = fc.maxSafeNat();
const FIELDS = {
  number,
  text,
  trailingText: text,
  flag: fc.boolean(),
  data: fc.oneof(text, fc.uint8Array()),
  numbers: fc.array(number),
  texts: fc.array(text),
};
const messages = fc.array(
  fc.oneof(
    ...Object.entries(MESSAGES).map(([type, fields]) =>
      fc.record(
        Object.fromEntries(
          Object.entries(fields).map(([name, kind]) => [name, FIELDS[kind as "text"]]),
        ),
      )
        .map((values) => ({ type, ...values }) as Message)
    ),
  ),
  { minLength: 1 },
);

describe("objects: message codec", () => {
  it("round-trips messages, however the stream is chunked", async () => {
    const [encoder, decoder] = [new Encoder(), new Decoder()];
    await fc.assert(
      fc.property(messages, fc.integer({ min: 1, max: 99 }), (sent, step) => {
        const bytes = encoder.encode(sent);
        const read = [];
        for (let at = 0; at < bytes.length; at += step) {
          read.push(...decoder.decode(bytes.subarray(at, at + step)));
        }
        assertEquals(read, sent);
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it("decodes corrupt input or throws a RangeError", async () => {
    assertThrows(() => new Decoder().decode(new Uint8Array(4).fill(255)), RangeError);
    await fc.assert(
      fc.property(messages, fc.nat(), fc.nat(255), (sent, at, byte) => {
        const bytes = new Encoder().encode(sent);
        bytes[at % bytes.length] = byte;
        try {
          new Decoder().decode(bytes);
        } catch (error) {
          assertInstanceOf(error, RangeError);
        }
      }),
      { seed: 1, numRuns: 300 },
    );
  });
});
