// @ts-nocheck: test code
/**
 * A seeded random walk over a {@link Cluster} with the invariants of Raft checked after every step.
 *
 * @module
 */
import { Cluster } from "./_harness.ts";
import type { Member } from "./_harness_member.ts";
import { type Coverage, InvariantChecker } from "./_harness_invariants.ts";
import { membersOf } from "../group/config.ts";
import type { MemberChange, RaftInput } from "../contract.ts";
import type { ClusterConfig, NodeId } from "../entry.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";

/** Options of {@link walk}. */
export interface WalkInit {
  readonly seed: number;
  readonly steps: number;
  readonly members: number;
  /** Whether the walk includes membership changes. @default {true} */
  readonly changes?: boolean;
}

function newest(cluster: Cluster): Member {
  return [...cluster.members.values()].toSorted((a, b) =>
    b.core.status.commitIndex - a.core.status.commitIndex
  )[0]!;
}

/**
 * Runs a walk and returns its coverage.
 * @throws {Error} With the seed, step and violated invariant.
 */
export function walk(init: WalkInit): Coverage {
  const ids = ["a", "b", "c", "d", "e"].slice(0, init.members);
  const random = seeded(init.seed);
  const pick = <T>(list: readonly T[]): T => list[Math.floor(random() * list.length)]!;
  const changes = init.changes ?? true;
  const options = {
    trailingEntries: random() < 0.5 ? 2 : 20,
    maxInflightMessages: random() < 0.5 ? 1 : 3,
    maxAppendEntries: random() < 0.5 ? 1 : 8,
    maxApplyingBytes: random() < 0.5 ? 1 : 1000,
    preVote: random() < 0.8,
    checkQuorum: random() < 0.8,
    learnersMayCampaign: init.seed % 2 === 1,
  };
  const cluster = new Cluster({
    members: ids,
    blank: changes ? ["x", "y"] : [],
    seed: init.seed,
    immediateDisk: false,
    immediateApply: false,
    options,
  });
  const checker = new InvariantChecker(cluster);
  const allIds = [...cluster.members.keys()];
  // Fault rates vary by seed, since uniform rates would hide bugs that need rare faults.
  const weight = (usual: number) => usual * (random() < 0.25 ? 0 : 0.3 + random() * 2);
  const actions: [number, () => void][] = [
    [20, () => {
      const m = pick(cluster.network);
      if (m !== undefined) cluster.deliver(m);
    }],
    [40, () => {
      const m = cluster.network[0];
      if (m !== undefined) cluster.deliver(m);
    }],
    [weight(3), () => {
      const m = pick(cluster.network);
      if (m !== undefined) cluster.lose(m);
    }],
    [weight(3), () => {
      const m = pick(cluster.network);
      if (m !== undefined && m.type !== "snapshot") cluster.receive(m);
    }],
    [25, () => cluster.flush(pick(allIds), 1)],
    [15, () => cluster.apply(pick(allIds))],
    [8, () => {
      cluster.now += random() * (random() < 0.1 ? 800 : 40);
      const due = allIds.filter((id) =>
        cluster.at(id).isUp && cluster.at(id).core.deadline <= cluster.now
      );
      if (due.length > 0) cluster.step(pick(due), { type: "timeout" });
    }],
    [8, () => {
      const id = cluster.leader?.id ?? pick(allIds);
      cluster.propose(id, `${Math.floor(random() * 1e6)}`);
    }],
    [weight(0.6), () => {
      const id = pick(allIds);
      const { isUp, writes } = cluster.at(id);
      if (!isUp) return;
      if (cluster.at(id).core.status.role === "leader") checker.cover("leader crashed");
      cluster.crash(id, Math.floor(random() * (writes.length + 1)));
      checker.cover("crashed");
    }],
    [2, () => {
      const down = allIds.filter((id) => !cluster.at(id).isUp);
      if (down.length > 0) restart(pick(down));
    }],
    [weight(2), () => {
      const id = pick(allIds);
      if (!cluster.at(id).isUp) return;
      const read = ++reads;
      checker.readRequested(id, read);
      cluster.step(id, { type: "readIndex", read });
    }],
    [weight(0.3), () => cluster.step(pick(allIds), { type: "campaign" })],
    [weight(0.3), () => cluster.step(pick(allIds), { type: "forgetLeader" })],
    [weight(0.1), () => cluster.step(pick(allIds), { type: "stepDown" })],
    [weight(0.3), () => {
      const id = cluster.leader?.id;
      if (id !== undefined) cluster.step(id, { type: "transferLeadership", to: pick(allIds) });
    }],
    [weight(0.6), () => {
      const member = cluster.at(pick(allIds));
      if (!member.isUp) return;
      const { appliedIndex, snapshotIndex } = member.core.status;
      if (member.applying.length > 0 || appliedIndex <= snapshotIndex) return;
      if (member.applied.at(-1)?.index !== appliedIndex) return;
      cluster.snapshot(member.id);
      checker.cover("snapshot taken");
    }],
    [weight(0.3), () => {
      const id = cluster.leader?.id;
      if (id !== undefined) cluster.step(id, { type: "unreachable", node: pick(allIds) });
    }],
    [weight(0.5), () => {
      const side = allIds.filter(() => random() < 0.4);
      const isolated = new Set(side);
      if (random() < 0.5) cluster.heal();
      else cluster.filter = (m) => isolated.has(m.from) === isolated.has(m.to);
    }],
    [changes ? weight(1) : 0, () => {
      const id = cluster.leader?.id;
      if (id === undefined) return;
      const { config } = cluster.at(id).core.status;
      const change: RaftInput = {
        type: "changeConfig",
        proposal: 0,
        change: config.votersOutgoing.length > 0 ? { type: "leaveJoint" } : {
          type: "change",
          changes: drawChanges(config),
          transition: pick(["auto", "auto", "joint", "explicit"] as const),
        },
      };
      const effects = cluster.step(id, change);
      if (effects.some((e) => e.type === "proposed")) checker.cover("group changed");
    }],
  ];
  let reads = 0;
  function drawChanges(config: ClusterConfig): MemberChange[] {
    const count = 1 + Math.floor(random() * 2);
    return Array.from({ length: count }, (): MemberChange => {
      const id = pick(allIds);
      const draw = random();
      if (draw < 0.5 || config.voters.length < 3) {
        return { type: "addVoter", id, address: `${id}:1` };
      }
      return draw < 0.75 ? { type: "remove", id } : { type: "addLearner", id, address: `${id}:1` };
    });
  }
  function restart(id: NodeId): void {
    checker.restarted(id);
    cluster.restart(id);
  }
  const total = actions.reduce((sum, [w]) => sum + w, 0);
  let at = 0;
  try {
    for (; at < init.steps; at++) {
      let draw = random() * total;
      for (const [w, act] of actions) {
        draw -= w;
        if (draw < 0) {
          act();
          break;
        }
      }
      if (cluster.network.length > 200) {
        for (const m of cluster.network.slice(0, 100)) cluster.lose(m);
      }
    }
    // Once faults stop, a leader must emerge and all members must converge.
    cluster.heal();
    for (const id of allIds) if (!cluster.at(id).isUp) restart(id);
    if (!options.preVote || !options.checkQuorum) {
      // Without both, a member unaware of its removal would force elections forever.
      const { configIndex } = newest(cluster).core.status;
      const current = new Set<NodeId>();
      for (const { core: { status } } of cluster.members.values()) {
        if (status.configIndex >= configIndex) {
          for (const id of membersOf(status.config)) current.add(id);
        }
      }
      for (const id of allIds) if (!current.has(id)) cluster.crash(id);
    }
    cluster.advance(15_000);
    const leader = cluster.leader;
    if (leader === undefined) throw new Error("Liveness: no leader was elected");
    cluster.propose(leader.id, "last");
    cluster.advance(15_000);
    const { config, commitIndex } = (cluster.leader ?? leader).core.status;
    for (const id of membersOf(config)) {
      const { appliedIndex } = cluster.at(id).core.status;
      if (appliedIndex !== commitIndex) {
        throw new Error(`Liveness: ${id} applied ${appliedIndex} of ${commitIndex}`);
      }
      if (!cluster.appliedCommands(id).includes("last")) {
        throw new Error(`Liveness: ${id} lacks the last command`);
      }
    }
    checker.seen["committed"] = checker.maxCommitted;
  } catch (cause) {
    const detail = cause instanceof Error ? cause.message : cause;
    throw new Error(`seed ${init.seed} members ${init.members} step ${at}: ${detail}`, { cause });
  }
  return checker.seen;
}
