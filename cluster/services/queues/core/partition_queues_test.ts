// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { Entries } from "../../../store/core/replica/entries.ts";
import { Usage } from "../../../store/core/memory/usage.ts";
import { keyHash } from "../../../store/table/hash.ts";
import { decodeCommand, encodeCommand } from "./commands.ts";
import { loadTasks } from "./load.ts";
import { PartitionQueues } from "./partition_queues.ts";

const small = (max) => fc.integer({ min: 1, max });
const name = fc.constantFrom("a", "b", "a\0k", "b\0k", "c\0k", "a\0l");
const of = (type, fields) =>
  fc.record(
    { type: fc.constant(type), queue: fc.constantFrom("q", "r"), ...fields },
    { noNullPrototype: true },
  );
const report = fc.oneof(
  fc.tuple(name, small(12), fc.constantFrom("done", "released")),
  fc.tuple(name, small(12), fc.constant("failed"), fc.string()),
);
const add = of("add", {
  name,
  delayMs: fc.constantFrom(0, 0, 25),
  attempts: small(2),
  backoffMs: fc.constantFrom(0, 25),
  data: fc.constantFrom("1", '"é]"'),
}).chain((fields) =>
  fc.record(
    { priority: fc.constantFrom(-1, 1), onDuplicate: fc.constantFrom("error", "replace") },
    { requiredKeys: [] },
  ).map((options) => ({ ...fields, ...options }))
);
const policy = fc.record(
  {
    concurrency: small(3),
    rate: fc.record({ limit: small(2), windowMs: fc.constant(85) }),
    keepResultMs: small(100),
    keepFailedMs: small(100),
  },
  { requiredKeys: [] },
);
const claim = of("claim", { session: small(2), id: small(2), limit: small(3) });
const command = fc.oneof(
  add,
  add,
  claim,
  claim,
  of("report", { reports: fc.array(report, { minLength: 10, maxLength: 40 }) }),
  of("cancel", { session: small(2), id: small(2) }),
  of("recover", { session: small(2) }),
  of("expire", {}),
  of("retry", { name }),
  of("remove", { name }),
);

/** Turns are the one thing that a new leader does not inherit. */
function beginRound({ tasks, ready, suspects }) {
  ready.areKeysNext = suspects.areKeysNext = false;
  for (const name of [...tasks.keys()].sort()) {
    const { line } = tasks.get(name);
    const offers = line?.offersSuspect ? suspects : ready;
    for (const task of line ? [undefined, line.offered] : []) offers.offer(line, task);
  }
}

/** Executes commands, each at a new leader if `failsOver`. */
function play(commands, failsOver, policy = {}) {
  const entries = new Entries(new Usage(), keyHash("test"));
  const load = () => {
    const queues = new PartitionQueues(0, (key) => entries.peek(key).text, () => ({ policy }));
    Array.from(loadTasks(entries, queues));
    return queues;
  };
  let queues = load();
  return commands.map((command, position) => {
    const wallMs = 10 * position;
    if (failsOver) queues = load();
    for (const index of queues.indexes.values()) {
      index.promote(wallMs, Infinity);
      beginRound(index);
    }
    const { writes, result } = queues.step(command, {
      wallMs,
      isFull: false,
      share: 0,
      budgetBytes: 1e9,
    });
    for (const [key, text] of writes) entries.apply(key, text, position);
    const indexes = [...queues.indexes.values()].map((index) => {
      index.promote(wallMs, Infinity);
      beginRound(index);
      const keys = [...index.active.values()].flatMap((tasks) => [...tasks])
        .flatMap(({ name }) => name.split("\0").slice(1));
      for (const same of Map.groupBy(keys, String).values()) {
        assert(same.length <= (policy.concurrency ?? 1));
      }
      return [index.queue, [
        index.counts,
        index.backlog,
        index.bytes,
        [...index.withId("a")].length,
      ]];
    });
    return [result, Object.fromEntries(indexes)];
  });
}

describe("a partition's queues", () => {
  it("behave the same if they are loaded from their entries before each command", async () => {
    await fc.assert(
      fc.property(
        fc.array(command, { minLength: 30, maxLength: 60 }),
        policy,
        (commands, policy) => {
          assertEquals(play(commands, true, policy), play(commands, false, policy));
        },
      ),
      { numRuns: 100 },
    );
  });

  it("decode what they encode, and execute or reject whatever else arrives", async () => {
    const field = fc.constantFrom(
      "type",
      "queue",
      "name",
      "limit",
      "reports",
      "data",
      "attempts",
      "priority",
      "onDuplicate",
    );
    await fc.assert(
      fc.property(command, field, fc.jsonValue(), fc.nat(200), (one, field, value, cut) => {
        assertEquals(decodeCommand(encodeCommand(one)), one);
        // An `add` carries its data as text, outside the JSON.
        const changed = field === "data" && one.type === "add" ? JSON.stringify(value) : value;
        const texts = [JSON.stringify(value), encodeCommand({ ...one, [field]: changed })];
        for (const text of [...texts, encodeCommand(one).slice(0, cut)]) {
          const decoded = decodeCommand(text);
          assert(decoded === undefined || play([decoded, decoded], true).length === 2);
        }
      }),
    );
  });
});
