// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import { it } from "node:test";
import { seeded } from "../../../../kit/pure/_harness_seeded.ts";
import { SortedNames } from "./sorted_names.ts";

const LETTERS = ["\0", "a", "b", "😀", "\uffff"];

function expected(names, { prefix = "", start = "", end, reverse, limit }) {
  const found = [...names]
    .filter((name) => name.startsWith(prefix) && name >= start && (end === undefined || name < end))
    .sort();
  return (reverse ? found.reverse() : found).slice(0, limit);
}

it("sorted names select what a filter and a sort do, while they grow and shrink to nothing", () => {
  for (const seed of [0, 1, 2]) {
    const random = seeded(seed);
    const below = (limit) => Math.floor(random() * limit);
    const word = (limit) => Array.from({ length: below(limit) }, () => LETTERS[below(5)]).join("");
    const maybe = (value) => below(2) === 0 ? value : undefined;
    const model = new Set(Array.from({ length: seed * 700 }, () => word(9)));
    const names = new SortedNames(model);
    const toggle = (name) => {
      if (model.delete(name)) names.delete(name);
      else {
        model.add(name);
        names.add(name);
      }
      if (model.size > 5 && below(20) > 0) return;
      const [prefix, start, end, reverse, limit] = [word(3), word(4), word(4), true, below(30) ** 2]
        .map(maybe);
      const options = { prefix, start, end, reverse, limit };
      assertEquals(
        JSON.stringify(names.range(options)),
        JSON.stringify(expected(model, options)),
        `seed ${seed}: ${JSON.stringify(options)}`,
      );
    };
    while (model.size < 1_500) toggle(word(9));
    for (const name of [...model, "again"]) toggle(name);
    assertEquals(names.range({}), ["again"]);
  }
});

it("sorted names refuse a duplicate, and the deletion of a missing name", () => {
  assertThrows(() => new SortedNames(["a"]).add("a"), Error, "added once");
  assertThrows(() => new SortedNames(["b"]).delete("a"), Error, "was added");
});
