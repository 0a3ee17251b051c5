// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { InvariantError } from "../../../../kit/pure/assert.ts";
import { OrderedSet } from "./ordered_set.ts";
import { sfc32 } from "../../../../kit/pure/prng.ts";

const compare = (a, b) => a.score - b.score || a.order - b.order;

describe("OrderedSet", () => {
  for (const seed of [1, 2, 3]) {
    it(`agrees with a sorted array while it grows over many blocks and empties (seed ${seed})`, () => {
      const random = sfc32([seed, 0x9e3779b9, 0x243f6a88, 1]),
        int = (bound) => Math.floor(random() * bound);
      const set = new OrderedSet(), model = [];
      for (let order = 1; order < 3_000 || model.length > 0; order++) {
        if (order < 3_000 && (model.length === 0 || int(5) > 0)) {
          const member = { score: int(20), order: int(4) === 0 ? -order : order, id: `${order}` };
          set.add(member, member.id);
          model.splice(model.findLastIndex((one) => compare(one, member) < 0) + 1, 0, member);
        } else set.delete(model.splice(int(3) === 0 ? 0 : int(model.length), 1)[0]);
        assertEquals([set.size, set.first, set.last], [model.length, model[0], model.at(-1)]);
        const place = model[int(2 * model.length)] ?? { score: int(21), order: int(3_000) };
        assertEquals(set.after(place), model.find((one) => compare(one, place) > 0));
        if (order % 100 > 0) continue;
        const score = int(22), start = int(model.length + 2), end = start + int(700);
        assertEquals(set.countBelow(score), model.filter((one) => one.score < score).length);
        assertEquals(set.range(start, end, true), model.slice(start, end + 1));
        assertEquals(set.range(start, end, false), model.toReversed().slice(start, end + 1));
        assertEquals(set.range(0, 0, true), model.slice(0, 1));
        assertEquals(set.range(-3, -2, true), model.slice(-3, -1));
        assertEquals([...set.from()], model);
      }
    });
  }

  it("keeps a taken place, and fails an assertion for the deletion of a free one", () => {
    const set = new OrderedSet();
    assertThrows(() => set.delete({ score: 0, order: 1 }), InvariantError);
    set.add({ score: 0, order: 1 }, "a");
    assertThrows(() => set.delete({ score: 0, order: 2 }), InvariantError);
    assertEquals([set.add({ score: 0, order: 1 }, "b"), set.size, set.first.id], [false, 1, "a"]);
  });
});
