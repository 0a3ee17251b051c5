// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { fitsMessage } from "../../../store/core/change.ts";
import { memoryAt, newJob, TestPartition } from "./_harness.ts";
import { TOO_LARGE } from "./failures.ts";

const STEP_BYTES = 64 * 1024;
/** 30 kB, in a third as many characters. */
const LARGE = "品".repeat(10_000);
const JOBS = 20;

/** Its steps end at 64 KiB, and it fails on one that has more than two large jobs beyond that: the last of a page, and a claimed one. */
class SmallSteps extends TestPartition {
  steps = 0;

  constructor() {
    super();
    this.now.memory = memoryAt(0, 32 * STEP_BYTES);
  }

  batch(commands, mayWrite) {
    const responses = super.batch(commands, mayWrite);
    assert(fitsMessage(this.step, STEP_BYTES + 65_000), `${commands[0]?.[0]} is too large`);
    this.steps++;
    return responses;
  }

  /** Repeats commands as their sender does. */
  all(commands) {
    const results = [];
    for (let tries = 0; results.length < commands.length; tries++) {
      assert(tries < 1_000, "no progress");
      const responses = this.batch(commands.slice(results.length));
      const done = responses.filter((response) => response !== null);
      assertEquals(responses.slice(0, done.length), done, "a later command overtook");
      results.push(...done.map(([result]) => result));
    }
    return results;
  }

  run(name, ...args) {
    return this.all([[name, "q", ...args]])[0];
  }

  /** Adds jobs with a large progress, and returns their ids. */
  addLarge(more) {
    const ids = this.add(JOBS, more);
    for (const id of ids) this.run("setProgress", id, `"${LARGE}"`);
    return ids;
  }
}

describe("a step of BullMQ", () => {
  it("promotes due jobs in pages, and loses none", () => {
    const partition = new SmallSteps(), ids = partition.addLarge({ delay: 5 });
    partition.advance(5);
    assertEquals(ids.map(() => partition.claim().id), ids);
  });

  it("leaves the rest of its batch to be repeated in order", () => {
    const partition = new SmallSteps(), ids = partition.addLarge();
    const claim = ["claim", "q", { token: "t", nowMs: 1_000, lockMs: 1 }];
    partition.batch(ids.map(() => claim));
    assertEquals(JSON.parse(partition.step.storedResponse).slice(2, 5), [
      [{ id: "3" }],
      null,
      null,
    ]);
    assertEquals(partition.all(ids.slice(3).map(() => claim)).map(({ id }) => id), ids.slice(3));
  });

  it("counts the errors that it stores", () => {
    const partition = new SmallSteps();
    const attempts = partition.add(JOBS).map(() => partition.claim().id)
      .map((id) => ({
        id,
        token: "t",
        nowMs: 1_000,
        [id % 2 ? "stacktrace" : "failedReason"]: LARGE,
      }));
    partition.all(attempts.map((attempt) => ["postpone", "q", attempt, 5, true, null]));
    assertEquals(partition.ids("delayed").length, JOBS);
  });

  it("retries, promotes and recovers jobs in pages", () => {
    const partition = new SmallSteps(), ids = partition.addLarge({ delay: 9e9 });
    while (partition.run("enqueueAll", "delayed", Number.MAX_VALUE));
    for (const _ of ids) partition.finish(partition.claim().id, { state: "failed" });
    while (partition.run("enqueueAll", "failed", Number.MAX_VALUE));
    assertEquals(ids.map(() => partition.claim().id), ids);
    partition.run("recoverStalled", 9, 500);
    partition.advance(1_000);
    const pages = [];
    do pages.push(partition.run("recoverStalled", 9, 500)); while (pages.at(-1).length > 0);
    assertEquals(pages.flat(), ids);
  });

  it("counts the parents that its deletions release", () => {
    const removals = {
      clean: (partition, cursor) => partition.run("clean", "waiting", 1_000, 0, cursor).cursor,
      drain: (partition, cursor) => partition.run("drain", true, cursor),
      obliterate: (partition) => partition.run("obliterate", true) === "more",
    };
    for (const [name, remove] of Object.entries(removals)) {
      const partition = new SmallSteps();
      for (let i = 0; i < JOBS; i++) {
        partition.run("addFlow", [
          { queue: "r", job: newJob({ id: `p${i}`, hasChildren: true }) },
          { queue: "q", job: newJob({ parent: { id: `p${i}`, queueKey: "r" } }) },
        ]);
        partition.batch([["setProgress", "r", `p${i}`, `"${LARGE}"`]]);
      }
      partition.run("setPaused", true);
      for (let cursor = null; (cursor = remove(partition, cursor)););
      assertEquals(partition.batch([["counts", "r", ["waiting"], null]]), [[[JOBS]]], name);
    }
  });

  it("deletes a long log in pages, before its job", () => {
    const removals = {
      remove: (partition) => (partition.finish("1"), partition.run("remove", "1", true)),
      clearLogs: (partition) => partition.run("clearLogs", "1", 0),
      finish: (partition) => partition.finish("1", { retention: { count: 0 } }),
      clean(partition) {
        partition.finish("1");
        for (let at = null; (at = partition.run("clean", "completed", 1_000, 0, at).cursor););
      },
      retention(partition) {
        partition.finish("1");
        for (const id of partition.add(6)) {
          partition.claim();
          partition.finish(id, { retention: { count: 1 } });
        }
      },
    };
    for (const [name, remove] of Object.entries(removals)) {
      const partition = new SmallSteps();
      partition.now.memory = memoryAt(0);
      partition.add(1);
      partition.claim();
      for (let i = 0; i < 20; i++) partition.batch(Array(500).fill(["addLog", "q", "1", "", 0]));
      partition.now.memory = memoryAt(0, 0);
      const { steps } = partition;
      partition.batch = (commands) => {
        const responses = TestPartition.prototype.batch.call(partition, commands);
        assert(partition.step.writes.length < 3_000, name);
        return partition.steps++, responses;
      };
      remove(partition);
      assert(partition.entries.size < 50 && partition.steps > steps + 1, name);
    }
  });

  it("deletes a finished parent's links in pages", () => {
    const partition = new TestPartition();
    partition.add(1, { id: "p", hasChildren: true });
    const id = (i) => `${i}`.padStart(100, "c");
    for (let i = 0; i < 1_500; i++) {
      partition.add(1, { id: id(i), parent: { id: "p", queueKey: "q" } });
    }
    for (let i = 0; i < 1_500; i++) {
      partition.finish(partition.claim().id, { retention: { count: 0 } });
    }
    partition.finish(partition.claim().id);
    partition.now.memory = memoryAt(0, 2 ** 20);
    const { ids, cursor } = partition.run("clean", "completed", 1_000, 0, null);
    assertEquals([ids, partition.run("children", "p", "processed", 0, 0).total], [[], 500]);
    assertEquals(partition.run("clean", "completed", 1_000, 0, cursor), { ids: ["p"] });
  });

  it("claims no job beside a huge one that it has promoted", () => {
    const partition = new TestPartition();
    partition.add(1);
    for (const id of partition.add(2, { delay: 5 })) {
      partition.run("setProgress", id, "1".repeat(id === "2" ? 32 * 2 ** 20 : 1));
    }
    partition.advance(5);
    assertEquals([partition.claim(), partition.ids("delayed")], [{ hasMissed: true }, ["3"]]);
    assertEquals(partition.claim().id, "1");
  });

  it("stops reading once its result is too long", () => {
    const partition = new TestPartition();
    partition.add(1);
    for (let i = 0; i < 6; i++) partition.run("addLog", "1", "x".repeat(8 * 2 ** 20 - 9), 0);
    let reads = 0;
    const { entries } = partition, get = entries.get.bind(entries);
    entries.get = (key) => (reads += Number(key.includes("\0l1\0")), get(key));
    assertMatch(partition.batch([["logs", "q", "1", 0, -1, true]])[0], /exceeds 32 MiB/);
    assertEquals([reads, partition.run("logs", "1", 0, 3, true).logs.length], [5, 4]);
  });

  it("that is aborted fails a command only if that has run alone", () => {
    const partition = new SmallSteps(), read = ["meta", "q"];
    partition.batch([read, read]);
    assertEquals(partition.core.abort(), { response: "[null,null]", singles: 2 });
    partition.core.step(JSON.stringify([read, read]), partition.now, { isSingle: true });
    assertEquals(partition.core.abort(), {
      response: JSON.stringify([TOO_LARGE, null]),
      singles: 0,
    });
  });
});
