/**
 * Keeps reads going when all members restart with full disks; see `core/replication/read_comparison.ts`.
 *
 * @module
 */
import { isLinkBroken, type MemberRecord } from "../../coordination/core/state.ts";
import { listOf, number, record, text } from "../../../kit/pure/shapes.ts";
import { jsonMethod, type Method } from "../../../transport/rpc/method.ts";
import { type Operation, REFUSED, type Result } from "../core/operation.ts";
import {
  containsCommit,
  type LeaderLog,
  readCompared,
  reportTail,
  type TailReport,
} from "../core/replication/read_comparison.ts";
import { timelinesShape } from "../core/replication/timelines.ts";
import type { LeaderHost, PartitionLeader } from "./partition_leader.ts";

interface TailRequest extends LeaderLog {
  readonly partition: number;
  readonly generation: number;
}

/** The response is `null` unless the replica is in sync in that epoch. */
const READ_TAIL: Method<TailRequest, TailReport | null> = jsonMethod("store.tail", "data");
const IS_MARK = /* @__PURE__ */ record({ position: number, epoch: number });
const IS_REPORT = /* @__PURE__ */ record({
  committed: IS_MARK,
  keys: /* @__PURE__ */ listOf(text),
});

type Host = Pick<LeaderHost, "assignments" | "context" | "epochOf" | "expiryClock" | "replicas">;

/** Serves the requests of uncompared leaders whose live followers all have failed disks. */
export class FullDiskReads {
  readonly #host: Host;
  /** The keys in the followers' tails. A failed comparison is repeated for the next request. */
  readonly #followerKeys = new WeakMap<PartitionLeader, ReadonlySet<string>>();
  readonly #comparing = new WeakSet<PartitionLeader>();

  constructor(host: Host) {
    this.#host = host;
    host.context.rpc.respond(READ_TAIL, (request) => this.#report(request));
  }

  /** The result of an operation on an uncompared leader; `undefined` if the usual comparison can end. */
  serve(partition: number, leader: PartitionLeader, operation: Operation): Result | undefined {
    const { context, expiryClock } = this.#host;
    const keys = this.#comparedKeys(partition, leader);
    if (keys === undefined) return undefined;
    if (keys === null) return REFUSED.diskFailed;
    const expiryMs = expiryClock.isChecked ? expiryClock.wallMs : Number.MAX_VALUE;
    const now = { monotonicMs: context.clock.now(), wallMs: expiryClock.wallMs, expiryMs };
    const { tail, executor } = leader.core;
    return readCompared(tail, keys, operation, now, executor.procedureOf(operation.key));
  }

  /** Whether a leader's log, with its uncommitted changes, is known to have every acknowledged write. */
  hasAllWrites(partition: number, leader: PartitionLeader): boolean {
    const { core, replica, epoch } = leader;
    if (replica.isUncompared) return this.#comparedKeys(partition, leader)?.size === 0;
    return !core.isClosed && !core.mayYield(this.#host.context.clock.now()) && replica.isComplete &&
      replica.epoch === epoch &&
      this.#host.epochOf(partition) === epoch;
  }

  /** The keys in the followers' tails; `null` until they have reported, and `undefined` if they need not. */
  #comparedKeys(
    partition: number,
    leader: PartitionLeader,
  ): ReadonlySet<string> | null | undefined {
    const { context, epochOf } = this.#host;
    const { core, replica, epoch } = leader;
    if (core.isClosed || replica.epoch !== epoch || epochOf(partition) !== epoch) return undefined;
    const followers = this.#liveFollowers(partition);
    if (followers.length === 0 || followers.some(({ disk }) => disk !== "fails")) return undefined;
    const keys = this.#followerKeys.get(leader);
    if (keys === undefined) this.#compare(partition, leader, followers).catch(context.fail);
    return keys ?? null;
  }

  #liveFollowers(partition: number): readonly MemberRecord[] {
    const { assignments, context: { local } } = this.#host;
    const own = assignments.member(local.member);
    return assignments.state.partitions[partition]!.inSync
      .map(({ member }) => assignments.member(member)!)
      .filter((peer) => peer !== own && peer.session !== undefined && !isLinkBroken(own, peer));
  }

  async #compare(
    partition: number,
    leader: PartitionLeader,
    followers: readonly MemberRecord[],
  ): Promise<void> {
    if (this.#comparing.has(leader)) return;
    this.#comparing.add(leader);
    const { context: { rpc }, assignments: { generation } } = this.#host;
    const { replica, replica: { log, timelines }, epoch } = leader;
    const request = {
      partition,
      generation,
      epoch,
      timelines,
      committed: log.markAt(log.commitIndex),
    };
    const reports = await Promise.all(
      followers.map(({ addr }) => rpc.request(addr, READ_TAIL, request).catch(() => null)),
    );
    this.#comparing.delete(leader);
    if (
      !reports.every((report) => IS_REPORT(report) && containsCommit(replica, report!.committed))
    ) {
      return;
    }
    this.#followerKeys.set(leader, new Set(reports.flatMap((report) => report!.keys)));
  }

  #report(request: TailRequest): TailReport | null {
    const { partition, generation, epoch, timelines, committed } = request;
    const { assignments, replicas } = this.#host;
    const local = replicas.get(partition);
    const isCurrent = assignments.isOwnGeneration(generation) &&
      assignments.state.partitions[partition]?.leader?.epoch === epoch;
    if (!isCurrent || local?.isInSync !== true) return null;
    if (!IS_MARK(committed) || !timelinesShape(timelines)) return null;
    // An earlier leader must not add to the tail after the report.
    local.replica.fence(epoch);
    return reportTail(local.replica, request);
  }
}
