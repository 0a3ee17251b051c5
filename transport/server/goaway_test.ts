// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { frame, PREFACE } from "./_harness_clients.ts";
import { hidingGoaway } from "./goaway.ts";

const chunkSizes = fc.array(fc.integer({ min: 1, max: 400 }), { minLength: 1 });
/** Payloads consist of the byte that means GOAWAY in a header. */
const frames = fc.array(fc.tuple(fc.nat(9), fc.oneof(fc.nat(600), fc.constant(70_000))));
const encode = (list) =>
  list.map(([type, length]) => frame(type, 7, 7, "\x07".repeat(length))).join("");

function filtered(text, sizes) {
  const bytes = Buffer.from(text, "latin1");
  const hide = hidingGoaway();
  for (let at = 0, turn = 0; at < bytes.length;) {
    hide(bytes.subarray(at, at += sizes[turn++ % sizes.length]));
  }
  return bytes.toString("latin1");
}

describe("hidingGoaway()", () => {
  it("changes the type of each GOAWAY and no other byte, however the bytes are split", async () => {
    await fc.assert(fc.property(frames, chunkSizes, (list, sizes) => {
      const hidden = list.map(([type, length]) => [type === 7 ? 0xfa : type, length]);
      assertEquals(filtered(PREFACE + encode(list), sizes), PREFACE + encode(hidden));
    }));
  });

  it("leaves a connection without the whole preface alone", async () => {
    await fc.assert(
      fc.property(fc.nat(PREFACE.length - 1), frames, chunkSizes, (at, list, sizes) => {
        const text = `${PREFACE.slice(0, at)}?${PREFACE.slice(at + 1)}${encode(list)}`;
        assertEquals(filtered(text, sizes), text);
      }),
    );
  });
});
