// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { checkTags, decodeTags, encodeTags } from "./tags.ts";

const SEED = 20261230;
const text = fc.oneof(
  fc.string({ unit: "binary", maxLength: 6 }),
  fc.constantFrom("__proto__", "constructor", "10", "9", "\ud800", '"'),
);

describe("tags", () => {
  it("survive encoding, which does not depend on the order of the keys", async () => {
    const entries = fc.uniqueArray(fc.tuple(text, text), {
      maxLength: 6,
      selector: ([key]) => key,
    });
    await fc.assert(
      fc.property(entries, (entries) => {
        const json = encodeTags(checkTags("test", Object.fromEntries(entries)));
        assert(json.isWellFormed());
        assertEquals(new Map(Object.entries(decodeTags(json)!)), new Map(entries));
        assertEquals(encodeTags(checkTags("test", Object.fromEntries(entries.reverse()))), json);
      }),
      { seed: SEED },
    );
  });

  it("decode to frozen strings or to nothing, whatever a peer sends", async () => {
    await fc.assert(
      fc.property(fc.oneof(fc.json(), fc.string()), (json) => {
        const tags = decodeTags(json);
        if (tags === undefined) return;
        assert(Object.isFrozen(tags) && !Array.isArray(tags));
        assert(Object.values(tags).every((value) => typeof value === "string"));
      }),
      { seed: SEED },
    );
  });

  it("may have exactly 512 bytes", () => {
    const value = "ü".repeat(252);
    assertEquals(decodeTags(encodeTags(checkTags("test", { k: value }))), { k: value });
    assert(decodeTags(`{"k":"${"x".repeat(504)}"}`));
    assertThrows(() => checkTags("test", { kk: value }), RangeError, "513 bytes");
    assertEquals(decodeTags(`{"k":"${value}"} `), undefined);
  });
});
