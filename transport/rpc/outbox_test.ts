// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { seeded } from "../../kit/pure/_harness_seeded.ts";
import { Outbox, SLICE_BYTES } from "./outbox.ts";

/** An outbox whose writes end when `drain` is called. */
async function setUp() {
  const writes = [], pending = [];
  const write = (bytes) => (writes.push(bytes), new Promise((resolve) => pending.push(resolve)));
  const conn = Promise.resolve({ write });
  const outbox = new Outbox(conn, (error) => writes.push(error));
  const drain = async () => (await conn, pending.shift()?.(), await conn, await conn);
  await conn;
  return { outbox, writes, drain };
}

describe("Outbox", () => {
  it("writes all bytes in order and in slices, and calls back as soon as a frame is written", async () => {
    for (let seed = 1; seed <= 5; seed++) {
      const random = seeded(seed), { outbox, writes, drain } = await setUp();
      const frames = [], ends = [], called = [];
      let pushed = 0;
      const check = () => {
        const written = pushed - outbox.unwrittenBytes;
        assertEquals(called, ends.filter((end) => end <= written));
      };
      for (let i = 0; i < 12; i++) {
        const lengths = [1, SLICE_BYTES - 1, SLICE_BYTES, 2.5 * SLICE_BYTES];
        const frame = Buffer.alloc(lengths[Math.floor(random() * 4)], `${i} ${seed}`);
        const end = pushed += frame.length;
        frames.push(frame), ends.push(end);
        outbox.push(frame);
        outbox.afterWrite(() => called.push(end));
        if (random() < 0.5) await drain(), check();
      }
      for (let i = 0; i < 64; i++) await drain(), check();
      assertEquals([outbox.unwrittenBytes, called.length], [0, frames.length]);
      assertEquals(Math.max(...writes.map(({ length }) => length)), SLICE_BYTES);
      assert(Buffer.concat(writes).equals(Buffer.concat(frames)));
    }
  });

  it("hands over the rest of a frame at once for a process that exits", async () => {
    const { outbox, writes } = await setUp();
    const frames = [Buffer.alloc(3 * SLICE_BYTES, "large"), Buffer.from("last")];
    outbox.push(frames[0]);
    await Promise.resolve();
    outbox.push(frames[1]);
    outbox.writeNow();
    assertEquals(writes.length, 2);
    assert(Buffer.concat(writes).equals(Buffer.concat(frames)));
  });
});
