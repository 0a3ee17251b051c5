// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import * as h2 from "./frames.ts";
import { RequestEncoder, StatusDecoder } from "./hpack.ts";

const RUNS = { seed: 42, numRuns: 300 };
const { encodeFrame, ProtocolError } = h2;

function decoded(frames, chunkBytes = Infinity) {
  const bytes = Buffer.concat([encodeFrame(h2.SETTINGS, 0, 0, []), ...frames]);
  const decoder = new h2.FrameDecoder(), seen = [];
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    decoder.push(bytes.subarray(at, at + chunkBytes), ({ type, flags, streamId, payload }) => {
      seen.push([type, flags, streamId, [...payload]]);
    });
  }
  return seen.slice(1);
}

function statuses(...blocks) {
  const decoder = new StatusDecoder();
  return blocks.map((hex) => decoder.decode(Buffer.from(hex, "hex")));
}

describe("FrameDecoder", () => {
  it("returns the frames however the bytes are split", async () => {
    const frame = fc.tuple(
      fc.constantFrom(0, 3, 8, 200),
      fc.nat(1),
      fc.nat(),
      fc.array(fc.nat(255)),
    );
    await fc.assert(
      fc.property(fc.array(frame), fc.integer({ min: 1, max: 40 }), (frames, size) => {
        assertEquals(decoded(frames.map((one) => encodeFrame(...one)), size), frames);
      }),
      RUNS,
    );
  });

  it("strips padding and priority, and joins continuations", () => {
    const frames = [
      encodeFrame(h2.HEADERS, 0x29, 1, [2, 9, 9, 9, 9, 9, 1, 0, 0]),
      encodeFrame(h2.CONTINUATION, h2.END_HEADERS, 1, [2]),
      encodeFrame(h2.DATA, 0x8, 1, [1, 0]),
    ];
    assertEquals(decoded(frames), [[h2.HEADERS, 0x29, 1, [1, 2]], [h2.DATA, 0x8, 1, []]]);
  });

  it("rejects malformed and oversized input", () => {
    const headers = encodeFrame(h2.HEADERS, 0, 1, [1]);
    const more = encodeFrame(h2.CONTINUATION, 0, 1, new Uint8Array(16_384));
    for (
      const [message, ...frames] of [
        ["padding", encodeFrame(h2.DATA, 0x8, 1, [1])],
        ["frame is too long", encodeFrame(h2.DATA, 0, 1, new Uint8Array(16_385))],
        ["interrupted", more],
        ["interrupted", headers, headers],
        ["block is too long", headers, more, more, more, more],
      ]
    ) assertThrows(() => decoded(frames), ProtocolError, message);
  });
});

describe("HPACK", () => {
  it("decodes plain, Huffman-coded and indexed statuses among other fields", () => {
    assertEquals(
      statuses("4803333032580178", "4883640eff", "bfc0", "3fe11f8d", "7e03353033", "be", "c0"),
      [302, 307, 302, 404, 503, 503, 0],
    );
    assertEquals(statuses("00073a73746174757303343231", "1085b8848d36a3826402"), [421, 302]);
    assertEquals(statuses(`0f097f8101${"78".repeat(256)}88`), [200]);
  });

  it("keeps as many entries as a table can hold, and no more", () => {
    const full = `4803353033${"400000".repeat(127)}`;
    assertEquals(statuses(full, "ff3e"), [503, 503]);
    assertThrows(() => statuses(full, "400000", "ff3f"), ProtocolError);
  });

  it("throws only ProtocolError for malformed blocks", async () => {
    for (const hex of ["80", "be", "5805", "480178", "3fffffffff01"]) {
      assertThrows(() => statuses(hex), ProtocolError);
    }
    await fc.assert(
      fc.property(fc.uint8Array(), (block) => {
        try {
          new StatusDecoder().decode(block);
        } catch (error) {
          assert(error instanceof ProtocolError);
        }
      }),
      RUNS,
    );
  });

  it("encodes a repeated request in five bytes, unless the peer shrinks its table", () => {
    const encoder = new RequestEncoder("a".repeat(255));
    assertEquals(encoder.encode("/").slice(2, 6), [0x41, 0x7f, 0x80, 1]);
    encoder.limitTable(4_096);
    assertEquals(encoder.encode("/"), [0x83, 0x86, 0xc0, 0xbf, 0xbe]);
    encoder.limitTable(0);
    assertEquals(encoder.encode("/").slice(0, 4), [0x20, 0x83, 0x86, 0x01]);
    assertEquals(encoder.encode("/").slice(0, 3), [0x83, 0x86, 0x01]);
  });
});
