// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { abc, Group, initialVoters, line } from "./node/_harness_nodes.ts";
import { bootstrapState } from "./core/bootstrap.ts";
import { fencedRecord } from "./driver/member_storages.ts";
import { recoverCluster } from "./recover_cluster.ts";
import { MemorySnapshotStore } from "./snapshot/memory_snapshot_store.ts";
import { MemoryLogStore } from "./wal/memory_log_store.ts";

const accepted = {
  address: "a:1",
  iAcceptThat: "acknowledged writes may be lost and the other members never come back",
  logger: { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} },
} as const;

describe("recoverCluster()", () => {
  it("makes a survivor the sole voter", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    await group.agree(["x"]);
    for (const id of abc) await group.stop(id);
    const survivor = group.members.get("b")!;
    const { term } = leader.status;
    const log = new MemoryLogStore(survivor.log);
    const snapshots = new MemorySnapshotStore(survivor.snapshots);
    const warned: string[] = [];
    const quiet = { debug: () => {}, info: () => {}, error: () => {} };
    const recovered = await recoverCluster({
      id: "b",
      address: "b:1",
      log,
      snapshots,
      iAcceptThat: "acknowledged writes may be lost and the other members never come back",
      logger: { ...quiet, warn: (message) => warned.push(message) },
    });
    assertEquals([recovered.given, recovered.term], [["a", "c"], term + 1]);
    assert(warned[0]!.includes("RECOVERING"));
    group.members.set("b", { ...survivor, log, snapshots });
    const node = await group.start("b");
    await group.leader(["b"]);
    await group.time.value(node.propose(line("y")));
    await group.agree(["x", "y"], ["b"]);
    assertEquals(node.status.config.voters, ["b"]);

    // The others were not wiped. They elect a leader of the old group, which the survivor rejects.
    const refusals: string[] = [];
    node.events.addEventListener("refused", ({ detail }) => refusals.push(detail.detail));
    await group.start("a");
    await group.start("c");
    const old = await group.leader(["a", "c"]);
    await group.time.value(old.propose(line("of the old group")));
    await group.time.value(node.propose(line("z")));
    await group.time.pass(1_000);
    assertEquals([node.status.role, node.failure], ["leader", undefined]);
    await group.agree(["x", "y", "z"], ["b"]);
    assert(refusals.some((detail) => detail.includes("was fenced")), refusals[0]);
    await group.close();
  });

  it("also fences members whose removal was uncommitted", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    await group.agree(["x"]);
    const others = group.others(leader).map(({ id }) => id);
    for (const id of others) group.isolate(id);
    leader.remove(others[1]!).catch(() => {});
    for (const id of abc) await group.stop(id);
    const survivor = group.members.get(leader.id)!;
    const log = new MemoryLogStore(survivor.log);
    const snapshots = new MemorySnapshotStore(survivor.snapshots);
    const { given } = await recoverCluster({ ...accepted, id: leader.id, log, snapshots });
    assertEquals(given, others);
    group.members.set(leader.id, { ...survivor, log, snapshots });
    const node = await group.start(leader.id);
    for (const id of others) {
      group.heal(id);
      await group.start(id);
    }
    await group.leader(others);
    await group.time.pass(1_000);
    assertEquals([node.status.role, node.failure], ["leader", undefined]);
    await group.close();
  });

  it("keeps the fences of an earlier recovery", async () => {
    const before = new MemoryLogStore();
    const { hardState, entries } = bootstrapState(initialVoters(["a", "d"]));
    await before.open();
    await before.persist({ type: "persist", token: 1, hardState, entries, sync: true });
    await before.remember([fencedRecord("b"), { id: "d", storageId: "0d", since: 1 }]);
    await before.close();
    const log = new MemoryLogStore(before);
    const snapshots = new MemorySnapshotStore();
    await recoverCluster({ ...accepted, id: "a", log, snapshots });
    const { knownStorages } = await new MemoryLogStore(log).open();
    assertEquals(knownStorages, [fencedRecord("b"), fencedRecord("d")]);
  });

  it("rejects a wrong iAcceptThat, and a node that was never a member", async () => {
    const options = { id: "b", address: "b:1" };
    await assertRejects(() =>
      recoverCluster({
        ...options,
        log: new MemoryLogStore(),
        snapshots: new MemorySnapshotStore(),
        iAcceptThat: "yes" as never,
      }), TypeError);
    await assertRejects(() =>
      recoverCluster({
        ...options,
        log: new MemoryLogStore(),
        snapshots: new MemorySnapshotStore(),
        iAcceptThat: "acknowledged writes may be lost and the other members never come back",
      })
    );
  });
});
