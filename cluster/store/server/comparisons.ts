/**
 * The replicas that a member has loaded from its disk, and has yet to compare with another in-sync
 * replica. Leaders and followers do the comparing; this module reports on those that still wait.
 *
 * @module
 */
import { isLinkBroken, type MemberRecord } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { listed } from "../../../kit/pure/words.ts";
import type { Assignments } from "./assignments.ts";
import type { Replicas } from "./replicas.ts";

/** Tells which of a member's replicas are uncompared, and which members they wait for. */
export class Comparisons {
  readonly #context: MemberContext;
  readonly #replicas: Replicas;
  readonly #assignments: Assignments;
  #blockedSinceMs: number | undefined;
  /** `undefined` until the first lease. */
  #hadLease: boolean | undefined;

  constructor(context: MemberContext, replicas: Replicas, assignments: Assignments) {
    this.#context = context;
    this.#replicas = replicas;
    this.#assignments = assignments;
  }

  /**
   * Whether an in-sync replica is uncompared, and its partition has other in-sync replicas. Before
   * the first state, that is assumed of any disk that has belonged to a cluster.
   */
  get isPending(): boolean {
    const { partitions } = this.#assignments.state;
    if (partitions.length === 0) return this.#replicas.lineage !== "";
    return this.#replicas.all.entries().some(([partition, { replica, isInSync }]) =>
      replica.isUncompared && isInSync && partitions[partition]!.inSync.length > 1
    );
  }

  /** Cause and remedy, if no other in-sync replica of an uncompared one can respond. */
  get problem(): string | undefined {
    const own = this.#assignments.member(this.#context.local.member);
    const isUnavailable = (peer: MemberRecord) =>
      peer.session === undefined || isLinkBroken(own, peer);
    const blocked = this.#peersByPartition().filter((peers) => peers.every(isUnavailable));
    if (own === undefined || blocked.length === 0) return undefined;
    const names = [...new Set(blocked.flat().map(({ name }) => `"${name}"`))].sort();
    const count = blocked.length === 1 ? "1 partition" : `${blocked.length} partitions`;
    return `${own.name} has restarted, and serves ${count} only after comparing its data with ${
      listed(names, " or ")
    }: start or repair each, or remove it to continue without its data`;
  }

  /** Marks all replicas when the lease lapses, and again when it returns. */
  observeLease(): void {
    const { holdsLease } = this.#context.local;
    if (this.#hadLease === !holdsLease) {
      for (const { replica } of this.#replicas.all.values()) replica.mayBeOutdated = true;
    }
    if (holdsLease || this.#hadLease) this.#hadLease = holdsLease;
  }

  /** Keeps a deposed leader from confirming a log that has lost its successor's epoch and writes. */
  fence(partition: number): void {
    const replica = this.#replicas.get(partition)?.replica;
    const { leader } = this.#assignments.state.partitions[partition]!;
    if (replica?.isUncompared === true && leader !== undefined) replica.fence(leader.epoch);
  }

  /** Shows the problem on all members, once it has outlasted an ordinary restart of all. */
  heartbeat(): void {
    const { clock, local, monitor } = this.#context;
    const { problem } = this;
    if (problem === undefined) return void (this.#blockedSinceMs = undefined);
    if (clock.now() - (this.#blockedSinceMs ??= clock.now()) < local.leaseMs) return;
    monitor.raise("comparison", problem, local.leaseMs);
  }

  /** For each uncompared in-sync replica that has any, the members with the other in-sync replicas. A recovery does its own comparing. */
  #peersByPartition(): readonly (readonly MemberRecord[])[] {
    const assignments = this.#assignments;
    const found: MemberRecord[][] = [];
    if (this.#replicas.journal === undefined) return found;
    for (const [partition, { replica, isInSync }] of this.#replicas.all) {
      if (!replica.isUncompared || !isInSync) continue;
      const { inSync, recovering } = assignments.state.partitions[partition]!;
      if (inSync.length === 1 || recovering === true) continue;
      found.push(
        inSync.filter(({ member }) => member !== this.#context.local.member)
          .map(({ member }) => assignments.member(member)!),
      );
    }
    return found;
  }
}
