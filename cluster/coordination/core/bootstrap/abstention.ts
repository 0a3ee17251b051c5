/**
 * Keeps restored voters from electing a leader without the commits of a member that is running.
 *
 * Raft elects no candidate that lacks a commit, unless voters have forgotten it. Abstaining
 * therefore blocks no election among intact members.
 *
 * @module
 */
import { type MemberId, nameOf } from "../state.ts";
import type { Timing } from "../timing.ts";
import type { Fork } from "./forks.ts";
import type { ClusterSummary } from "./hello.ts";

/** A member's Raft log, as its hello describes it. */
export interface LogSummary
  extends Pick<ClusterSummary, "voters" | "outgoing" | "position" | "commitIndex"> {
  readonly member: MemberId;
}

/** A peer of the same cluster. */
export interface Peer extends LogSummary, Pick<ClusterSummary, "hasLeader"> {
  readonly addr: string;
  readonly fork: Fork | undefined;
}

interface Sighting {
  readonly member: MemberId;
  readonly addr: string;
  readonly atMs: number;
  readonly hasLeader: boolean;
  readonly lastIndex: number;
  /** A leader's log must reach this index. No log of an abandoned history is long enough. */
  readonly requiredIndex: number;
  /** Whether it shares this member's history, and lacks some of its commits. */
  readonly isBehind: boolean;
  /** Whether it has another history, which loses to this member's. */
  readonly loses: boolean;
}

/** The names of two members, of which one abstains because of the other. */
export interface Standoff {
  readonly older: string;
  readonly newer: string;
}

/** Decides in which elections one member takes part. */
export class Abstention {
  readonly #timing: Timing;
  /** The last hello of each peer, by name, the oldest first. */
  readonly #sightings = new Map<string, Sighting>();
  #listensUntilMs = -Infinity;
  #nextCampaignMs = -Infinity;

  constructor(timing: Timing) {
    this.#timing = timing;
  }

  /** Abstains until then, so that running members which this log does not know can send a hello. */
  listen(untilMs: number): void {
    this.#listensUntilMs = untilMs;
  }

  /** Takes the hello of a peer that has no log of this cluster. */
  forget(name: string): void {
    this.#sightings.delete(name);
  }

  /**
   * Takes a peer's hello.
   *
   * @returns `campaign` if this member is a learner that must hand its log to the voters.
   */
  observe(own: LogSummary, peer: Peer, nowMs: number): readonly "campaign"[] {
    if (peer.member === own.member) return [];
    // A peer that has just had a leader knows the latest commits, so no other hello is needed.
    if (peer.hasLeader && peer.fork === undefined) this.listen(nowMs);
    const name = nameOf(peer.member);
    const sighting = sightingOf(own, peer, nowMs);
    this.forget(name);
    this.#sightings.set(name, sighting);
    this.#expire(nowMs);
    if (!sighting.isBehind || nowMs < this.#nextCampaignMs || !this.#mustCampaign(own)) return [];
    this.#nextCampaignMs = nowMs + 2 * this.#timing.electionMs;
    return ["campaign"];
  }

  /** How long this member helps to elect no log that ends at this index, unless hellos change that. */
  waitMs(lastIndex: number, nowMs: number): number {
    let untilMs = Math.max(nowMs, this.#listensUntilMs);
    for (const { requiredIndex, atMs } of this.#sightings.values()) {
      if (lastIndex < requiredIndex) untilMs = Math.max(untilMs, atMs + this.#timing.recoveryMs);
    }
    return untilMs - nowMs;
  }

  /** The peers whose hellos still count. */
  peers(nowMs: number): readonly { readonly name: string; readonly addr: string }[] {
    this.#expire(nowMs);
    return [...this.#sightings].map(([name, { addr }]) => ({ name, addr }));
  }

  /** Why there is no leader, if a restore is the cause. Ordinary lag is not, as a majority never lags. */
  standoff(own: LogSummary, nowMs: number): Standoff | undefined {
    this.#expire(nowMs);
    const name = nameOf(own.member);
    let newer = name;
    let requiredIndex = own.position[2];
    for (const [peer, sighting] of this.#sightings) {
      if (sighting.hasLeader) continue;
      if (sighting.loses) return { older: peer, newer: name };
      if (sighting.requiredIndex <= requiredIndex) continue;
      [newer, requiredIndex] = [peer, sighting.requiredIndex];
    }
    const lacking = this.#count(own.voters, ({ lastIndex }) => lastIndex < requiredIndex);
    const isMajority = lacking + Number(isVoter(own)) > own.voters.length / 2;
    return newer !== name && isMajority ? { older: name, newer } : undefined;
  }

  /** Whether every majority of the voters includes one that has forgotten this learner's commits. */
  #mustCampaign(own: LogSummary): boolean {
    return !isVoter(own) && [own.voters, own.outgoing ?? []].some((voters) =>
      voters.length > 0 &&
      this.#count(voters, ({ isBehind, hasLeader }) => isBehind && !hasLeader) >= voters.length / 2
    );
  }

  #count(voters: LogSummary["voters"], fits: (sighting: Sighting) => boolean): number {
    return voters.filter(([id]) => {
      const sighting = this.#sightings.get(nameOf(id));
      return sighting?.member === id && fits(sighting);
    }).length;
  }

  #expire(nowMs: number): void {
    for (const [name, { atMs }] of this.#sightings) {
      if (nowMs - atMs < this.#timing.recoveryMs) return;
      this.forget(name);
    }
  }
}

function sightingOf(own: LogSummary, peer: Peer, atMs: number): Sighting {
  const { member, addr, hasLeader, fork, position: [, , lastIndex] } = peer;
  const seen = { member, addr, atMs, hasLeader, lastIndex };
  if (fork === undefined) {
    const isBehind = lastIndex < commitsFor(peer, own);
    return { ...seen, requiredIndex: commitsFor(own, peer), isBehind, loses: false };
  }
  const requiredIndex = fork.abandoned === "own" ? Infinity : 0;
  return { ...seen, requiredIndex, isBehind: false, loses: fork.wins };
}

/** The commits of a peer that a log must have. A log with a later term would not vote for that peer. */
function commitsFor(log: LogSummary, peer: LogSummary): number {
  return log.position[1] <= peer.position[1] ? peer.commitIndex ?? 0 : 0;
}

function isVoter({ member, voters, outgoing = [] }: LogSummary): boolean {
  return [...voters, ...outgoing].some(([id]) => id === member);
}
