// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { QUEUE_SERVICE } from "../caller/method.ts";
import { clusterOf, range } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { queue } from "../../messaging.ts";

/** Member `a` has a worker on each of many queues. `change` alters the watches that leaders receive. */
async function idleQueues(count, change = (watch) => watch) {
  const { world, members } = await clusterOf("abc");
  const seen = { watches: [], tasks: [] };
  for (const member of members) await queue(member, "load").work(() => {}).close();
  for (const member of members) {
    const leader = runtimeOf(member).components.find(QUEUE_SERVICE);
    const watch = leader.watch.bind(leader);
    leader.watch = (request) => (seen.watches.push(request), watch(change(request)));
  }
  const workers = [];
  for (const i of range(count)) {
    workers.push(queue(members[0], `q${i}`).work(({ data }) => void seen.tasks.push(data)));
    if (i % 10 === 0) await world.advance(70);
  }
  await world.advance(10_000);
  seen.watches.length = 0;
  return { world, members, workers, seen };
}

describe("idle queues", () => {
  it("share a few long polls, and each wakes at once", async () => {
    const { world, members: [, b], seen } = await idleQueues(300);
    await world.advance(runtimeOf(b).local.leaseMs);
    assert(seen.watches.length <= 18, `${seen.watches.length} requests in one lease`);
    for (const i of [0, 1, 127, 128, 299]) {
      await queue(b, `q${i}`).add(i);
      await world.advance(50);
      assertEquals(seen.tasks.splice(0), [i]);
    }
  });

  it("are no longer watched once their workers have closed", async () => {
    const { world, workers, seen } = await idleQueues(130);
    await Promise.all(workers.slice(1).map((worker) => worker.close()));
    await world.advance(10_000);
    assertEquals(new Set(seen.watches.map(({ queue, others }) => queue + others)), new Set(["q0"]));
  });

  it("never share a poll between workers of one queue", async () => {
    const { world, members: [a], seen } = await idleQueues(2);
    queue(a, "q0").work(() => {});
    await world.advance(10_000);
    const polls = seen.watches.map(({ queue, others }) => [queue, ...others.map(([name]) => name)]);
    assert(polls.some(({ length }) => length === 2));
    assert(polls.every((names) => new Set(names).size === names.length));
  });

  it("wake after a failover", async () => {
    const { world, members: [a], seen } = await idleQueues(20);
    world.crash("c");
    await world.advance(20_000);
    await Promise.all(range(20).map((i) => queue(a, `q${i}`).add(i)));
    await world.advance(100);
    assertEquals(seen.tasks.toSorted((x, y) => x - y), range(20));
  });

  it("wake if a release that watches one queue a request starts to serve them", async () => {
    let isOld = false;
    const { world, members: [, b], seen } = await idleQueues(
      20,
      (watch) => isOld ? { ...watch, others: undefined } : watch,
    );
    isOld = true;
    await world.advance(10_000);
    await Promise.all(range(20).map((i) => queue(b, `q${i}`).add(i)));
    await world.advance(50);
    assertEquals(seen.tasks.toSorted((x, y) => x - y), range(20));
  });
});
