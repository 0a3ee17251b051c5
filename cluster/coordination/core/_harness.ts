// @ts-nocheck: test code
import { seeded } from "../../../kit/pure/_harness_seeded.ts";
import type { BatchedCommand, Command, Outcome, PartitionChange } from "./commands.ts";
import { reduce } from "./reducer/reduce.ts";
import type { Rebalancer } from "./replicas/rebalancer.ts";
import { type MemberId, memberOf, NO_STATE, type Profile, type State } from "./state.ts";

/** A default profile. */
export function profile(addr: string, changes: Partial<Profile> = {}): Profile {
  return {
    addr,
    weight: 1,
    services: {},
    metadata: {},
    replicas: 3,
    minReplicas: 2,
    hasAppData: false,
    durable: false,
    ...changes,
  };
}

/** A log of commands, applied as they come. */
export class Log {
  state: State = NO_STATE;
  index = 0;

  /** Applies a command. */
  do(command: Command): Outcome {
    const { state, outcome } = reduce(this.state, command, ++this.index);
    this.state = state;
    return outcome;
  }

  /** Bootstraps a cluster. */
  bootstrap(partitions = 8): this {
    this.do({
      type: "bootstrap",
      cluster: "c0ffee.1",
      baseVersion: 1_000,
      partitions,
      hash: "xxh64",
    });
    return this;
  }

  /** A member joins and opens its session. @returns The session. */
  join(id: MemberId, changes: Partial<Profile> = {}, processId = `start of ${id}`): number {
    const member = profile(`${id}:1`, changes);
    this.do({ type: "join", member: id, profile: member });
    const outcome = this.do({
      type: "open",
      member: id,
      processId,
      profile: member,
      atMs: this.index,
    });
    if (!outcome.done) throw new Error(`${id} was not admitted: ${outcome.reason}`);
    return outcome.number;
  }
}

/** Applies random commands of most types, which refer to the current state so that many apply. */
export function randomHistory(seed: number): readonly { command: Command; state: State }[] {
  const random = seeded(seed);
  const pick = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)]!;
  const some = <T extends object>(chance: number, fields: T) =>
    Object.fromEntries(Object.entries(fields).filter(() => random() < chance)) as Partial<T>;
  const ids = ["a~1", "b~1", "c~1", "c~2"];
  const log = new Log().bootstrap(2);
  return Array.from({ length: 300 }, (_, atMs) => {
    const { state } = log;
    const [member, partition] = [pick(ids), pick([0, 1])];
    const { version: expectedVersion, leader, lagging } = state.partitions[partition]!;
    const session = memberOf(state, member)?.session?.number ?? 0;
    const own = profile("x:1", {
      protocols: [1, 4],
      persists: true,
      ...some(0.3, { hasAppData: true, durable: true }),
    });
    const epochs = [[partition, leader?.epoch ?? 0]] as const;
    const change = (version: number): PartitionChange => ({
      partition,
      expectedVersion: version,
      ...some(0.6, {
        inSync: ids.filter(() => random() < 0.7),
        lagging: ids.filter(() => random() < 0.4),
        lead: pick(ids),
        nextLeader: pick(ids),
      }),
      ...some(
        0.08,
        {
          lost: true,
          recovered: true,
          empty: true,
          unreachable: true,
          replicaLost: true,
          load: member,
        } as const,
      ),
    });
    const batchable: readonly BatchedCommand[] = [
      { type: "release", member, epochs },
      { type: "store", partition, epoch: epochs[0][1] },
      { type: "storeMany", epochs },
      {
        type: "markInSync",
        member,
        replicas: lagging.map((one) => [partition, one.addedVersion]),
        expectedVersion,
      },
    ];
    const rare: readonly Command[] = [
      {
        type: "bootstrap",
        cluster: `c0ffee.${atMs}`,
        baseVersion: state.version,
        partitions: 2,
        hash: "xxh64",
      },
      { type: "upgrade", level: pick([2, 3, 4]) },
      { type: "upgrade", level: 3 },
      { type: "evict", member, reason: "evicted", atMs },
      { type: "leave", member, returns: random() < 0.5 },
      { type: "update", name: "a", profile: { weight: pick([0, 1]) } },
      { type: "advance", past: state.version + pick([-5, 5]) },
      { type: "restore", id: "x", phase: pick(["begin", "load", "end"] as const) },
      { type: "revoked", session, through: state.version },
      { type: "set", name: pick(ids), text: "1", expectedVersion: 0, id: [member, atMs] },
    ];
    const command = pick<Command>([
      ...batchable,
      pick(rare),
      pick(rare),
      { type: "batch", commands: [pick(batchable), pick(batchable)] },
      { type: "join", member, profile: own },
      { type: "open", member, processId: pick(["1", "2"]), profile: own, atMs },
      { type: "open", member, processId: "1", profile: own, atMs },
      { type: "end", member, session, atMs, leads: [[partition, pick(ids)]] },
      {
        type: "assign",
        changes: [change(expectedVersion)],
        allowsLeaders: true,
        moves: [{ partition, to: member }],
        atMs,
      },
      {
        type: "assign",
        changes: [change(expectedVersion), change(state.baseVersion + log.index + 1)],
        endsRebalance: true,
        atMs,
      },
      state.persistence === undefined ? { type: "persist" } : { type: "persisted", epochs },
    ]);
    log.do(command);
    return { command, state: log.state };
  });
}

/** Runs the controller, completing all transfers and handoffs, until it is idle. */
export function settle(log: Log, control: Rebalancer, nowMs: number): number {
  for (let steps = 0; steps < 1_000; steps++) {
    const command = control.next(log.state, nowMs, nowMs);
    let any = command !== undefined && log.do(command).done;
    log.state.partitions.forEach(({ leader, nextLeader, lagging }, partition) => {
      if (leader !== undefined && nextLeader !== undefined) {
        const epochs = [[partition, leader.epoch]] as const;
        any = log.do({ type: "release", member: leader.member, epochs }).done || any;
      }
      for (const { member, addedVersion } of lagging) {
        any = log.do({ type: "markInSync", member, replicas: [[partition, addedVersion]] }).done ||
          any;
      }
    });
    for (const query of control.retention.queries(nowMs)) {
      control.retention.settled(query, [], nowMs);
      any = true;
    }
    if (!any) return steps;
  }
  throw new Error("It never comes to an end");
}
