/**
 * What the cluster's state says about replicas.
 *
 * @module
 */
import { generationTag } from "../../coordination/core/generation.ts";
import {
  isLinkBroken,
  type MemberId,
  type MemberRecord,
  NO_STATE,
  type Replica as ReplicaRecord,
  type State,
} from "../../coordination/core/state.ts";
import type { Clock } from "../../../kit/clock.ts";
import type { Assignment, ReplicaId } from "../core/replication/messages.ts";
import type { Timeline, TimelineSource } from "../core/replication/timelines.ts";

export function replicaId({ member, addedVersion }: ReplicaRecord): ReplicaId {
  return `${member}#${addedVersion}`;
}

export function parseReplicaId(id: ReplicaId): ReplicaRecord {
  const at = id.lastIndexOf("#");
  return { member: id.slice(0, at), addedVersion: Number(id.slice(at + 1)) };
}

/** The state that the data plane has applied, indexed. */
export class Assignments {
  state: State = NO_STATE;
  /** The tag of that state's generation. */
  generation: number = 0;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  #members: ReadonlyMap<MemberId, MemberRecord> = new Map();
  #hasDisks = false;
  #waiting: { partition: number; version: number; proceed: () => void }[] = [];
  #cancelTimeout: (() => void) | undefined;

  /** @param timeoutMs How long a request waits for a commit that its sender has already seen. */
  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  update(state: State): void {
    if (state.members !== this.state.members) {
      this.#members = new Map(state.members.map((member) => [member.id, member]));
      this.#hasDisks = state.members.some(({ disk }) => disk !== undefined);
    }
    if (state.cluster !== this.state.cluster) this.generation = generationTag(state.cluster);
    this.state = state;
  }

  /** Whether a request's tag shows that its epochs and versions are comparable to those of the state. */
  isOwnGeneration(tag: number | undefined): boolean {
    return tag === this.generation;
  }

  member(id: MemberId): MemberRecord | undefined {
    return this.#members.get(id);
  }

  leaderOf(partition: number): MemberRecord | undefined {
    const leader = this.state.partitions[partition]?.leader;
    return leader && this.#members.get(leader.member);
  }

  /** The assignment of a partition that has a leader. */
  of(partition: number): Assignment {
    const { version, inSync, lagging, leader, minInSync = 1, storeGeneration = 0 } = this.state
      .partitions[partition]!;
    const isDown = ({ member }: ReplicaRecord) =>
      !this.member(member)?.session ||
      isLinkBroken(this.member(member), this.member(leader!.member));
    const initial = lagging.filter((one) => one.addedVersion < storeGeneration && !isDown(one));
    const { minReplicas = 1, hasAppData } = this.leaderOf(partition) ?? {};
    const count = hasAppData ? Math.min(initial.length, minReplicas - inSync.length) : 0;
    return {
      version,
      leader: replicaId(inSync.find(({ member }) => member === leader!.member)!),
      epoch: leader!.epoch,
      inSync: inSync.map(replicaId),
      lagging: lagging.map(replicaId),
      down: [...inSync, ...lagging].filter(isDown).map(replicaId),
      minInSync,
      ...(count > 0 && { initial: { replicas: initial.map(replicaId), count } }),
    };
  }

  /**
   * What the leader of a partition needs to record its history. Only a disk can go back in time, so
   * a cluster that has never had one records none.
   */
  timelineSourceOf(partition: number, timelines: readonly Timeline[]): TimelineSource | undefined {
    if (timelines.length === 0 && !this.#hasDisks) return undefined;
    const { recoveryVersion = 0, lossVersion = 0 } = this.state.partitions[partition]!;
    const { processId } = this.leaderOf(partition)!.session!;
    return { processId, forkVersion: Math.max(recoveryVersion, lossVersion) };
  }

  has(partition: number, version: number): boolean {
    return (this.state.partitions[partition]?.version ?? 0) >= version;
  }

  /** Calls back when that version is known, or after the timeout. */
  await(partition: number, version: number, proceed: () => void): void {
    this.#waiting.push({ partition, version, proceed });
    this.#cancelTimeout ??= this.#clock.setTimer(this.#timeoutMs, () => this.resume(true));
  }

  /** Resumes the requests whose version is known by now, or all. */
  resume(all: boolean): void {
    for (const waiting of this.#waiting.splice(0)) {
      if (all || this.has(waiting.partition, waiting.version)) waiting.proceed();
      else this.#waiting.push(waiting);
    }
    if (this.#waiting.length > 0) return;
    this.#cancelTimeout?.();
    this.#cancelTimeout = undefined;
  }
}
