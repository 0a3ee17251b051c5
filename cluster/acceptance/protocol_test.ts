// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { levelOf, MAX_PROTOCOL, MIN_PROTOCOL } from "../coordination/core/levels.ts";
import { engineInternalsOf } from "../member/internals.ts";
import { Cluster, ClusterError, memory } from "../mod.ts";
import { Machines } from "./_harness.ts";
import { announcing } from "./_harness_old_state.ts";
import { RaftNode } from "../../raft/mod.ts";

const runtimeOf = (cluster: Cluster) => engineInternalsOf(cluster, "test").running("test");
const level = (cluster: Cluster) => levelOf(runtimeOf(cluster).state);

describe("the protocol level", () => {
  it("is the latest when a new cluster's join resolves", async () => {
    await using cluster = await Cluster.join({ coordination: memory() });
    assertEquals(level(cluster), MAX_PROTOCOL);
  });

  it("cannot be limited to one that this release does not speak", () => {
    const create = (maxProtocol) => () => new Cluster({ advertiseAddr: ":1", maxProtocol });
    assertThrows(create(MAX_PROTOCOL + 1), RangeError, "maxProtocol");
    assertThrows(create(MIN_PROTOCOL - 1), RangeError, "first run 0.9.0 without it");
  });

  it("refuses a member that announces only earlier ones, and names the remedy", async () => {
    const machines = await Machines.with("abc");
    const { started } = machines.start("d", announcing("d", [1, 8]));
    await assertRejects(
      () => machines.time.during(started),
      ClusterError,
      `uses protocol version ${MAX_PROTOCOL}, and this member supports at most 8: upgrade`,
    );
    machines.assertOneCluster("abc");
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
});

describe("group commit", () => {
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
