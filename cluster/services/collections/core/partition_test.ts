// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { MAX_TTL_MS, operation } from "../../../store/core/operation.ts";
import { LIST, SET, TestPartition } from "./_harness.ts";
import {
  encodeCommand,
  FAILURES,
  isQuery,
  MAX_CALL_ITEMS,
  parseCommand,
  REMOVAL_PAGE,
} from "./commands.ts";
import { growthOfPush, InlineList } from "./list.ts";
import { Collections, MAX_OVERDRAFT } from "./partition.ts";
import { headerKeyOf, itemPrefixOf, parseItemKey, placementKeyOf } from "./records.ts";
import { ScoreIndex } from "./score_index.ts";
import { SetBody } from "./set.ts";

const range = (count, from = 0) => Array.from({ length: count }, (_, i) => String(from + i));
const optional = (value) => fc.option(value, { nil: undefined, freq: 2 });
const command = (type, fields = {}) => fc.record({ type: fc.constant(type), ...fields });
/** Around the sizes at which a collection gets a body, a block splits and a drop leaves garbage. */
const amount = fc.oneof(fc.nat(3), fc.integer({ min: 30, max: 35 }), fc.nat(700));
const ttlMs = optional(fc.nat(3));
const common = [
  command("size"),
  command("delete"),
  command("touch", { ttlMs }),
  ...["failOver", "sweep", "tick", "clear"].map((type) => command(type)),
];

/** Runs steps beside a model, which gets the items as an array and returns the result. */
function check(key, steps, model) {
  const partition = new TestPartition();
  let items = [], deadlineMs = Infinity;
  for (const step of steps) {
    if (step.type === "failOver") partition.failOver();
    else if (step.type === "sweep") partition.sweep();
    else if (step.type === "tick") partition.nowMs++;
    else if (step.type === "clear") partition.append([[key, null]]), items = [];
    else {
      const { length } = items;
      if (step.type === "delete") items = [];
      const isCommon = ["size", "delete", "touch"].includes(step.type);
      const expected = isCommon ? String(length) : String(model(items, step));
      assertEquals(partition.run(key, step), expected, JSON.stringify(step).slice(0, 200));
      if (step.ttlMs !== undefined) deadlineMs = partition.nowMs + (step.ttlMs || Infinity);
    }
    if (deadlineMs <= partition.nowMs) items = [];
    if (items.length === 0) deadlineMs = Infinity;
  }
  assertEquals(partition.run(key, { type: "size" }), String(items.length));
  while (partition.sweep() > 0);
  const { entries } = partition.replica;
  assert(
    [Math.min(1, items.length), items.length + Math.min(1, items.length)].includes(entries.size),
  );
  partition.run(key, { type: "delete" });
  while (partition.sweep() > 0);
  assertEquals([entries.size, entries.pinnedBytes], [0, 0]);
}

describe("a list", () => {
  it("behaves as an array with a deadline, whatever a failover or a sweep interrupts", async () => {
    const items = fc.tuple(amount, fc.nat()).map(([count, from]) => range(count, from));
    const steps = fc.array(
      fc.oneof(
        ...common,
        {
          weight: 5,
          arbitrary: command("push", {
            items,
            ttlMs,
            maxLength: optional(amount.map((n) => n + 1)),
          }),
        },
        { weight: 2, arbitrary: command("shift", { count: amount }) },
        { weight: 2, arbitrary: command("drop", { count: amount }) },
        command("slice", { start: amount, limit: optional(amount), reverse: fc.boolean() }),
        command("slice", { start: fc.constant(0) }),
      ),
      { maxLength: 60, size: "max" },
    );
    await fc.assert(
      fc.property(steps, (steps) =>
        check(
          LIST,
          steps,
          (all, { type, items, maxLength = Infinity, count, start, limit, reverse }) => {
            if (type === "shift") return all.splice(0, count).join("\n");
            if (type === "drop") {
              return all.splice(0, count).length;
            }
            if (type === "slice") {
              return (reverse ? all.toReversed() : all).slice(start).slice(0, limit).join("\n");
            }
            all.splice(0, Math.max(0, all.push(...items) - maxLength));
            return all.length;
          },
        )),
      { numRuns: 60 },
    );
  });

  it("keeps its head if items are shifted while earlier garbage is stored", () => {
    const partition = new TestPartition();
    partition.run(LIST, { type: "push", items: range(1_000) });
    partition.run(LIST, { type: "drop", count: 600 });
    for (const first of [600, 601, 602, 603, 604]) {
      assertEquals(partition.run(LIST, { type: "shift", count: 1 }), String(first));
      partition.failOver();
      assertEquals(partition.run(LIST, { type: "size" }), String(999 - first));
      partition.sweep();
    }
    assertEquals([partition.sweep(), partition.replica.entries.size], [0, 396]);
  });

  it("writes its header only while a drop's garbage is stored", () => {
    const partition = new TestPartition();
    const shift = () => {
      const { text } = partition.tail.get(LIST);
      partition.run(LIST, { type: "shift", count: 1 });
      return partition.tail.get(LIST).text !== text;
    };
    partition.run(LIST, { type: "push", items: range(1_000) });
    assertEquals([shift(), shift()], [false, false]);
    partition.run(LIST, { type: "drop", count: 600 });
    assertEquals(shift(), true);
    while (partition.sweep() > 0);
    assertEquals([shift(), shift()], [false, false]);
  });

  it("leaves no more garbage than it has had items, even without a sweep", () => {
    const items = Array.from({ length: 1_000 }, (_, i) => String(i));
    const rounds = [
      [LIST, { type: "push", items, maxLength: 1_000 }],
      [LIST, { type: "push", items }, { type: "shift", count: 1_000 }],
      [LIST, { type: "push", items }, { type: "delete" }],
      [SET, { type: "add", items, score: 0 }, { type: "delete" }],
    ];
    for (const [key, ...commands] of rounds) {
      const partition = new TestPartition();
      for (let round = 0; round < 5; round++) {
        for (const command of commands) partition.run(key, command);
        assert(
          partition.replica.entries.size <= 1_001,
          `${partition.replica.entries.size} entries`,
        );
      }
    }
  });

  it("sweeps the garbage of one large drop by pushes of one item", () => {
    const partition = new TestPartition();
    const push = (items) => partition.run(LIST, { type: "push", items, maxLength: 100 });
    partition.run(LIST, { type: "push", items: Array.from({ length: 1_000 }, () => "0") });
    for (let i = 0; i < 1_000; i++) push([String(i)]);
    assertEquals(partition.replica.entries.size, 101);
    partition.failOver();
    assertEquals(partition.run(LIST, { type: "slice", start: 0, limit: 2 }), "900\n901");
  });

  it("counts only the items of a capped push that stay as its growth", () => {
    const list = new InlineList("[1,\n22]");
    const growth = (items) => growthOfPush(list, { type: "push", items, maxLength: 2 });
    assertEquals([growth(["333"]), growth(["55555", "333", "4444"]), growth([])], [2, 4, 0]);
    assertEquals(growthOfPush(list, { type: "push", items: [] }), 0);
  });

  it("shifts at most 1 MiB but at least one item, and refuses a range beyond 4 MiB", () => {
    const partition = new TestPartition(), text = (length) => `"${"é".repeat(length)}"`;
    for (const length of [600_000, 200_000, 200_000, 200_000, 1e6, 1e6, 1e6]) {
      partition.run(LIST, { type: "push", items: [text(length)] });
    }
    assertEquals(partition.run(LIST, { type: "slice", start: 0 }), FAILURES.tooLarge);
    assertEquals(partition.run(LIST, { type: "slice", start: 1 }).split("\n").length, 6);
    const counts = range(3).map(() =>
      partition.run(LIST, { type: "shift", count: 9 }).split("\n").length
    );
    assertEquals([counts, partition.run(LIST, { type: "size" })], [[1, 2, 1], "3"]);
  });

  it("does not grow by a capped push, until such pushes have added too much", () => {
    const partition = new TestPartition();
    const push = (length, maxLength) => ({ type: "push", items: ["1".repeat(length)], maxLength });
    partition.run(LIST, { type: "push", items: ["1", "1"] });
    assertEquals([push(1), push(1, 3), push(9, 2)].map((one) => partition.grows(LIST, one)), [
      true,
      true,
      false,
    ]);
    const large = push(MAX_OVERDRAFT - 7, 2);
    assertEquals([large, push(2, 2), push(1, 2)].map((one) => partition.grows(LIST, one)), [
      false,
      true,
      false,
    ]);
    partition.run(LIST, { type: "drop", count: 0 });
    assertEquals(
      [partition.grows(LIST, large), partition.grows(LIST, { type: "drop", count: 1 })],
      [false, false],
    );
  });
});

describe("a set", () => {
  it("behaves as sorted rows with a deadline, whatever a failover or a sweep interrupts", async () => {
    const score = fc.constantFrom(-1.5, 0, 1, 2), item = fc.nat(800).map(String);
    const items = fc.oneof(
      fc.array(item, { maxLength: 4 }),
      fc.tuple(amount, fc.nat(99)).map((pair) => range(...pair)),
    );
    const [min, max] = [optional(score), optional(score)];
    const steps = fc.array(
      fc.oneof(
        ...common,
        { weight: 6, arbitrary: command("add", { items, score, ttlMs }) },
        command("remove", { items }),
        command("removeRange", { min, max }),
        command("score", { item }),
        command("take", { count: amount, max }),
        {
          weight: 3,
          arbitrary: command("range", {
            min,
            max,
            after: optional(fc.tuple(item, score)),
            limit: optional(amount),
            reverse: fc.boolean(),
          }),
        },
      ),
      { maxLength: 40, size: "max" },
    );
    const compare = (a, b) => a[1] - b[1] || (a[0] < b[0] ? -1 : +(a[0] > b[0]));
    await fc.assert(
      fc.property(steps, (steps) =>
        check(SET, steps, (rows, step) => {
          const { type, min = -Infinity, max = Infinity, after, reverse } = step, { length } = rows;
          const drop = (unwanted) =>
            rows.splice(0, Infinity, ...rows.filter((row) => !unwanted(row)));
          const isWithin = ([, score]) => min <= score && score <= max;
          if (type === "score") return rows.find(([item]) => item === step.item)?.[1] ?? "";
          if (type === "take") {
            return JSON.stringify(
              rows.splice(0, Math.min(step.count, rows.filter(isWithin).length)),
            );
          }
          if (type === "range") {
            const isNext = (row) => !after || compare(row, after) * (reverse ? -1 : 1) > 0;
            return JSON.stringify(
              (reverse ? rows.toReversed() : rows).filter(isWithin).filter(isNext).slice(
                0,
                step.limit,
              ),
            );
          }
          const named = new Set(step.items);
          drop(type === "removeRange" ? isWithin : ([item]) => named.has(item));
          if (type !== "add") return length - rows.length;
          rows.push(...[...named].map((item) => [item, step.score]));
          return rows.sort(compare).length - length;
        })),
      { numRuns: 60 },
    );
  });

  it("removes a range in pages, takes at most 1 MiB, and refuses a range beyond 4 MiB", () => {
    const partition = new TestPartition();
    const items = range(REMOVAL_PAGE + 1_100).map((item) => item.padStart(992, "0"));
    partition.run(SET, { type: "add", items, score: 0 });
    assertEquals(partition.run(SET, { type: "range" }), FAILURES.tooLarge);
    assertEquals(JSON.parse(partition.run(SET, { type: "range", limit: 4_096 })).length, 4_096);
    assertEquals(JSON.parse(partition.run(SET, { type: "take", count: 9_999 })).length, 1_024);
    assertEquals(range(2).map(() => partition.run(SET, { type: "removeRange" })), ["4096", "76"]);
  });

  it("continues a range after a row, in both directions and both forms", () => {
    for (const count of [10, 300]) {
      const partition = new TestPartition(), items = range(count, 100);
      partition.run(SET, { type: "add", items, score: 1 });
      for (const [i, item] of items.entries()) {
        const next = (reverse) =>
          JSON.parse(partition.run(SET, { type: "range", after: [item, 1], limit: 1, reverse }));
        assertEquals([next(true)[0]?.[0], next(false)[0]?.[0]], [items[i - 1], items[i + 1]]);
      }
    }
  });

  it("has garbage from its deletion until that is taken", () => {
    const body = new SetBody({ headerKey: SET, body: 1, read: () => null });
    body.load("a", "0");
    assertEquals(body.hasGarbage, false);
    body.isDeleted = true;
    assertEquals([body.hasGarbage, body.takeGarbage().length, body.hasGarbage], [true, 1, false]);
  });

  it("indexes a row once, and keeps no empty block", () => {
    const index = new ScoreIndex(), rows = range(1_000).map((item) => [item, Number(item)]);
    for (const row of [...rows, ...rows]) index.add(row);
    assertEquals(index.size, rows.length);
    for (const row of rows.slice(1)) index.delete(row);
    assertEquals([index.takeBlock(), index.takeBlock()], [["0"], []]);
  });

  it("is one entry while it is small, and grows only by a new item", () => {
    const partition = new TestPartition(), { entries } = partition.replica;
    const add = (items) => ({ type: "add", items, score: 1 });
    partition.run(SET, add(range(32)));
    assertEquals(
      [entries.size, partition.grows(SET, add(["1"])), partition.grows(SET, add(["1", "x"]))],
      [1, false, true],
    );
    partition.run(SET, add(["x"]));
    assertEquals(entries.size, 34);
    for (const [length, addedEntries] of [[1_016, 1], [1_017, 2]]) {
      const { size } = entries;
      partition.run(SET + length, add(["x".repeat(length)]));
      assertEquals(entries.size - size, addedEntries);
    }
  });
});

describe("a deadline", () => {
  it("is logged by the read that reports it, so no leader with a slower clock revives it", () => {
    for (const count of [1, 100]) {
      for (const hasFailedOver of [false, true]) {
        const partition = new TestPartition();
        partition.run(SET, { type: "add", items: range(count), score: 0, ttlMs: 5 });
        if (hasFailedOver) partition.failOver();
        partition.nowMs += 4;
        assertEquals(partition.run(SET, { type: "size" }), String(count));
        partition.nowMs++;
        assertEquals(partition.run(SET, { type: "size" }), "0");
        partition.nowMs -= 5;
        partition.failOver();
        assertEquals(partition.run(SET, { type: "size" }), "0");
      }
    }
  });
});

describe("a load", () => {
  it("and a sweep work in slices, whatever the size of a collection", () => {
    const partition = new TestPartition(), items = range(MAX_CALL_ITEMS);
    partition.run(SET, { type: "add", items, score: 0 });
    partition.run(LIST, { type: "push", items });
    const work = [...new Collections(partition.tail, partition.ids, () => {}).load()];
    assert(Math.max(...work) <= 2_048 && work.length < 50, `${work}`);
    partition.failOver();
    const { entries } = partition.replica;
    partition.run(SET, { type: "delete" });
    partition.run(LIST, { type: "drop", count: MAX_CALL_ITEMS - 1 });
    assertEquals(entries.size, 2 * MAX_CALL_ITEMS + 1);
    for (let count = partition.sweep(); count > 0; count = partition.sweep()) assert(count <= 512);
    assertEquals(entries.size, 2);
  });

  it("finds the garbage of a collection whose header goes meanwhile, and no later one meets it", () => {
    const add = { type: "add", items: range(2_000), score: 0 };
    for (const atSlice of [0, 2, 4]) {
      const partition = new TestPartition();
      partition.run(SET, add);
      let slice = 0;
      partition.failOver(() => slice++ === atSlice && partition.append([[SET, null]]));
      assertEquals(partition.run(SET, { ...add, items: range(40) }), "40");
      partition.failOver();
      while (partition.sweep() > 0);
      assertEquals(
        [partition.run(SET, { type: "size" }), partition.replica.entries.size],
        ["40", 41],
      );
    }
  });

  it("takes a header without items for an empty collection", () => {
    const partition = new TestPartition();
    partition.append([[LIST, '{"body":7,"head":5000000}']]);
    partition.failOver();
    assertEquals(
      [partition.run(LIST, { type: "push", items: ["1"] }), partition.sweep()],
      ["1", 0],
    );
    partition.failOver();
    assertEquals(partition.run(LIST, { type: "slice", start: 0 }), "1");
  });
});

describe("the decoders", () => {
  it("find the key of each item, whatever it contains", async () => {
    const name = fc.string({ unit: fc.constantFrom("\0", " ", "1", "i", "k", "\ud800") });
    await fc.assert(fc.property(name, fc.nat(), name, (key, body, name) => {
      const headerKey = headerKeyOf("\x01set:s\0", key),
        entryKey = itemPrefixOf(headerKey, body) + name;
      assertEquals(parseItemKey(entryKey), { headerKey, body, name });
      assertEquals([placementKeyOf(entryKey), placementKeyOf(headerKey)], [key, key]);
    }));
    for (const rest of ["i", "i1", "i1 ", "i1 2 a", "ix 0 ", "i1 -1 a", "x"]) {
      assertEquals(placementKeyOf(`\x01set:s\0${rest}`), undefined);
    }
  });

  it("take only the commands that change nothing for queries", () => {
    const reads = ["size", "slice", "score", "range"];
    const writes = "push shift drop add remove removeRange take touch delete".split(" ");
    assertEquals([...reads, ...writes].filter(isQuery), reads);
  });

  it("read the compact commands as they were written", async () => {
    const unit = fc.constantFrom("\n", " ", "1", "a", "p", "\ud800");
    const score = fc.double({ noNaN: true, noDefaultInfinity: true }).map((one) => one + 0);
    const add = command("add", { items: fc.tuple(fc.string({ unit })), score, ttlMs });
    const items = fc.array(fc.string({ unit }).map((one) => JSON.stringify(one)));
    const push = command("push", { items, maxLength: optional(fc.maxSafeNat()), ttlMs });
    const query = command("score", { item: fc.string({ unit }) });
    const slice = command("slice", {
      start: fc.maxSafeNat(),
      limit: optional(fc.maxSafeNat()),
      reverse: fc.constant(undefined),
    });
    await fc.assert(fc.property(fc.oneof(add, push, query, slice), (sent) => {
      const kind = ["add", "score"].includes(sent.type) ? "set" : "list";
      assertEquals(parseCommand(encodeCommand(sent), kind), { ...sent });
    }));
    for (const text of ["p", "p1", "p\n1 2", "p-1 ", "p1.5 ", "p x", "p 9e15", "p \n", "a0 \nx"]) {
      assertEquals(parseCommand(text, "list"), undefined, text);
    }
    for (const text of ["l", "l1", "l 1", "l-1 ", "l0 1.5", "l0 x", "sx"]) {
      assertEquals(parseCommand(text, "list"), undefined, text);
    }
    assertEquals(parseCommand(`s${"x".repeat(1_025)}`, "set"), undefined);
    assertEquals(parseCommand(`a0 \n${"x".repeat(1_024)}`, "set").type, "add");
    assertEquals(parseCommand(`p ${MAX_TTL_MS}`, "list").ttlMs, MAX_TTL_MS);
    const long = `a0 \n${"x".repeat(1_025)}`;
    for (const text of ["a \nx", "a0 ", "aInfinity \nx", "a0 -1\nx", "a0\n x", long]) {
      assertEquals(parseCommand(text, "set"), undefined, text);
    }
  });

  it("refuse a command that no handle sends, and change nothing", async () => {
    const partition = new TestPartition();
    const types = fc.constantFrom("push", "add", "take", "range", "slice", "drop", "constructor");
    const fields = fc.dictionary(
      fc.constantFrom("items", "score", "count", "start", "after", "ttlMs", "max"),
      fc.jsonValue(),
    );
    const texts = fc.oneof(
      fc.string(),
      fc.string({ unit: fc.constantFrom(..."pals \n1-.e") }),
      fc.json(),
      fc.tuple(types, fields).map(([type, more]) => JSON.stringify({ type, ...more })),
    );
    await fc.assert(fc.property(texts, fc.constantFrom(LIST, SET), (text, key) => {
      const sent = operation("call", key, text);
      const { writes, result } = partition.core.call(sent, partition.now, false);
      if (result === FAILURES.malformed) assertEquals(writes, []);
      partition.append(writes);
      assertEquals(typeof partition.core.query(sent, partition.now), "string");
    }));
    const push = (lines) => parseCommand(["p ", ...lines].join("\n"), "list")?.items.length;
    assertEquals([range(MAX_CALL_ITEMS), range(MAX_CALL_ITEMS + 1), ["1", ""]].map(push), [
      MAX_CALL_ITEMS,
      undefined,
      undefined,
    ]);
    assertEquals(
      [parseCommand("p ", "set"), parseCommand('{"type":"touch","ttlMs":9e15}', "set")],
      [undefined, undefined],
    );
  });
});
