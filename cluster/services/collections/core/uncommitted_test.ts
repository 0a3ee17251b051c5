// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { LogTail } from "../../../store/core/leader/log_tail.ts";
import { operation } from "../../../store/core/operation.ts";
import { readCompared } from "../../../store/core/replication/read_comparison.ts";
import { LIST, SET, TestPartition } from "./_harness.ts";
import { encodeCommand } from "./commands.ts";
import { Collections } from "./partition.ts";

const KEYS = [LIST, `${LIST}2`, SET, `${SET}2`];
const names = (count, from = 0) => Array.from({ length: count }, (_, i) => String(from + i));
const isList = (key) => key.startsWith(LIST);
const readAll = (key) => isList(key) ? { type: "slice", start: 0 } : { type: "range" };

/** Its leaders commit only when they are told to. */
class StalledPartition extends TestPartition {
  append(writes) {
    if (writes.length > 0) this.tail.append(writes, this.nowMs);
  }

  failOver(between = () => {}) {
    this.tail = new LogTail(this.replica, this.replica.epoch, this.nowMs);
    this.core = new Collections(this.tail, { cluster: "cluster", next: () => "id" }, () => {});
    for (const _ of this.core.load()) between();
  }

  commit(count = Infinity) {
    const { log } = this.replica;
    this.tail.commit(Math.min(log.lastIndex, log.commitIndex + count));
  }

  isCertain(key) {
    return this.core.lastChangeOf(key) <= this.replica.log.commitIndex;
  }
}

function commandOf(key, type, count, from) {
  if (type === "delete") return { type };
  const items = names(count, from);
  if (isList(key)) return type === "add" ? { type: "push", items } : { type: "drop", count };
  return type === "add" ? { type, items, score: from } : { type: "remove", items };
}

describe("collections with uncommitted changes", () => {
  it("are loaded as at the end of the log, and wait for their own changes only", async () => {
    const step = fc.tuple(
      fc.constantFrom("add", "add", "add", "remove", "delete", "sweep", "commit", "failOver"),
      fc.constantFrom(...KEYS),
      fc.constantFrom(1, 2, 40, 300, 600),
      fc.nat(3),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30, size: "max" }), (steps) => {
        const stalled = new StalledPartition(), model = new TestPartition();
        const changes = new Map(), { log } = stalled.replica;
        for (const [type, key, count, from] of steps) {
          if (type === "sweep") stalled.sweep();
          else if (type === "commit") stalled.commit(count);
          else if (type === "failOver") stalled.failOver(() => stalled.commit(from >> 1));
          else {
            const command = commandOf(key, type, count, from), { lastIndex } = log;
            assertEquals(stalled.run(key, command), model.run(key, command));
            if (log.lastIndex > lastIndex) changes.set(key, log.lastIndex);
          }
          for (const key of KEYS) {
            assertEquals(stalled.isCertain(key), (changes.get(key) ?? 0) <= log.commitIndex);
            if (type !== "failOver") continue;
            assertEquals(stalled.run(key, readAll(key)), model.run(key, readAll(key)));
          }
        }
        for (const key of KEYS) stalled.run(key, { type: "delete" });
        do stalled.commit(); while (stalled.sweep() > 0);
        assertEquals(stalled.replica.entries.size, 0);
      }),
      { numRuns: 60 },
    );
  });

  it("wait for the deletion of the item at a list's head, but not of those before it", () => {
    const partition = new StalledPartition();
    partition.run(LIST, { type: "push", items: names(400) });
    partition.run(LIST, { type: "drop", count: 300 });
    partition.commit();
    while (partition.sweep() > 0);
    partition.failOver();
    const isCertain = partition.isCertain(LIST);
    partition.run(LIST, { type: "drop", count: 1 });
    partition.failOver();
    assertEquals([isCertain, partition.isCertain(LIST)], [true, false]);
  });

  it("are read by an uncompared leader unless a tail or an expiry affects them", () => {
    const partition = new StalledPartition(), { core, tail, replica: { log } } = partition;
    const procedure = { dependencies: core, query: (sent, now) => core.query(sent, now) };
    const keysOf = (key, command) => {
      partition.run(key, command);
      partition.commit();
      return log.at(log.lastIndex).writes.map(([written]) => written);
    };
    const read = (key, followerKeys) => {
      const query = operation("query", key, encodeCommand({ type: "size" }));
      const result = readCompared(tail, new Set(followerKeys), query, partition.now, procedure);
      return result.reason ?? result.result;
    };
    const [garbage, ...items] = keysOf(LIST, { type: "push", items: names(400), ttlMs: 5 });
    keysOf(LIST, { type: "drop", count: 300 });
    const others = keysOf(`${LIST}2`, { type: "push", items: names(40) });
    assertEquals(
      [[], [garbage], others, [LIST], [items[299]]].map((keys) => read(LIST, keys)),
      ["100", "100", "100", "diskFailed", "diskFailed"],
    );
    assertEquals(read(`${LIST}2`, []), "40");
    assertEquals([read(SET, others), read(SET, [SET])], ["0", "diskFailed"]);
    partition.run(`${LIST}2`, { type: "drop", count: 1 });
    partition.nowMs += 5;
    const { lastIndex } = log;
    assertEquals([read(LIST, []), read(`${LIST}2`, [])], ["diskFailed", "diskFailed"]);
    assertEquals(log.lastIndex, lastIndex);
  });
});
