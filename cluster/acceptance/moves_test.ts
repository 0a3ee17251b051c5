// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "../cluster.ts";
import { ClusterError } from "../coordination/errors.ts";
import type { Hooks } from "../hooks.ts";
import { memory } from "../coordination/memory/memory.ts";
import { ledBy, Machines, namesOf, untilAborted } from "./_harness.ts";

/** Hooks that note their calls. While `isSlow`, a copy from somebody takes until `finish()`. */
class Copies {
  readonly calls: { name: string; partition: number; from: string; signal: AbortSignal }[] = [];
  readonly deleted: string[] = [];
  readonly #finished = Promise.withResolvers<void>();
  isSlow = false;
  readonly hooks: Hooks = {
    partitionAssigned: async ({ cluster, partition, from, signal }) => {
      this.calls.push({ name: cluster.self.name, partition, from: namesOf(from), signal });
      if (this.isSlow) await Promise.race([this.#finished.promise, untilAborted(signal)]);
    },
    partitionUnassigned: ({ cluster, partition }) =>
      this.deleted.push(`${cluster.self.name} ${partition}`),
  };

  finish(): void {
    this.#finished.resolve();
  }
}

/** Three members, and a fourth that has begun to copy. */
async function moving() {
  const copies = new Copies();
  const machines = await Machines.with("abc", { hooks: copies.hooks });
  copies.calls.length = 0;
  copies.isSlow = true;
  const d = machines.start("d");
  await machines.time.during(d.started);
  assertEquals(d.cluster.health.reasons, ["waits for its share of the data"]);
  await machines.advance(2_000);
  return { copies, machines, d };
}

describe("rebalancing", () => {
  it("joins within a second cause one rebalance, with the same events on every member", async () => {
    const machines = await Machines.with("abc");
    for (const name of "defg") {
      machines.start(name);
      await machines.advance(400);
    }
    await machines.advance(2_000);
    const { events, cluster } = machines.of("b");
    assertEquals((await machines.time.during(cluster.rebalance())).moves, []);
    assertEquals(events.filter((event) => event !== "partitionChange"), [
      "join d",
      "join e",
      "join f",
      "join g",
      "rebalanceStart",
      "rebalanceComplete",
    ]);
    assertEquals([events[5], events.at(-1)], ["partitionChange", "rebalanceComplete"]);
    for (const name of "ac") assertEquals(machines.of(name).events, events);
  });

  it("two transfers run at a time, and nothing is switched or deleted before they complete", async () => {
    const { copies, machines, d } = await moving();
    await machines.advance(31_000);
    assertEquals(copies.calls.map(({ name }) => name), ["d", "d"]);
    for (const { partition, from } of copies.calls) {
      const { replicas, adding } = d.cluster.partitions[partition]!;
      assertEquals([[...from].sort().join(""), replicas.length, adding?.name], ["abc", 3, "d"]);
    }
    assertEquals(
      [copies.deleted, ledBy(d), d.cluster.health.ready, d.cluster.self.live],
      [[], 0, false, true],
    );
    assertEquals(
      d.log.filter((line) => line.startsWith("a hook is slow: partitionAssigned")).length,
      2,
    );
    const rebalancing = machines.of("b").cluster.rebalance();
    copies.finish();
    let moved = 0;
    d.cluster.addEventListener("rebalanceComplete", ({ detail }) => moved = detail.moves.length);
    assert((await machines.time.during(rebalancing)).durationMs > 31_000);
    await machines.advance(100);
    assertEquals(moved, 9);
    assertEquals(
      [copies.calls.length, copies.deleted.length, ledBy(d), d.cluster.health.ready],
      [9, 9, 3, true],
    );
  });

  it("a rebalance survives a controller failure and a join, and useful transfers continue", async () => {
    const { copies, machines, d } = await moving();
    const first = [...copies.calls];
    machines.start("e");
    await machines.advance(2_000);
    assertEquals(first.map(({ signal }) => signal.aborted), [false, false]);
    machines.kill("a");
    copies.finish();
    await machines.advance(8_000);
    machines.assertOneCluster("bcde");
    assertEquals(
      d.events.filter((event) => event.startsWith("rebalance")).at(-1),
      "rebalanceComplete",
    );
    for (const { partition } of first) {
      assertEquals(
        copies.calls.filter((call) => call.name === "d" && call.partition === partition).length,
        1,
      );
    }
  });

  it("when the source dies, the hook is aborted and called again with others", async () => {
    const { copies, machines } = await moving();
    const { from: [source], partition, signal } = copies.calls[0]!;
    machines.kill(source!);
    await machines.advance(5_000);
    const again = copies.calls.findLast((call) => call.partition === partition)!;
    assertEquals(
      [signal.aborted, again.from.length, again.from.includes(source!)],
      [true, 2, false],
    );
  });

  it("the first replica starts empty, a promotion copies nothing, and repairs ignore a pause", async () => {
    const copies = new Copies();
    const machines = await Machines.with("abcd", { hooks: copies.hooks });
    assertEquals(copies.calls.splice(0).filter(({ from }) => from === "").length, 12);
    const { cluster } = machines.of("a");
    await machines.time.during(cluster.pauseRebalancing(60_000));
    machines.kill("d");
    await machines.advance(4_000);
    assertEquals(copies.calls.length, 0);
    copies.isSlow = true;
    await machines.time.during(cluster.remove("d"));
    await machines.advance(100);
    machines.assertOneCluster("abc"); // all stay ready while they copy
    copies.finish();
    await machines.within(200, () => cluster.health.status === "healthy");
  });

  it("a partition without a live in-sync replica has no leader until it is declared lost", async () => {
    const machines = await Machines.with("abc", { hooks: new Copies().hooks, replicas: 1 });
    const { cluster, events } = machines.of("a");
    machines.kill("c");
    await machines.advance(6_000);
    assertEquals(
      [cluster.health.status, cluster.health.reasons[0]],
      ["critical", "4 partitions without a leader"],
    );
    await machines.time.during(cluster.remove("c", { force: true }));
    await machines.advance(200);
    machines.assertOneCluster("ab");
    assertEquals(events.filter((event) => event === "partitionLost").length, 4);
  });

  it("a member's return is announced before it gets assignments", async () => {
    const machines = await Machines.with("abc", { hooks: new Copies().hooks });
    const { events } = machines.of("b");
    machines.kill("c");
    await machines.advance(4_000);
    assertEquals(events.splice(0).slice(0, 2), ["down c", "partitionChange"]);
    machines.start("c");
    await machines.advance(3_000);
    assertEquals(events.filter((event) => /^(up|rebalance)/.test(event)).slice(0, 2), [
      "up c",
      "rebalanceStart",
    ]);
  });

  it("a leader that was chosen stays until rebalance()", async () => {
    const machines = await Machines.with("abc", { partitions: 3 });
    const b = machines.of("b");
    for (const { id } of b.cluster.partitions) {
      await machines.time.during(b.cluster.transferLeadership(id, "b"));
    }
    await machines.advance(3_000);
    assertEquals(ledBy(b), 3);
    await machines.time.during(b.cluster.rebalance());
    await machines.within(500, () => ledBy(b) === 1);
  });

  it("the only member that holds partitions cannot be drained", async () => {
    const machines = await Machines.with("a");
    await assertRejects(() => machines.of("a").cluster.drain("a"), ClusterError, "start one first");
  });

  it("an operation on a member says that it needs the member's name", async () => {
    const { cluster } = (await Machines.with("ab")).of("a");
    for (const member of [undefined, cluster.members[1]]) {
      await assertRejects(() => cluster.drain(member), TypeError, "'member' must be a string");
      await assertRejects(() => cluster.remove(member), TypeError, "'member' must be a string");
      const transfer = () => cluster.transferLeadership(0, member);
      await assertRejects(transfer, TypeError, "'to' must be a string");
    }
  });

  it("views and events are frozen plain data that never changes", async () => {
    const machines = await Machines.with("ab");
    const { cluster } = machines.of("a");
    const given: unknown[] = [
      cluster.members,
      cluster.partitions,
      cluster.health,
      cluster.replicas("key"),
    ];
    const text = JSON.stringify(given);
    for (const type of ["join", "partitionChange", "rebalanceComplete"] as const) {
      cluster.addEventListener(type, ({ detail }) => given.push(detail), { once: true });
    }
    machines.start("c");
    await machines.advance(3_000);
    const isFrozen = (value: unknown): boolean =>
      typeof value !== "object" ||
      (Object.isFrozen(value) && Object.values(value!).every(isFrozen));
    assertEquals(
      [given.length, given.every(isFrozen), JSON.stringify(given.slice(0, 4))],
      [7, true, text],
    );
    assertEquals(cluster.leader("key"), cluster.replicas(cluster.partition("key"))[0]);
  });
});

describe("hooks that misbehave", () => {
  it("leaderElected is called again after 1 s, then 2 s, and disturbs no other partition", async () => {
    const machines = new Machines({ seeds: [] });
    const calls: number[] = [];
    const a = machines.start("a", {
      hooks: {
        leaderElected({ partition }) {
          if (partition === 0 && calls.push(machines.time.nowMs) < 3) throw new Error("not yet");
        },
      },
    });
    await machines.advance(10_000);
    assertEquals(
      [calls.map((ms) => Math.round(ms - calls[0]!)), ledBy(a), a.log.length],
      [[0, 1_000, 3_000], 12, 2],
    );
  });

  it("a hook that ignores its signal delays close() by at most drainTimeoutMs", async () => {
    const machines = await Machines.with("abc");
    const d = machines.start("d", {
      drainTimeoutMs: 3_000,
      hooks: { leaderElected: () => new Promise(() => {}) },
    });
    await machines.advance(2_000);
    const fromMs = machines.time.nowMs;
    await machines.time.during(d.cluster.close());
    assertEquals(Math.round((machines.time.nowMs - fromMs) / 500), 6);
    assert(d.log.some((line) => line.startsWith("closed after drainTimeoutMs (3 s)")), `${d.log}`);
  });

  it("in memory() time waits for a hook that does real work", async () => {
    const coordination = memory();
    const partitionAssigned = () => new Promise((resolve) => setTimeout(resolve, 30));
    const join = (name: string) =>
      Cluster.join({ name, coordination, partitions: 4, hooks: { partitionAssigned } });
    const [a] = [await join("a"), await join("b")];
    await coordination.advance(200);
    assertEquals(a.partitions.map(({ replicas }) => replicas.length), [2, 2, 2, 2]);
    await assertRejects(() => coordination.advance(NaN), RangeError);
  });
});
