/**
 * A seeded random walk over a {@link Cluster} with the invariants of Raft checked after every step.
 *
 * @module
 */
import { Cluster } from "./_harness.ts";
import type { Member } from "./_harness_member.ts";
import { type Sightings, Watch } from "./_harness_watch.ts";
import { membersOf } from "../group/config.ts";
import type { MemberChange, RaftInput } from "../contract.ts";
import type { ClusterConfig, NodeId } from "../entry.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";

/** Which way a walk goes. */
export interface WalkInit {
  readonly seed: number;
  readonly steps: number;
  readonly members: number;
  /** Whether the group is changed on the way. @default {true} */
  readonly changes?: boolean;
}

function newest(cluster: Cluster): Member {
  return [...cluster.members.values()].toSorted((a, b) =>
    b.core.status.commitIndex - a.core.status.commitIndex
  )[0]!;
}

/** Walks. @returns What was seen. @throws {Error} That names the seed, the step, and the invariant. */
export function walk(init: WalkInit): Sightings {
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
  };
  const cluster = new Cluster({
    members: ids,
    blank: changes ? ["x", "y"] : [],
    seed: init.seed,
    immediateDisk: false,
    immediateApply: false,
    options,
  });
  const watch = new Watch(cluster);
  const everyone = [...cluster.members.keys()];
  // Each seed has its own weather: uniform faults hide what rare ones show.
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
    [25, () => cluster.flush(pick(everyone), 1)],
    [15, () => cluster.apply(pick(everyone))],
    [8, () => {
      cluster.now += random() * (random() < 0.1 ? 800 : 40);
      const due = everyone.filter((id) =>
        cluster.at(id).isUp && cluster.at(id).core.deadline <= cluster.now
      );
      if (due.length > 0) cluster.step(pick(due), { type: "timeout" });
    }],
    [8, () => {
      const id = cluster.leader?.id ?? pick(everyone);
      cluster.propose(id, `${Math.floor(random() * 1e6)}`);
    }],
    [weight(0.6), () => {
      const id = pick(everyone);
      const { isUp, writes } = cluster.at(id);
      if (!isUp) return;
      if (cluster.at(id).core.status.role === "leader") watch.saw("leader crashed");
      cluster.crash(id, Math.floor(random() * (writes.length + 1)));
      watch.saw("crashed");
    }],
    [2, () => {
      const down = everyone.filter((id) => !cluster.at(id).isUp);
      if (down.length > 0) restart(pick(down));
    }],
    [weight(2), () => {
      const id = pick(everyone);
      if (!cluster.at(id).isUp) return;
      const read = ++reads;
      watch.asks(id, read);
      cluster.step(id, { type: "readIndex", read });
    }],
    [weight(0.3), () => cluster.step(pick(everyone), { type: "campaign" })],
    [weight(0.3), () => cluster.step(pick(everyone), { type: "forgetLeader" })],
    [weight(0.3), () => {
      const id = cluster.leader?.id;
      if (id !== undefined) cluster.step(id, { type: "transferLeadership", to: pick(everyone) });
    }],
    [weight(0.6), () => {
      const member = cluster.at(pick(everyone));
      if (!member.isUp) return;
      const { appliedIndex, snapshotIndex } = member.core.status;
      if (member.applying.length > 0 || appliedIndex <= snapshotIndex) return;
      if (member.applied.at(-1)?.index !== appliedIndex) return;
      cluster.snapshot(member.id);
      watch.saw("snapshot taken");
    }],
    [weight(0.3), () => {
      const id = cluster.leader?.id;
      if (id !== undefined) cluster.step(id, { type: "unreachable", node: pick(everyone) });
    }],
    [weight(0.5), () => {
      const cut = everyone.filter(() => random() < 0.4);
      const isCut = new Set(cut);
      if (random() < 0.5) cluster.heal();
      else cluster.filter = (m) => isCut.has(m.from) === isCut.has(m.to);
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
      if (effects.some((e) => e.type === "proposed")) watch.saw("group changed");
    }],
  ];
  let reads = 0;
  function drawChanges(config: ClusterConfig): MemberChange[] {
    const count = 1 + Math.floor(random() * 2);
    return Array.from({ length: count }, (): MemberChange => {
      const id = pick(everyone);
      const draw = random();
      if (draw < 0.5 || config.voters.length < 3) {
        return { type: "addVoter", id, address: `${id}:1` };
      }
      return draw < 0.75 ? { type: "remove", id } : { type: "addLearner", id, address: `${id}:1` };
    });
  }
  function restart(id: NodeId): void {
    watch.restarted(id);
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
    // The faults end: one leads, and all who belong hold the same.
    cluster.heal();
    for (const id of everyone) if (!cluster.at(id).isUp) restart(id);
    if (!options.preVote || !options.checkQuorum) {
      // Without both, a member that was taken out and does not know it keeps the others electing.
      const { configIndex } = newest(cluster).core.status;
      const belong = new Set<NodeId>();
      for (const { core: { status } } of cluster.members.values()) {
        if (status.configIndex >= configIndex) {
          for (const id of membersOf(status.config)) belong.add(id);
        }
      }
      for (const id of everyone) if (!belong.has(id)) cluster.crash(id);
    }
    cluster.advance(15_000);
    const leader = cluster.leader;
    if (leader === undefined) throw new Error("Liveness: nobody leads");
    cluster.propose(leader.id, "last");
    cluster.advance(15_000);
    const { config, commitIndex } = (cluster.leader ?? leader).core.status;
    for (const id of membersOf(config)) {
      const { appliedIndex } = cluster.at(id).core.status;
      if (appliedIndex !== commitIndex) {
        throw new Error(`Liveness: ${id} holds ${appliedIndex} of ${commitIndex}`);
      }
      if (!cluster.texts(id).includes("last")) {
        throw new Error(`Liveness: ${id} lacks the last command`);
      }
    }
    watch.seen["committed"] = watch.maxCommitted;
  } catch (cause) {
    const detail = cause instanceof Error ? cause.message : cause;
    throw new Error(`seed ${init.seed} members ${init.members} step ${at}: ${detail}`, { cause });
  }
  return watch.seen;
}
