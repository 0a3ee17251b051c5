// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Group, line, type MemberOptions } from "./_harness_nodes.ts";
import { ReadError } from "../errors.ts";
import type { RaftNode } from "./raft_node.ts";

const T = 100;

/** Returns an idle group of three with a leader and one committed command. */
async function idleGroup(
  options: MemberOptions,
): Promise<{ group: Group; leader: RaftNode<number> }> {
  const group = new Group();
  await group.bootstrap(["a", "b", "c"], {
    electionTimeoutMs: T,
    heartbeatIntervalMs: 10,
    ...options,
  });
  const leader = await group.leader();
  await group.time.value(leader.propose(line("x")));
  await group.time.pass(300);
  return { group, leader };
}

/** Isolates the leader and returns the milliseconds for which it still serves reads. */
async function servesReadsForMs(group: Group, leader: RaftNode<number>): Promise<number> {
  group.isolate(leader.id);
  const from = group.time.now();
  for (let last = 0;; last = group.time.now() - from) {
    const { error } = await group.time.settled(leader.readIndex({ timeoutMs: 1 }));
    if (error !== undefined) {
      assert(error instanceof ReadError, `${error}`);
      return last;
    }
    await group.time.pass(1);
  }
}

describe("RaftNode with lease reads", () => {
  it("is opt-in: by default a leader needs a quorum for reads", async () => {
    const { group, leader } = await idleGroup({});
    assertEquals(await servesReadsForMs(group, leader), 0);
    await group.close();
  });

  it("serves reads without a quorum for the election timeout minus the drift", async () => {
    for (const [maxClockDrift, lastsMs] of [[undefined, 90], [0.5, 50], [0, 100]] as const) {
      const { group, leader } = await idleGroup({
        leaseReads: true,
        ...(maxClockDrift !== undefined && { maxClockDrift }),
      });
      const servedMs = await servesReadsForMs(group, leader);
      // The lease starts at the last acknowledged heartbeat, at most one interval ago.
      assert(servedMs < lastsMs && servedMs >= lastsMs - 15, `${servedMs} ms of ${lastsMs}`);
      await group.close();
    }
  });

  it("lets a new leader commit only after a partitioned leader's lease expires", async () => {
    const { group, leader } = await idleGroup({ leaseReads: true });
    const [one, other] = group.others(leader);
    group.isolate(leader.id);
    const from = group.time.now();
    one!.forgetLeader();
    other!.forgetLeader();
    let lastRead = 0;
    let committedAt = 0;
    while (committedAt === 0) {
      const { error } = await group.time.settled(leader.readIndex({ timeoutMs: 1 }));
      const now = group.time.now() - from;
      assert(now < 1000, "no new leader was elected");
      if (error === undefined) lastRead = now;
      // A pre-vote round completes before the next campaign restarts it.
      one!.campaign();
      await group.time.pass(2);
      if (one!.status.role === "leader" && one!.status.commitIndex > 3) committedAt = now;
    }
    assert(lastRead > 60, `the leader read until ${lastRead} ms`);
    assert(committedAt > lastRead, `committed after ${committedAt} ms, read at ${lastRead}`);
    assert(
      committedAt < 2 * T,
      "a persistent candidate wins as soon as the lease expires",
    );
    await group.close();
  });

  it("serves linearizable follower reads under the leader's lease", async () => {
    const { group, leader } = await idleGroup({ leaseReads: true });
    const [one, other] = group.others(leader);
    group.isolate(other!.id);
    const { index } = await group.time.value(leader.propose(line("y")));
    assert(await group.time.value(one!.readIndex()) >= index);
    assertEquals(group.members.get(one!.id)!.journal.lines, ["x", "y"]);
    await group.close();
  });

  it("still requires a quorum for verifyLeader()", async () => {
    const { group, leader } = await idleGroup({ leaseReads: true });
    await group.time.value(leader.verifyLeader());
    group.isolate(leader.id);
    const both = Promise.all([
      group.time.settled(leader.verifyLeader({ timeoutMs: 20 })),
      group.time.settled(leader.readIndex({ timeoutMs: 20 })),
    ]);
    const [verified, read] = await both;
    assert(verified.error instanceof ReadError);
    assertEquals(read.error, undefined, "the lease still holds");
    await group.close();
  });

  it("ends the lease when a transfer starts, even if it fails", async () => {
    const { group, leader } = await idleGroup({ leaseReads: true });
    const [successor] = group.others(leader);
    const transfer = group.time.settled(leader.transferLeadership(successor!.id, { timeoutMs: 5 }));
    group.isolate(leader.id);
    const { error } = await group.time.settled(leader.readIndex({ timeoutMs: 1 }));
    assert(error instanceof ReadError, "the target may have received TimeoutNow");
    await transfer;
    await group.close();
  });

  it("rejects invalid lease options", async () => {
    const group = new Group();
    let opened = 0;
    const open = (options: MemberOptions) => group.start(`n${++opened}`, options);
    await assertRejects(() => open({ leaseReads: 1 as never }), TypeError, "'leaseReads'");
    for (const maxClockDrift of [-0.1, 1, NaN]) {
      await assertRejects(
        () => open({ leaseReads: true, maxClockDrift }),
        RangeError,
        "'maxClockDrift' must be a number of at least 0 and below 1",
      );
    }
    await assertRejects(() => open({ maxClockDrift: 0.1 }), RangeError, "'leaseReads'");
    await assertRejects(
      () => open({ leaseReads: true, maxClockDrift: 0.9 }),
      RangeError,
      "a lease outlasts a heartbeat",
    );
    await group.close();
  });
});

describe("postponeElection()", () => {
  it("refuses what is not a duration", async () => {
    const { group, leader } = await idleGroup({});
    for (const forMs of [-1, NaN, "500", undefined]) {
      assertThrows(() => leader.postponeElection(forMs), RangeError, "'forMs' must be a number");
    }
    await group.close();
  });
});
