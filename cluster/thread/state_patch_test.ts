// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { it } from "node:test";
import { seeded } from "../../kit/pure/_harness_seeded.ts";
import { patched, patchOf } from "./state_patch.ts";

it("a patched state equals the original, and keeps the same records", () => {
  const keptOf = (
    before,
    after,
  ) => [before.list === after.list, after.list.map((one) => before.list.includes(one))];
  for (let seed = 1; seed <= 20; seed++) {
    const random = seeded(seed);
    let state = { list: [] }, copy = { list: [] };
    for (let version = 0; version < 30; version++) {
      const list = random() < 0.3
        ? state.list
        : [{ version }, ...state.list.filter(() => random() < 0.8)];
      const next = { version, list, ...random() < 0.7 && { numbers: [version % 3, 0] } };
      const nextCopy = patched(copy, structuredClone(patchOf(state, next)));
      assertEquals([nextCopy, keptOf(copy, nextCopy)], [next, keptOf(state, next)], `seed ${seed}`);
      [state, copy] = [next, nextCopy];
    }
  }
});
