// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertRejects } from "@std/assert";
import * as fc from "fast-check";
import { memConnPair } from "../memory/memory_conn.ts";
import { framed } from "./framed.ts";
import { encodeFrame } from "../frame.ts";
import { type Conn, ConnResetError } from "../transport.ts";

describe("framed", () => {
  it("read() returns the written bytes at any chunk boundaries", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 12 }),
        fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 5 }),
        async (writes, cuts) => {
          const body = writes.flatMap((write) => [...encodeFrame(write)]);
          const [raw, far] = memConnPair();
          for (let at = 0, i = 0; at < body.length; i++) {
            const length = cuts[i % cuts.length]!;
            await raw.write(Uint8Array.from(body.slice(at, at + length)));
            at += length;
          }
          await raw.close();
          const conn = framed(far, { maxFrameBytes: 100 });
          const received: number[] = [];
          for (;;) {
            const chunk = await conn.read();
            if (chunk === undefined) break;
            received.push(...chunk);
          }
          assertEquals(received, writes.flatMap((write) => [...write]));
        },
      ),
      { seed: 7, numRuns: 60 },
    );
  });

  it("optionally acknowledges each chunk, even a partial frame, with an empty frame", async () => {
    for (const acknowledges of [true, false]) {
      const [raw, far] = memConnPair();
      const conn = framed(far, { maxFrameBytes: 100, acknowledges });
      const read = conn.read();
      await raw.write(Uint8Array.of(0xcc, 0));
      if (acknowledges) assertEquals(await raw.read(), Uint8Array.of(0xcc, 0, 0));
      await raw.write(Uint8Array.of(1, 7));
      assertEquals(await read, Uint8Array.of(7));
      await conn.write(Uint8Array.of(8));
      if (acknowledges) assertEquals(await raw.read(), Uint8Array.of(0xcc, 0, 0));
      assertEquals(await raw.read(), Uint8Array.of(0xcc, 0, 1, 8));
    }
  });

  it("write() sends one frame per call", async () => {
    const [raw, far] = memConnPair();
    const conn = framed(far, { maxFrameBytes: 100 });
    await conn.write(Uint8Array.of(1, 2));
    assertEquals(await raw.read(), Uint8Array.of(0xcc, 0, 2, 1, 2));
  });

  it("write() splits oversized data without interleaving it with the next write", async () => {
    const [near, far] = memConnPair();
    const [from, to] = [near, far].map((body) => framed(body, { maxFrameBytes: 100 })) as [
      Conn,
      Conn,
    ];
    const sent = Uint8Array.from({ length: 250 }, (_, i) => i);
    await Promise.all([from.write(sent), from.write(Uint8Array.of(7)), from.close()]);
    const received: number[] = [];
    for (let chunk; (chunk = await to.read()) !== undefined;) received.push(...chunk);
    assertEquals(received, [...sent, 7]);
  });

  for (
    const [what, bytes] of [
      ["a truncated frame", [0xcc, 0, 5, 1]],
      ["half a header", [0xcc]],
      ["no frame at all", [0x47, 0x45, 0x54]],
      ["a frame above the cap", [0xcc, 0, 101, 1]],
    ] as const
  ) {
    it(`read() returns earlier data, then fails on ${what}`, async () => {
      const [raw, far] = memConnPair();
      const conn = framed(far, { maxFrameBytes: 100 });
      await raw.write(Uint8Array.of(0xcc, 0, 1, 9, ...bytes));
      await raw.close();
      assertEquals(await conn.read(), Uint8Array.of(9));
      await assertRejects(() => conn.read(), ConnResetError, "no valid frames");
      await assertRejects(() => conn.read(), ConnResetError);
    });
  }
});
