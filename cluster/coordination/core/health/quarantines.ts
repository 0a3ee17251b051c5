/**
 * Decides which live members must hold no partitions: one end of each broken link, and members that
 * keep losing their sessions. Safety never depends on these decisions.
 *
 * @module
 */
import { exponentialBackoffMs } from "../../../../kit/pure/backoff.ts";
import { trimOldest } from "../../../../kit/pure/trim_oldest.ts";
import { type BrokenLink, BrokenLinks } from "./broken_links.ts";
import type { SetQuarantine } from "../commands.ts";
import { canHostReplicas, isEstablishedHost } from "../replicas/planning.ts";
import {
  type MemberId,
  memberOf,
  type MemberRecord,
  type Quarantine,
  type State,
} from "../state.ts";
import { type Timing, timingOf } from "../timing.ts";

/** This many failures in a row are a crash loop. */
const CRASH_LOOP_FAILURES = 3;
const MAX_HISTORIES = 1_024;

/** A member's failures of one kind in a row. */
interface History {
  count: number;
  /** Since when it has been back in service, or will be. `Infinity` until its last failure is dealt with. */
  servesFromMs: number;
}

/** The quarantines of one controller term. A new controller resets all backoffs. */
export class Quarantines {
  readonly #timing: Timing;
  readonly #maxBackoffMs: number;
  readonly #links: BrokenLinks;
  /** By name, since a restart without persistence changes the id. */
  readonly #crashes = new Map<string, History>();
  readonly #linkFailures = new Map<string, History>();
  /** By session, when a quarantine ends if no link breaks again. */
  #untilMs = new Map<number, number>();

  constructor(leaseMs: number, maxBackoffMs: number) {
    this.#timing = timingOf(leaseMs);
    this.#maxBackoffMs = maxBackoffMs;
    this.#links = new BrokenLinks(this.#timing.stallMs);
  }

  /** Records a renewal, and the members that its sender cannot reach. */
  renewed(member: MemberId, unreachable: readonly MemberId[], nowMs: number): void {
    this.#links.report(member, unreachable, nowMs);
  }

  /** Records that a session has expired. A graceful shutdown does not count. */
  expired(name: string, nowMs: number): void {
    this.#count(this.#crashes, name, nowMs);
  }

  /** The quarantine in which a member's next session starts, if any. */
  admit(state: State, id: MemberId, nowMs: number): Quarantine | undefined {
    const member = memberOf(state, id);
    const history = member && this.#crashes.get(member.name);
    if (member === undefined || history === undefined) return undefined;
    if (this.#isStable(history, nowMs)) return undefined;
    history.servesFromMs = nowMs;
    if (history.count < CRASH_LOOP_FAILURES || !canSpare(state, member)) return undefined;
    const forMs = this.#backoffMs(history.count - CRASH_LOOP_FAILURES);
    history.servesFromMs += forMs;
    return { cause: "crashLoop", failures: history.count, forMs };
  }

  /** The next quarantine to start, change or end. */
  next(state: State, nowMs: number): SetQuarantine | undefined {
    const live = state.members.filter(({ session }) => session !== undefined);
    const links = this.#links.between(live);
    return this.#review(state, live, links, nowMs) ?? this.#start(state, links, nowMs);
  }

  #review(
    state: State,
    live: readonly MemberRecord[],
    links: readonly BrokenLink[],
    nowMs: number,
  ): SetQuarantine | undefined {
    const before = this.#untilMs;
    this.#untilMs = new Map();
    let command: SetQuarantine | undefined;
    for (const member of live) {
      const { quarantine, name, session } = member;
      if (quarantine === undefined) continue;
      const peers = peersOf(member, links).filter((peer) => peer.quarantine === undefined);
      const isLink = quarantine.cause === "link";
      const history = this.#linkFailures.get(name);
      const forMs = isLink ? this.#backoffMs((history?.count ?? 1) - 2) : quarantine.forMs;
      const untilMs = (isLink && peers.length > 0 ? undefined : before.get(session!.number)) ??
        nowMs + forMs;
      this.#untilMs.set(session!.number, untilMs);
      if (isLink && history !== undefined) history.servesFromMs = nowMs;
      const isOutdated = isLink
        ? peers.some((peer) => !quarantine.peers.includes(peer.name))
        : nowMs >= untilMs;
      if (!canSpare(state, member)) command ??= commandFor(member, []);
      else if (isOutdated || nowMs >= untilMs) command ??= commandFor(member, peers);
    }
    return command;
  }

  #start(state: State, links: readonly BrokenLink[], nowMs: number): SetQuarantine | undefined {
    for (const { from, to, isConfirmed } of links) {
      if (!isConfirmed || from.quarantine !== undefined || to.quarantine !== undefined) continue;
      const ends = faultyEnds(state, links, from, to);
      const member = ends.find((end) => canSpare(state, end));
      if (member !== undefined) {
        this.#count(this.#linkFailures, member.name, nowMs);
        return commandFor(member, peersOf(member, links));
      }
      const replacement = state.members.find((other) =>
        ends.some((end) => canReplace(state, links, other, end))
      );
      if (replacement !== undefined) return commandFor(replacement, []);
    }
    return undefined;
  }

  #count(histories: Map<string, History>, name: string, nowMs: number): void {
    const before = histories.get(name);
    // Its last failure is still being committed.
    if (before?.servesFromMs === Infinity) return;
    const count = before === undefined || this.#isStable(before, nowMs) ? 1 : before.count + 1;
    histories.delete(name);
    histories.set(name, { count, servesFromMs: Infinity });
    trimOldest(histories, MAX_HISTORIES);
  }

  #isStable({ servesFromMs }: History, nowMs: number): boolean {
    return nowMs - servesFromMs >= this.#timing.stableMs;
  }

  #backoffMs(doublings: number): number {
    return exponentialBackoffMs(this.#timing.recoveryMs, doublings, this.#maxBackoffMs);
  }
}

/** Prefers the end on probation, then that with more broken links, then one without partitions, then the unreachable one. */
function faultyEnds(
  state: State,
  links: readonly BrokenLink[],
  from: MemberRecord,
  to: MemberRecord,
): readonly MemberRecord[] {
  if (outranksPeers(state, links, from)) return [to];
  if (outranksPeers(state, links, to)) return [from];
  const order = peersOf(from, links).length - peersOf(to, links).length;
  return order > 0 ? [from] : order < 0 ? [to] : from.weight > 0 ? [to, from] : [from];
}

/**
 * Whether an established member has broken links only to members on probation, which can all be spared.
 * A struggling release reports such links, and a quarantine would hand it the replicas that are held.
 */
function outranksPeers(state: State, links: readonly BrokenLink[], member: MemberRecord): boolean {
  const peers = peersOf(member, links);
  return isEstablishedHost(member) && peers.every(({ onProbation }) => onProbation) &&
    canSpare(state, ...peers);
}

/** Quarantines a member for its broken links to these peers; without any, ends its quarantine. */
function commandFor({ id, session }: MemberRecord, peers: readonly MemberRecord[]): SetQuarantine {
  const quarantine = { cause: "link", peers: peers.map(({ name }) => name).sort() } as const;
  return {
    type: "quarantine",
    member: id,
    session: session!.number,
    ...(peers.length > 0 && { quarantine }),
  };
}

function peersOf(member: MemberRecord, links: readonly BrokenLink[]): readonly MemberRecord[] {
  const peers = links.flatMap(({ from, to }) => from === member ? to : to === member ? from : []);
  return [...new Set(peers)];
}

/**
 * Whether ending a member's quarantine would allow that of `faulty`, and leave it no broken link in
 * service. Links are reported one by one, and the first does not show which end is at fault.
 */
function canReplace(
  state: State,
  links: readonly BrokenLink[],
  member: MemberRecord,
  faulty: MemberRecord,
): boolean {
  const { quarantine, ...released } = member;
  if (quarantine?.cause !== "link") return false;
  const members = state.members.map((one) => one === member ? released : one);
  return peersOf(member, links).every((peer) => peer === faulty) &&
    canSpare({ ...state, members }, faulty);
}

/** Whether `minReplicas` members, and half of those that run, could hold the data without these. */
function canSpare({ members }: State, ...spared: readonly MemberRecord[]): boolean {
  const hosts = spared.filter(({ weight }) => weight > 0);
  if (hosts.length === 0) return true;
  const others = members.filter((other) => !spared.includes(other));
  const running = hosts.length +
    others.filter(({ session, weight }) => session && weight > 0).length;
  const minReplicas = Math.max(...members.map((one) => one.minReplicas));
  return others.filter(canHostReplicas).length >= Math.max(minReplicas, running / 2);
}
