// @ts-nocheck: test code
import { assertEquals, assertStrictEquals } from "@std/assert";
import { describe, it } from "node:test";
import { sfc32 } from "../../../kit/pure/prng.ts";
import { KeyIndex } from "./key_index.ts";

describe("KeyIndex", () => {
  for (const [seed, keys] of [[1, 6], [2, 50], [3, 400]]) {
    it(`agrees with a map, within and beyond its lists (seed ${seed})`, () => {
      const random = sfc32([seed, 1, 2, 3]);
      const index = new KeyIndex(), model = new Map();
      for (let step = 0; step < 3_000; step++) {
        const number = Math.floor(random() * keys);
        const key = `key ${number}`, partition = 2 * (number % 3), entry = model.get(key);
        assertStrictEquals(index.get(partition, key), entry);
        assertStrictEquals(index.get(partition + 1, key), undefined);
        if (entry === undefined) index.add(partition, model.set(key, { key }).get(key));
        else if (model.delete(key)) index.delete(partition, entry);
        if (step % 20 > 0) continue;
        assertEquals([...index.values()].map(({ key }) => key).sort(), [...model.keys()].sort());
      }
    });
  }
});
