// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { ChunkWindow } from "./chunk_window.ts";

const KIB = 1_024;

/** Fills the window with chunks of 1 KiB, which take 80 ms. Returns how many fitted. */
function round(window, pingMs) {
  const chunks = [];
  while (window.hasRoom) chunks.push(window.sent(KIB, 0));
  for (const chunk of chunks) window.acknowledged(chunk, 80);
  window.pinged(pingMs, 2);
  return chunks.length;
}

describe("ChunkWindow", () => {
  it("grows while pings are fast, and shrinks from the second slow one", () => {
    const window = new ChunkWindow();
    const sizes = [80, 160, 161, 161, 80].map((pingMs) => round(window, pingMs));
    assertEquals(sizes, [96, 144, 203, 203, 163]);
  });

  it("approaches the size of another sender's window that sees the same queue", () => {
    const [early, late] = [new ChunkWindow(), new ChunkWindow()];
    for (let i = 0; i < 9; i++) round(early, 80);
    late.pinged(80, 2);
    let sizes = [0, 0];
    for (let i = 0; i < 40; i++) {
      const pingMs = sizes[0] + sizes[1] > 1_000 ? 200 : 80;
      sizes = [round(early, pingMs), round(late, pingMs)];
    }
    assert(sizes[1] >= sizes[0] / 2, `the windows have ${sizes} KiB`);
  });

  it("grows only after it was full and a chunk has arrived", () => {
    const [unused, stuck] = [new ChunkWindow(), new ChunkWindow()];
    for (let i = 0; i < 2; i++) {
      unused.acknowledged(unused.sent(KIB, 0), 80);
      unused.pinged(80, 2);
    }
    stuck.sent(96 * KIB, 0);
    stuck.pinged(80, 2);
    assertEquals([round(unused, 80), stuck.hasRoom], [96, false]);
  });

  it("shrinks when chunks wait in a queue that pings bypass", () => {
    const window = new ChunkWindow();
    window.responded(10);
    assertEquals([10, 10, 10].map((pingMs) => round(window, pingMs)), [96, 96, 77]);
  });

  it("ignores a slow ping that chunks have overtaken", () => {
    const window = new ChunkWindow();
    round(window, 80);
    window.pingSent(0);
    assertEquals([round(window, 1_000), round(window, 80)], [144, 203]);
  });

  it("keeps 32 KiB after any number of failures", () => {
    const window = new ChunkWindow();
    for (let i = 0; i < 20; i++) window.failed(window.sent(KIB, 0));
    assertEquals(round(window, 80), 32);
  });

  it("paces a chunk by its share of the window, for less than a round trip", () => {
    const window = new ChunkWindow();
    window.pinged(100, 2);
    assertEquals([window.pace(48 * KIB, 10), window.pace(960 * KIB, 40)], [40, 120]);
  });

  it("makes up for a late chunk, by at most 10 ms", () => {
    const window = new ChunkWindow();
    window.pinged(100, 2);
    assertEquals([10, 47, 500].map((sentMs) => window.pace(48 * KIB, sentMs)), [40, 80, 530]);
  });
});
