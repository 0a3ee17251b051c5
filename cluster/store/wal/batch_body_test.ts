// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { bodyIn } from "./_harness_formats.ts";
import { BodyEncoder, decodeBody } from "./batch_body.ts";

const exactly = fc.constant;
const list = (item) => fc.array(item, { maxLength: 3 });
const nat = fc.oneof(fc.nat(300), fc.maxSafeNat());
const time = fc.oneof(nat, fc.constantFrom(0, -1, 0.5, 1e300));
const text = fc.oneof(
  fc.string({ size: "medium" }),
  fc.string({ unit: "binary" }),
  exactly("é".repeat(40_000)),
);
/** In UTF-16 it has the bytes with which a batch starts. */
const IMITATION = "\u63ff\u646b\ud800";
const key = fc.oneof(text, exactly(IMITATION));
const value = fc.oneof(text, fc.constantFrom(null, 0));
const writes = list(fc.oneof(fc.tuple(key, value), fc.tuple(key, value, time)));
const request = fc.option(fc.tuple(fc.oneof(fc.constantFrom("a 1", "b 2"), text), nat, nat));
const change = fc.oneof(
  fc.tuple(nat, nat, time, writes, request),
  fc.tuple(nat, nat, time, writes, request, fc.option(text)),
);
const entries = list(fc.oneof(fc.tuple(key, text, nat), fc.tuple(key, text, nat, time)));
const record = fc.oneof(
  fc.tuple(nat, fc.tuple(exactly("change"), change)),
  fc.tuple(nat, fc.tuple(exactly("done"), nat)),
  fc.tuple(nat, fc.tuple(exactly("entries"), entries, list(fc.tuple(text, exactly({ done: [] }))))),
  fc.tuple(nat, fc.tuple(exactly("reign"), nat)),
  fc.tuple(exactly("cluster"), text),
);

function encode(records, encoder = new BodyEncoder()) {
  for (const one of records) encoder.add(one);
  return encoder.take();
}

function decode(body) {
  const records = [];
  decodeBody(Buffer.concat(body), (one) => records.push(one));
  return records;
}

describe("the body of a batch", () => {
  it("has fixed bytes in format 2", () => {
    const records = [
      [1, ["change", [2, 3, 4, [["k", "é"], ["l", 0, 300]], ["c", 5, 4], null]]],
      [1, ["done", 2]],
      [1, ["entries", [["k", "v", 2, 7]], []]],
      ["drop", 1],
    ];
    assertEquals(
      Buffer.concat(encode(records)).toString("base64"),
      "ACoAAAABAQIAAAAAAAAIQAAAAAAAABBAAgFr/gIAAADDqQABbP2sAgEAAWMFBPwDAAAAAgECDAAAAAMBAQFrAXYCBwJbXQwAAAAAClsiZHJvcCIsMV0=",
    );
  });

  for (const format of [1, 2]) {
    it(`decodes to its records without earlier batches, in format ${format}`, async () => {
      await fc.assert(
        fc.property(list(fc.array(record)), (batches) => {
          const encoder = new BodyEncoder();
          const bodies = batches.map((records) =>
            format === 1 ? bodyIn(1, records) : encode(records, encoder)
          );
          assertEquals(bodies.map(decode), batches);
          assert(!bodies.some((body) => Buffer.concat(body).includes("ff636b64", 0, "hex")));
        }),
        { seed: 1 },
      );
    });
  }

  it("holds a change that fits a message, and would not as JSON", () => {
    const change = [1, 1, 1, [["\ud800", "\0".repeat(27 << 20)]], null];
    const [[, [, [, , , [[key, text]]]]]] = decode(encode([[1, ["change", change]]]));
    assertEquals([key, text.length], ["\ud800", 27 << 20]);
  });

  it("is decoded or refused, whichever byte is changed", async () => {
    await fc.assert(
      fc.property(list(record), fc.nat(), fc.nat(255), (records, at, byte) => {
        const body = Buffer.concat(encode(records));
        body[1 + at % Math.min(body.length, 100)] = byte;
        try {
          decode([body]);
        } catch (error) {
          assert(error instanceof RangeError || error instanceof SyntaxError, String(error));
        }
      }),
      { seed: 1 },
    );
  });
});
