// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { LIST, TestPartition } from "./_harness.ts";
import { FAILURES, ITEM_OVERHEAD, MAX_TEXT_LENGTH } from "./commands.ts";
import { withoutId } from "./list.ts";
import { headerKeyOf } from "./records.ts";

const amount = fc.oneof(fc.nat(3), fc.integer({ min: 30, max: 35 }), fc.nat(400));
const step = (type, fields = {}) => fc.record({ type: fc.constant(type), ...fields });
/** Equal items, so that only their numbers tell them apart. */
const same = (count) => Array(count).fill("0");

function peek(partition, limit, key = LIST) {
  const command = { type: "peek", limit };
  if (partition.run(key, command) === FAILURES.noId) partition.run(key, { type: "identify" });
  const [through, ...items] = partition.run(key, command).split("\n");
  return { through, items };
}

const drop = (partition, { through }, key = LIST) =>
  Number(partition.run(key, { type: "dropThrough", through }));

/** Stores the list as a restore does. */
function restore(partition) {
  const { text } = partition.tail.get(LIST);
  if (text !== null) partition.append([[LIST, withoutId(text)]]);
  partition.failOver();
}

describe("a drop through a peek", () => {
  it("removes exactly the peeked items that are left, whatever has happened since", async () => {
    const maxLength = fc.option(amount.map((n) => n + 1), { nil: undefined, freq: 2 });
    const steps = fc.array(
      fc.oneof(
        { weight: 5, arbitrary: step("push", { count: amount, maxLength }) },
        { weight: 4, arbitrary: step("peek", { limit: amount.map((n) => n + 1) }) },
        { weight: 4, arbitrary: step("dropThrough", { age: fc.nat(3) }) },
        step("drop", { count: amount }),
        ...["delete", "failOver", "sweep", "restore"].map((type) => step(type)),
      ),
      { maxLength: 60, size: "max" },
    );
    await fc.assert(
      fc.property(steps, (steps) => {
        const partition = new TestPartition(), peeks = [];
        // Each item is an object of its own, and a restore makes new ones.
        let model = [];
        for (const { type, count, maxLength, limit, age } of steps) {
          if (type === "push") {
            partition.run(LIST, { type, items: same(count), maxLength });
            model = [...model, ...same(count).map(() => ({}))].slice(-(maxLength ?? Infinity));
          } else if (type === "peek") {
            const seen = new Set(model.slice(0, limit)), result = peek(partition, limit);
            assertEquals(result.items.length, seen.size);
            peeks.push({ ...result, seen });
          } else if (type === "dropThrough") {
            const peeked = peeks.at(-1 - age);
            if (peeked === undefined) continue;
            const left = model.filter((item) => !peeked.seen.has(item));
            assertEquals(drop(partition, peeked), model.length - left.length);
            model = left;
          } else if (type === "drop" || type === "delete") {
            partition.run(LIST, { type, count });
            model = model.slice(count ?? Infinity);
          } else if (type === "restore") {
            restore(partition);
            model = model.map(() => ({}));
          } else partition[type]();
          assertEquals(partition.run(LIST, { type: "size" }), String(model.length));
        }
      }),
      { numRuns: 150 },
    );
  });

  it("removes nothing from another list or cluster, or for a string that no peek gave", () => {
    const partition = new TestPartition(), other = headerKeyOf(LIST.slice(0, -4), "other");
    for (const key of [LIST, other]) partition.run(key, { type: "push", items: same(3) });
    const peeked = peek(partition, 2);
    assertEquals(drop(partition, peeked, other), 0);
    for (const through of ["", "1", "x", `${peeked.through} `, `0${peeked.through.slice(1)}x`]) {
      assertEquals(drop(partition, { through }), 0);
    }
    partition.ids.cluster = "another";
    assertEquals(drop(partition, peeked), 0);
    partition.ids.cluster = "cluster";
    assertEquals(drop(partition, peeked), 2);
  });

  it("removes nothing if the data has gone back in time, and other items have its numbers", () => {
    const partition = new TestPartition();
    partition.run(LIST, { type: "push", items: ["1"] });
    const { text } = partition.tail.get(LIST);
    partition.run(LIST, { type: "push", items: ["2"] });
    const peeked = peek(partition, 2);
    partition.append([[LIST, text]]);
    assertEquals(drop(partition, peeked), 0);
    partition.run(LIST, { type: "push", items: ["3"] });
    assertEquals(drop(partition, peeked), 0);
  });
});

describe("a peek", () => {
  it("gives the items that fit a result, and at least one", () => {
    const partition = new TestPartition(), half = MAX_TEXT_LENGTH / 2 - ITEM_OVERHEAD;
    for (const length of [half, half, 1, MAX_TEXT_LENGTH, 1]) {
      partition.run(LIST, { type: "push", items: ["1".repeat(length)] });
    }
    const pages = [];
    for (let page; (page = peek(partition, 100)).items.length > 0; drop(partition, page)) {
      pages.push(page.items.map(({ length }) => length));
    }
    assertEquals(pages, [[half, half], [1], [MAX_TEXT_LENGTH], [1]]);
  });

  it("needs no write on a list that began with an id", () => {
    const partition = new TestPartition();
    for (const count of [1, 100]) {
      partition.run(LIST, { type: "push", items: same(count) });
      assert(partition.run(LIST, { type: "peek", limit: 1 }).endsWith("\n0"));
    }
  });

  for (const count of [2, 100]) {
    it(`fails below its level, at which ${count} items are stored as a backup has them`, () => {
      const [old, current] = [new TestPartition(), new TestPartition()];
      old.ids.cluster = undefined;
      for (const one of [old, current]) one.run(LIST, { type: "push", items: same(count) });
      const commands = [["peek", { limit: 1 }], ["dropThrough", { through: "" }], ["identify"]];
      for (const [type, fields] of commands) {
        assertEquals(old.run(LIST, { type, ...fields }), FAILURES.upgradePending);
      }
      const header = old.tail.get(LIST).text;
      assertEquals(header, count === 2 ? "[0,\n0]" : '{"body":1}');
      assertEquals(withoutId(current.tail.get(LIST).text), header);
      JSON.parse(current.tail.get(LIST).text);

      old.ids.cluster = "cluster";
      assertEquals(old.run(LIST, { type: "peek", limit: 1 }), FAILURES.noId);
      const peeked = peek(old, 1);
      old.run(LIST, { type: "identify" });
      assertEquals(drop(old, peeked), 1);
    });
  }
});

describe("the pages of a list", () => {
  const items = Array.from({ length: 1_000 }, (_, i) => `"${String(i).padEnd(1_000)}"`);

  /** Returns the pages, with a change after each. */
  function pagesWith(change) {
    const partition = new TestPartition(), pages = [];
    partition.run(LIST, { type: "push", items });
    let cursor = "";
    do {
      const [next, ...page] = partition.run(LIST, { type: "page", cursor }).split("\n");
      pages.push(page);
      cursor = next;
      change(partition);
    } while (cursor !== "");
    assert(pages.length > 1);
    return pages;
  }

  it("skip no item while older ones are removed, and end although more are pushed", () => {
    const pages = pagesWith((partition) => {
      partition.run(LIST, { type: "drop", count: 100 });
      partition.run(LIST, { type: "push", items });
      partition.failOver();
    });
    assertEquals(pages.flat(), items);
  });

  it("continue at the oldest item once a consumer has passed them", () => {
    const pages = pagesWith((partition) => partition.run(LIST, { type: "drop", count: 900 }));
    assertEquals(pages[1], items.slice(900));
  });

  it("do not continue in a later list of the key", () => {
    const pages = pagesWith((partition) => {
      partition.run(LIST, { type: "delete" });
      while (partition.sweep() > 0);
      partition.failOver();
      partition.run(LIST, { type: "push", items });
    });
    assertEquals(pages[1], []);
  });
});
