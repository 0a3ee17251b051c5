// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { MAX_PROTOCOL } from "../coordination/core/levels.ts";
import { GOSSIP } from "../coordination/embedded.ts";
import { inMemory } from "../coordination/memory/memory.ts";
import { levelOf } from "../coordination/protocol.ts";
import { engineInternalsOf } from "../member/internals.ts";
import { Cluster, ClusterError, memory } from "../mod.ts";
import { Machines } from "./_harness.ts";
import { RaftNode } from "../../raft/mod.ts";

const runtimeOf = (cluster: Cluster) => engineInternalsOf(cluster, "test").running("test");
const level = (cluster: Cluster) => levelOf(runtimeOf(cluster).state);
const levels = ({ all }: Machines) => all.map(({ cluster }) => level(cluster));
const configure = { type: "configureStore", name: "pages", evict: true } as const;

describe("the protocol level", () => {
  it("is the latest when a new cluster's join resolves, and older members are refused", async () => {
    const coordination = memory();
    await using cluster = await Cluster.join({ coordination });
    assertEquals(level(cluster), MAX_PROTOCOL);
    await assertRejects(
      () => Cluster.join({ coordination, maxProtocol: 1 }),
      ClusterError,
      `uses protocol version ${MAX_PROTOCOL}, and this member supports at most 1`,
    );
    assertThrows(
      () => new Cluster({ advertiseAddr: ":1", maxProtocol: MAX_PROTOCOL + 1 }),
      RangeError,
      "maxProtocol",
    );
  });

  it("stays 1 for an old first member, also while it is down, until it is evicted", async () => {
    const machines = new Machines({ evictAfterMs: 20_000 });
    for (const name of "abc") machines.start(name, { maxProtocol: name === "c" ? 1 : 2 });
    await machines.advance(10_000);
    machines.assertOneCluster("abc");
    machines.kill("c");
    await machines.advance(10_000);
    assertEquals(levels(machines), [1, 1]);
    const { cluster, strategy } = machines.of("b");
    const error = await assertRejects(
      () => runtimeOf(cluster).propose(configure),
      ClusterError,
      "on c (down)",
    );
    assertEquals([error.reason, error.outcome], ["upgradePending", "not-done"]);
    const { lastIndex } = strategy.controller!;
    await machines.time.during(strategy.propose(configure));
    assertEquals(strategy.controller!.lastIndex, lastIndex, "a level 2 command reached the log");
    await machines.advance(20_000);
    assertEquals(levels(machines), [2, 2]);
    assert((await machines.time.during(runtimeOf(cluster).propose(configure))).done);
  });

  it("rises without an old member that was paused, whose health then names the remedy", async () => {
    const machines = new Machines({ evictAfterMs: 20_000 });
    const warnings = [];
    const logger = { debug() {}, info() {}, warn: (text) => warnings.push(text), error() {} };
    for (const name of "ab") machines.start(name);
    const { cluster, sim } = machines.start("c", { maxProtocol: 1, logger });
    await machines.advance(10_000);
    machines.assertOneCluster("abc");
    sim.pause(40_000);
    await machines.advance(60_000);
    const { status, ready, reasons } = cluster.health;
    assertEquals([status, ready], ["critical", false]);
    assertMatch(reasons[0], /supports at most 1: upgrade/);
    assertEquals(warnings.filter((text) => text.startsWith("could not become")).length, 1);
  });

  it("permits a rollback until the last member is upgraded", async () => {
    const machines = await Machines.with("abc", { disk: true, maxProtocol: 1 });
    const restart = async (name: string, maxProtocol: number) => {
      machines.kill(name);
      await machines.time.during(machines.start(name, { maxProtocol }).started);
      return level(machines.of(name).cluster);
    };
    for (const [name, max] of [["a", 2], ["b", 2], ["a", 1], ["c", 2]] as const) {
      assertEquals(await restart(name, max), 1);
    }
    assertEquals(await restart("a", 2), 2);
    await assertRejects(() => restart("b", 1), ClusterError, "maxProtocol");
  });

  it("survives a re-bootstrap among old members", async () => {
    const machines = await Machines.with("abc");
    machines.kill("ab");
    const { started } = machines.start("a", { maxProtocol: 1 });
    await assertRejects(
      () => machines.time.during(started),
      ClusterError,
      `protocol version ${MAX_PROTOCOL}`,
    );
    assertEquals(level(machines.of("c").cluster), MAX_PROTOCOL);
  });

  it("halts a member that finds an unknown command in the log", async () => {
    const machines = await Machines.with("a", { onFault: () => {} });
    const { cluster } = machines.of("a");
    // deno-lint-ignore no-explicit-any -- only a later release could propose such a command
    const prototype: any = RaftNode.prototype;
    const { propose } = prototype;
    prototype.propose = function () {
      prototype.propose = propose;
      return this.propose(new TextEncoder().encode('{"type":"future"}'));
    };
    cluster.setting("any").set(1).catch(() => {});
    await machines.advance(1_000);
    assertEquals([cluster.health.status, cluster.isLeader("key")], ["critical", false]);
    assertMatch(cluster.health.reasons.join(), /"future" is unknown: upgrade/);
  });

  it("follows the known members with gossip(), which refuses none", async () => {
    const coordination = inMemory("gossip", GOSSIP);
    await using cluster = await Cluster.join({ coordination });
    const old = await Cluster.join({ coordination, maxProtocol: 1 });
    await coordination.advance(3_000);
    assertEquals(level(cluster), 1);
    await old.close();
    await coordination.advance(3_000);
    assertEquals(level(cluster), MAX_PROTOCOL);
  });
});

describe("group commit at level 2", () => {
  it(
    "shares log entries among first writes, and among partition moves",
    { timeout: 120_000 },
    async () => {
      const machines = await Machines.with("abc", { partitions: 128 });
      const { cluster, strategy, events } = machines.of("a");
      const commitsDuring = async (work: Promise<unknown>) => {
        const before = strategy.controller!.commitIndex;
        await machines.time.during(work);
        return strategy.controller!.commitIndex - before;
      };
      const store = cluster.store("numbers");
      const keys = Array.from({ length: 1_000 }, (_, i) => `${i}`);
      const forWrites = await commitsDuring(Promise.all(keys.map((key) => store.set(key, key))));
      for (const name of "def") machines.start(name);
      const forMoves = await commitsDuring(
        machines.within(10_000, () => events.includes("rebalanceComplete")),
      );
      assert(forWrites < 10 && forMoves < 192, `${forWrites} and ${forMoves} commits`); // 192 moves
      assertEquals(
        await machines.time.during(Promise.all(keys.map((key) => store.get(key)))),
        keys,
      );
    },
  );
});
