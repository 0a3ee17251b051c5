// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { MAX_MESSAGE_BYTES, Writer } from "../../../transport/rpc/encoding.ts";
import { writesCodec } from "../wire/entry_codec.ts";
import { fitsMessage, MAX_CHANGE_BYTES } from "./change.ts";
import { ChangeLog } from "./replica/change_log.ts";
import { Usage } from "./memory/usage.ts";

describe("the size of a change", () => {
  it("is that of its encoding", async () => {
    const unit = fc.constantFrom("a", "é", "品", "😀", "\ud800", "\0");
    const text = fc.oneof(fc.string({ unit, maxLength: 60 }), fc.string({ size: "medium" }));
    const value = fc.oneof(text, fc.constantFrom(null, 0));
    const write = fc.oneof(fc.tuple(text, value), fc.tuple(text, value, fc.constant(2 ** 50)));
    await fc.assert(
      fc.property(fc.array(write), fc.option(text), (writes, result) => {
        let bytes = -5; // the length of the message, and the number of writes
        const writer = new Writer(({ length }) => bytes += length);
        writer.begin();
        writesCodec.write(writer, writes);
        writer.string(result);
        writer.end();
        writer.flush();
        const fits = [bytes - 1, bytes].map((max) => fitsMessage({ writes, result }, max));
        assertEquals(fits, [false, true]);
      }),
      { seed: 1, numRuns: 300 },
    );
    assertEquals(MAX_MESSAGE_BYTES - MAX_CHANGE_BYTES, 64 * 1024);
  });

  it("keeps a large one apart from those before it in an append", () => {
    const log = new ChangeLog(new Usage());
    for (const [i, length] of [1, 1, 16_000, 1].entries()) {
      log.put({ position: i + 1, epoch: 1, writes: [["k", "x".repeat(length)]] });
    }
    assertEquals([0, 2, 3].map((position) => log.after(position, 1_000).length), [2, 1, 1]);
  });
});
