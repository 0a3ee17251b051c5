// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Streams } from "../../../kit/pure/prng.ts";
import { Arena, offsetOf } from "./arena.ts";
import { Buckets } from "./buckets.ts";
import { keyHash } from "./hash.ts";
import { END_CURSOR, Table } from "./table.ts";

describe("a table", () => {
  for (
    const [seed, hash] of [
      [1, keyHash("a")],
      [2, keyHash("b")],
      [3, (key) => key.length << 29 >>> 0],
    ]
  ) {
    it(`behaves as a Map while it grows and shrinks, seed ${seed}`, () => {
      const random = new Streams(seed).named("table");
      const pick = (list) => list[Math.floor(random() * list.length)];
      const [table, model] = [new Table("s\0", hash), new Map()];
      for (let step = 1; step <= 20_000; step++) {
        const key = `s\0${pick(["", "é", "\ud800", "語"])}${Math.floor(random() * 150) || ""}`;
        const slot = table.find(key);
        const found = slot < 0
          ? undefined
          : [table.keyAt(slot), table.textAt(slot), table.positionAt(slot), table.expiry.get(slot)];
        assertEquals(found, model.get(key));
        if (random() < (step % 5_000 < 2_500 ? 0.8 : 0.02)) {
          const entry = [
            key,
            pick(["x", "ü", `${step}`]).repeat(pick([0, 1, 5, 5, 90, 1_500, 9_000])),
            step,
            pick([Infinity, step]),
          ];
          table.set(...entry);
          model.set(key, entry);
        } else if (model.delete(key)) table.deleteAt(slot);
        if (step % 100 > 0) continue;
        const expired = [...model.values()].filter((entry) => entry[3] <= step - 500).map(([key]) =>
          key
        );
        assertEquals(
          table.expiry.expired(step - 500, Infinity).map((slot) => table.keyAt(slot)).sort(),
          expired.sort(),
        );
        assert(
          table.arena.allocatedBytes < 2 * table.bytes + 2 * 65_536,
          "freed records are reclaimed",
        );
      }
      while (table.size > 0) table.deleteAt(0);
      assertEquals(table.bytes, 0);
    });
  }

  it("rehashes a large table in small steps, and finds and scans each key meanwhile", () => {
    const [table, size] = [new Table("", keyHash("a")), 240_000];
    const { link } = Buckets.prototype;
    let links = 0, steps = 0;
    /** The table has the keys below its size. */
    const check = (change) => {
      links = 0;
      change();
      if (table.size <= 2 ** 16 + 1 || links <= 1) return;
      assert(links < 64, `${links} entries were rehashed at once`);
      const key = `${steps * 7_919 % table.size}`;
      assertEquals(table.keyAt(table.find(key)), key);
      if (steps++ % 5_000 > 0) return;
      const seen = new Uint8Array(table.size);
      for (let cursor = 0; cursor < END_CURSOR;) {
        const page = table.scan(cursor, 1_000);
        for (const slot of page.slots) seen[slot]++;
        cursor = page.cursor;
      }
      assert(seen.every((count) => count === 1));
    };
    Buckets.prototype.link = function (slot) {
      links++;
      link.call(this, slot);
    };
    try {
      for (let i = 0; i < size; i++) check(() => table.set(`${i}`, "", i, Infinity));
      const growthSteps = steps;
      // The order of slots then differs from that of keys, so deletions move slots between pages.
      for (let i = 0; i < 1_000; i++) {
        table.deleteAt(table.find(`${i}`));
        table.set(`${i}`, "", i, Infinity);
      }
      for (let i = size - 1; i >= 0; i--) {
        const slot = table.find(`${i}`);
        assert(table.positionAt(slot) === i);
        check(() => table.deleteAt(slot));
      }
      assert(growthSteps > 5_000 && steps > growthSteps + 5_000, `${growthSteps}, ${steps}`);
    } finally {
      Buckets.prototype.link = link;
    }
  });

  it("yields each key once when a scan alternates between replicas of different sizes", () => {
    const keys = Array.from({ length: 500 }, (_, i) => `${i}`);
    const tables = [0, 5_000].map((extra) => {
      const table = new Table("", keyHash("cluster"));
      for (let i = 0; i < extra; i++) table.set(`extra ${i}`, "", 1, Infinity);
      for (const key of keys) table.set(key, "", 1, Infinity);
      return table;
    });
    const seen = [];
    for (let cursor = 0; cursor < END_CURSOR; tables.reverse()) {
      const page = tables[0].scan(cursor, 500);
      seen.push(...page.slots.map((slot) => tables[0].keyAt(slot)));
      cursor = page.cursor;
    }
    assertEquals(seen.filter((key) => key.length < 4).sort(), keys.sort());
  });
});

describe("an arena", () => {
  it("keeps the address of an empty record inside its segment", () => {
    const arena = new Arena(() => {});
    for (let owner = 0; owner < 40_000; owner++) {
      const address = arena.allocate(owner, 0);
      assertEquals(arena.memoryOf(address).readUInt32LE(offsetOf(address) - 8), owner);
    }
  });
});
