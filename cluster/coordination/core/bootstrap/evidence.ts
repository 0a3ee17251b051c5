/**
 * Conclusions from hellos and seed lists: bootstrap rank, departed voters and lost quorums.
 *
 * @module
 */
import { compareNames } from "../../../../kit/pure/names.ts";
import { BOOTSTRAP_TIMES, type Seeds, type WaitReason } from "./contract.ts";
import {
  belongsTo,
  type ClusterSummary,
  comparePositions,
  type Hello,
  isAfter,
  NO_POSITION,
} from "./hello.ts";
import { incarnationOf, type MemberId, memberId, nameOf } from "../state.ts";

type Sender = Omit<Hello, "probers" | "seeds">;

/** Whether `a` outranks `b` for a bootstrap: by newest state, then by name. Two processes never tie. */
export function isBefore(a: Sender, b: Sender): boolean {
  const order = comparePositions(
    a.cluster?.position ?? NO_POSITION,
    b.cluster?.position ?? NO_POSITION,
  );
  const byId = compareNames(memberId(a.name, a.incarnation), memberId(b.name, b.incarnation));
  return order !== 0 ? order > 0 : (byId || compareNames(a.processId, b.processId)) < 0;
}

function newest(id: string, hellos: readonly Sender[]): Sender | undefined {
  const members = hellos.filter(({ cluster }) => cluster?.id === id);
  return members.length === 0 ? undefined : members.reduce((a, b) => isBefore(b, a) ? b : a);
}

/** Explains the wait for a cluster without a leader. @param hellos The local one first. */
export function waitingFor(cluster: string, hellos: readonly Sender[]): WaitReason {
  const known = newest(cluster, hellos);
  const [first, second] = hellos.filter((one) => belongsTo(one) === cluster);
  // If another cluster has a quorum, advising recover() would create a second one.
  const isLeftOver = first?.disk && second === undefined &&
    hellos.some((one) => one.cluster?.hasLeader);
  if (known === undefined || isLeftOver) {
    return {
      type: "unknownCluster",
      cluster,
      ...(first && first !== hellos[0] && { of: first.name }),
    };
  }
  const here = new Set(hellos.map(({ name, incarnation }) => memberId(name, incarnation)));
  const { voters, outgoing = [] } = known.cluster!;
  const absent = (group: typeof voters) => group.filter(([member]) => !here.has(member));
  const isElecting = outgoing.length === 0 && 2 * absent(voters).length < voters.length;
  const missing = isElecting ? [] : absent(voters);
  const replaced = missing.flatMap(([id, addr]) =>
    hellos.some((one) => one.addr === addr && one.cluster?.id !== cluster) ? id : []
  );
  return { type: "noMajority", cluster, missing, replaced, newest: known.name };
}

/**
 * Tests whether a member's process is proved to have ended.
 *
 * @param isVacant Whether an address is proved to have no member.
 */
export function goneBy(
  hellos: readonly Omit<Hello, "seeds">[],
  isVacant: (addr: string) => boolean,
): (member: readonly [id: MemberId, addr: string]) => boolean {
  const here = hellos.map(({ name, incarnation }) => memberId(name, incarnation));
  const incarnations = new Map<string, number>();
  for (const member of [...here, ...hellos.flatMap(({ probers }) => probers.map(([one]) => one))]) {
    const name = nameOf(member);
    incarnations.set(name, Math.max(incarnations.get(name) ?? 0, incarnationOf(member)));
  }
  // A port at which another member answers is as good as closed.
  return ([member, addr]) =>
    (incarnations.get(nameOf(member)) ?? 0) > incarnationOf(member) ||
    (!here.includes(member) &&
      (isVacant(addr) || hellos.some((one) => one.addr === addr)));
}

/**
 * Whether so many voters lost their state that the quorum is permanently lost. This cannot be
 * proved with persistence.
 *
 * @param hellos The local one first.
 * @param isVacant Whether an address is proved to have no member.
 */
export function isLost(
  id: string,
  hellos: readonly Omit<Hello, "seeds">[],
  isVacant: (addr: string) => boolean,
): boolean {
  const latest = newest(id, hellos)?.cluster;
  if (latest === undefined || hellos.some(({ disk }) => disk)) return false;
  const here = hellos.map(({ name, incarnation }) => memberId(name, incarnation));
  const isGone = goneBy(hellos, isVacant);
  const lacksQuorum = (known: ClusterSummary) => {
    const outgoing = known.outgoing ?? [];
    if (outgoing.length > 0 && outgoing.filter(isGone).length >= outgoing.length / 2) return true;
    return known.voters.filter((voter) => !isGone(voter)).length <= known.voters.length / 2;
  };
  if (lacksQuorum(latest)) return true;
  // The latest configuration may have reached only learners. A candidate counts votes by its own.
  const ownConfig = ([member]: readonly [MemberId, string]) => {
    const cluster = hellos[here.indexOf(member)]?.cluster;
    return cluster?.id === id ? cluster : undefined;
  };
  const configs = [latest, ...votersOf(latest).flatMap((voter) => ownConfig(voter) ?? [])];
  return configs.flatMap(votersOf).every((voter) => {
    const config = ownConfig(voter);
    return isGone(voter) || (config !== undefined && lacksQuorum(config));
  });
}

/** Includes the previous voters during joint consensus. */
export function votersOf(cluster: ClusterSummary | undefined): ClusterSummary["voters"] {
  return [...cluster?.voters ?? [], ...cluster?.outgoing ?? []];
}

/**
 * Members whose cluster has a quorum. Excludes superseded clusters, whose members briefly still
 * claim one.
 */
export function withQuorum(
  hellos: readonly Sender[],
  isLost: (id: string) => boolean,
): readonly Sender[] {
  const ids = [...new Set(hellos.flatMap(({ cluster }) => cluster?.id ?? []))];
  const current = ids.filter((id) => !ids.some((later) => isAfter(later, id) && !isLost(later)));
  return hellos.filter(({ cluster }) =>
    cluster?.hasLeader === true && current.includes(cluster.id)
  );
}

/**
 * The incarnation of the voter that a restarted member replaces, unless its own is higher. Only a
 * higher one shows peers that the voter is gone.
 */
export function incarnationToExceed(own: Sender, hellos: readonly Sender[]): number | undefined {
  if (own.cluster !== undefined) return undefined;
  return hellos.flatMap(({ cluster }) => votersOf(cluster))
    .flatMap(([member]) => nameOf(member) === own.name ? incarnationOf(member) : [])
    .find((incarnation) => incarnation >= own.incarnation && Number.isSafeInteger(incarnation + 1));
}

/**
 * The running processes that this member cannot reach at their advertised addresses. Their
 * addresses are not vacant, and its own address is no proof that a process is this one.
 */
export function misaddressedPeers(
  own: Sender,
  probers: readonly Hello[],
  replies: ReadonlyMap<string, { readonly hello: Hello | undefined; readonly sentMs: number }>,
  nowMs: number,
): readonly Extract<WaitReason, { readonly type: "misaddressed" }>[] {
  const claims = new Map<string, string | undefined>();
  if (probers.some(({ addr }) => addr === own.addr)) claims.set(own.addr, undefined);
  for (const [via, { hello, sentMs }] of replies) {
    if (hello === undefined || sentMs < nowMs - BOOTSTRAP_TIMES.responseTtlMs) continue;
    if (hello.processId === own.processId) continue;
    const there = replies.get(hello.addr);
    const isElsewhere = there !== undefined && there.hello?.processId !== hello.processId;
    if (hello.addr === own.addr || isElsewhere) claims.set(hello.addr, via);
  }
  return [...claims].map(([addr, via]) => (
    { type: "misaddressed", addr, via, isOwn: addr === own.addr }
  ));
}

/** Tracks discovery results. Only consecutive complete lists prove that an address is gone. */
export class DiscoveryHistory {
  readonly #listedMs = new Map<string, number>();
  #completeSinceMs = Infinity;
  #latestMs = -Infinity;

  /** Records a list. */
  add({ addrs, partial, incomplete }: Seeds, nowMs: number): void {
    this.#completeSinceMs = !partial || incomplete
      ? Infinity
      : Math.min(this.#completeSinceMs, nowMs);
    this.#latestMs = nowMs;
    for (const addr of addrs) this.#listedMs.set(addr, nowMs);
    for (const [addr, atMs] of this.#listedMs) {
      if (nowMs - atMs >= BOOTSTRAP_TIMES.unlistedMs) this.#listedMs.delete(addr);
    }
  }

  /** Whether recent lists have omitted an address for long enough. */
  lacks(addr: string, nowMs: number): boolean {
    const { unlistedMs } = BOOTSTRAP_TIMES;
    return !this.#listedMs.has(addr) && this.#latestMs - this.#completeSinceMs >= unlistedMs &&
      nowMs - this.#latestMs < unlistedMs;
  }
}
