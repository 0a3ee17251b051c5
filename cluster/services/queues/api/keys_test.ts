// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { queue } from "../../../../tests/support/callers.ts";
import { gated, keyLedBy } from "./_harness.ts";

const range = (length) => Array.from({ length }, (_, i) => i);

describe("the adds of one key", () => {
  it("take at most twice as many round trips as adds without a key", async () => {
    const { members: [a, b] } = await clusterOf("abc");
    const { clock } = runtimeOf(a);
    async function elapsedMs(data, optionsOf, key) {
      const [tasks, startMs] = [queue(a, "q"), clock.now()];
      await Promise.all(range(1_500).map((i) => tasks.add(data, { ...optionsOf(i), key })));
      return clock.now() - startMs;
    }
    await elapsedMs(0, () => {});
    for (const optionsOf of [() => {}, (i) => ({ id: `${i}` }), (i) => ({ priority: i % 2 })]) {
      const keyless = await elapsedMs("x".repeat(1_000), optionsOf);
      const keyed = await elapsedMs("x".repeat(1_000), optionsOf, keyLedBy(b));
      assert(keyless > 0 && keyed <= 2 * keyless, `${keyed} against ${keyless} virtual ms`);
    }
  });

  it("keep their order through a refusal and a failover", async () => {
    const { world, members: [a, b] } = await clusterOf("abc");
    const [tasks, key, ran, { data }] = [queue(a, "q"), keyLedBy(b), [], runtimeOf(a)];
    await tasks.add(-1, { key });
    const route = data.route.bind(data);
    let [sent, pipelined] = [0, 0];
    data.route = (partition, operation, callback) => {
      if (operation.stamp?.after) pipelined++;
      if (++sent === 3) callback.reject(new Error("lost"));
      else route(partition, operation, callback);
    };
    const adds = range(100).map((i) => tasks.add(i, { key, id: i % 5 ? undefined : `${i}` }));
    await adds[20];
    world.crash("b");
    await Promise.all(adds);
    tasks.work(({ data }) => ran.push(data));
    await world.advance(5_000);
    assertEquals([ran, pipelined > 0], [[-1, ...range(100)], true]);
  });
});

describe("perKey: { ordered: false }", () => {
  const perKey = { ordered: false, concurrency: 2 };

  it("starts due tasks by priority within the limits, past a delayed one", async () => {
    const { world, members: [a] } = await clusterOf("a");
    const [tasks, { started, handler }] = [queue(a, "q", { perKey }), gated()];
    await tasks.add("tomorrow", { key: "all", delayMs: 86_400_000 });
    for (const priority of [1, 2, 3]) await tasks.add(priority, { key: "all", priority });
    tasks.work(handler, { concurrency: 9 });
    await world.advance(5_000);
    assertEquals(started.map(({ data }) => data), [3, 2]);
  });

  it("is restored from a backup", async () => {
    const { members: [source] } = await clusterOf("a");
    await queue(source, "q", { perKey }).add(1);
    const backup = await new Response(source.backup()).blob();
    const { members: [target] } = await clusterOf("a");
    await target.restore(backup.stream());
    assertEquals(runtimeOf(target).state.queues[0].policy, perKey);
  });

  it("must be a boolean", async () => {
    const { members: [a] } = await clusterOf("a");
    for (const ordered of ["false", 0, null]) {
      assertThrows(() => queue(a, "q", { perKey: { ordered } }), TypeError, "perKey.ordered");
    }
  });
});
