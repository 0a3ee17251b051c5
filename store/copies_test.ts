import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Copies } from "./copies.ts";

describe("the changes kept for lagging replicas", () => {
  for (
    const [hasDisk, entriesMiB, keptMiB] of [[false, 100, 64], [true, 1, 64], [true, 100, 100], [
      true,
      600,
      512,
    ]] as const
  ) {
    it(`take ${keptMiB} MiB beside ${entriesMiB} MiB of entries, ${hasDisk ? "with" : "without"} persistence`, () => {
      const copies = new Copies();
      copies.apply(["make", 0, "a#1", 1, true]);
      if (hasDisk) copies.journal = {} as never;
      const held = copies.get(0)!;
      const value = "x".repeat(2 ** 20 - 100);
      for (let position = 1; position <= 600; position++) {
        const sets = [[`${position % entriesMiB}`, value]] as const;
        held.copy.put({ position, reign: 1, timeMs: 0, sets, by: undefined });
      }
      held.copy.confirm(600);
      copies.forget(held);
      const keeps = (changes: number) => held.copy.log.after(600 - changes, 0) !== undefined;
      assertEquals([keeps(keptMiB - 1), keeps(keptMiB + 1)], [true, false]);
    });
  }
});

describe("a snapshot of all replicas", () => {
  it("includes changes whose commit the replica has not heard of", () => {
    const [copies, restored] = [new Copies(), new Copies()];
    copies.apply(["make", 0, "a#1", 1, true]);
    copies.get(0)!.copy.put({
      position: 1,
      reign: 1,
      timeMs: 0,
      sets: [["key", "1"]],
      by: undefined,
    });
    for (const record of copies.image()) restored.apply(record);
    assertEquals(restored.get(0)!.copy.log.at(1)?.sets, [["key", "1"]]);
  });
});
