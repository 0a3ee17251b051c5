// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { queue } from "../../services/messaging.ts";
import { clusterOf, range } from "../../store/_harness.ts";
import { runtimeOf } from "../../store/wal/_harness.ts";
import { TaskIndex } from "../../services/queues/core/task_index.ts";
import { Loads } from "./loads.ts";

describe("the loads of a new leader", () => {
  it("index a bounded number of tasks in a turn, however many partitions fail over", async () => {
    const { world, members: [a, b], join } = await clusterOf("ab", {
      partitions: 16,
      minReplicas: 1,
    });
    await Promise.all(range(24_000).map((i) => queue(a, "q").add(i)));
    await join("c", { weight: 0 });
    await world.advance(20_000);
    const { add } = TaskIndex.prototype;
    const turns = [];
    let count = 0;
    TaskIndex.prototype.add = function (task) {
      if (count++ === 0) runtimeOf(b).defer(() => (turns.push(count), count = 0));
      add.call(this, task);
    };
    try {
      world.crash("a");
      assertEquals((await queue(b, "q").stats()).waiting, 24_000);
    } finally {
      TaskIndex.prototype.add = add;
    }
    assert(turns.length > 0 && Math.max(...turns) < 8_192, `${turns}`);
  });

  it("take turns by their work, however small their slices are", async () => {
    const deferred = [], loads = new Loads((act) => deferred.push(act));
    let turns = 0;
    function* slices(count, entries) {
      for (const _ of range(count)) yield entries;
      return turns;
    }
    const ended = Promise.all(
      [[1_000, 2_048], [2_000, 1], [1, 2_048]].map((size) =>
        loads.run(slices(...size), () => true)
      ),
    );
    for (; deferred.length > 0; deferred.pop()()) turns++;
    const [large, alarms, page] = await ended;
    assert(large >= 500 && alarms <= 3 && page <= 3, `${[large, alarms, page]}`);
  });

  it("go on after one that fails or is no longer wanted", async () => {
    const [deferred, seen] = [[], []];
    const loads = new Loads((act) => deferred.push(act));
    function* slices(name) {
      for (const at of range(2)) {
        if (name === "bad") throw new Error(name);
        seen.push(name + at);
        yield 4_096;
      }
    }
    const ended = Promise.all([
      loads.run(slices("lost"), () => seen.length === 0),
      assertRejects(() => loads.run(slices("bad"), () => true), Error, "bad"),
      loads.run(slices("good"), () => true),
    ]);
    for (const count of [1, 2, 3]) {
      assertEquals([seen.length, deferred.length], [count, 1]);
      deferred.pop()();
    }
    await ended;
    assertEquals([seen, deferred], [["lost0", "good0", "good1"], []]);
  });
});
