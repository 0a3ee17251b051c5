// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { CREDIT, DATA, encodeRecord, END, PROGRESS, RecordReader } from "../conn/records.ts";
import { ResponseParser } from "./response_parser.ts";

const RUNS = { seed: 42, numRuns: 300 };
const chunkBytes = fc.integer({ min: 1, max: 40 });

/** Overwrites each chunk after it was pushed, as a reader that reuses its buffer does. */
function feed(decoder, bytes, size) {
  for (let at = 0; at < bytes.length; at += size) {
    const chunk = Uint8Array.from(bytes.subarray(at, at + size));
    if (decoder.push(chunk) === false) return false;
    chunk.fill(255);
  }
  return true;
}

function records(bytes, size) {
  const events = [];
  const reader = new RecordReader({
    data: (data) => events.push(data),
    control: (type, number) => events.push([`${type} ${number}`]),
  });
  return { isValid: feed(reader, bytes, size), events: events.flatMap((event) => [...event]) };
}

function response(text, size = 1_000) {
  const seen = { body: "" };
  const parser = new ResponseParser({
    head: ({ status, headers }) => Object.assign(seen, { status, id: headers.get("id") }),
    body: (bytes) => seen.body += Buffer.from(bytes).toString("latin1"),
  });
  feed(parser, Buffer.from(text, "latin1"), size);
  return { ...seen, isDone: parser.isDone };
}

describe("RecordReader", () => {
  it("decodes records and skips padding, however the bytes are split", async () => {
    const record = fc.oneof(
      fc.uint8Array().map((data) => [encodeRecord(DATA, data.length, data), [...data]]),
      fc.tuple(fc.constantFrom(CREDIT, END, PROGRESS), fc.nat(0xff_ffff))
        .map(([type, number]) => [encodeRecord(type, number), [`${type} ${number}`]]),
      fc.nat(5).map((length) => [new Uint8Array(length), []]),
    );
    await fc.assert(
      fc.property(fc.array(record), chunkBytes, (all, size) => {
        assertEquals(records(Buffer.concat(all.map(([bytes]) => bytes)), size), {
          isValid: true,
          events: all.flatMap(([, events]) => events),
        });
      }),
      RUNS,
    );
  });

  it("rejects unknown types, and decodes random bytes identically in any split", async () => {
    assertEquals(records(Uint8Array.of(0, PROGRESS + 1), 1).isValid, false);
    await fc.assert(
      fc.property(fc.uint8Array({ max: 5 }), chunkBytes, (bytes, size) => {
        assertEquals(records(bytes, size), records(bytes, 1));
      }),
      RUNS,
    );
  });
});

describe("ResponseParser", () => {
  const HEAD =
    "HTTP/1.1 103 Early Hints\r\ncontent-length: 9\r\n\r\nHTTP/1.1 200 OK\r\nID:  a:b \r\n";
  const chunked = (parts) =>
    `${HEAD}Transfer-Encoding: chunked\r\n\r\n` +
    parts.map((part) => `${part.length.toString(16)};x\r\n${part}\r\n`).join("") +
    "0\r\na: b\r\n\r\n";

  it("reads a chunked, a counted and an unbounded body, however the bytes are split", async () => {
    const part = fc.string({ unit: "binary-ascii", minLength: 1, maxLength: 40 });
    await fc.assert(
      fc.property(fc.array(part), chunkBytes, (parts, size) => {
        const body = parts.join("");
        const expected = { status: 200, id: "a:b", body, isDone: true };
        assertEquals(response(chunked(parts), size), expected);
        assertEquals(
          response(`${HEAD}content-length: ${body.length}\r\n\r\n${body}`, size),
          expected,
        );
        assertEquals(response(`${HEAD}\r\n${body}`, size), { ...expected, isDone: false });
      }),
      RUNS,
    );
    for (const status of [204, 304]) assert(response(`HTTP/1.1 ${status}\r\n\r\n`).isDone);
    assert(response(chunked([..."x".repeat(20_000)])).isDone);
  });

  it("rejects input that is not exactly one response", () => {
    for (
      const text of [
        "\0",
        "SSH-2.0\r\n",
        `${HEAD}: a\r\n`,
        `${HEAD}content-length: -1\r\n\r\n`,
        HEAD + "a: b\r\n".repeat(11_000),
        `${chunked([])}x`,
        chunked(["a"]).replace("1;x", "z"),
        chunked(["ab"]).replace("2;x", "1"),
      ]
    ) assertThrows(() => response(text), SyntaxError);
  });

  it("throws only SyntaxError for a corrupt response", async () => {
    const valid = chunked(["one", "two"]);
    await fc.assert(
      fc.property(fc.nat(valid.length), fc.string(), (at, noise) => {
        try {
          response(valid.slice(0, at) + noise + valid.slice(at + 1));
        } catch (error) {
          assert(error instanceof SyntaxError);
        }
      }),
      RUNS,
    );
  });
});
