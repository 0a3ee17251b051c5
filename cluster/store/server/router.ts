/**
 * Routes each operation to its partition's leader, on this member or a peer, and each replication
 * request to the follower.
 *
 * @module
 */
import { Envelope } from "../wire/methods.ts";
import { refusesFirstWrite } from "../../coordination/core/replicas/stand_ins.ts";
import { type Callback, NoResponseError } from "../../../transport/rpc/method.ts";
import { serviceNamespaceOf } from "../core/keys.ts";
import type { ReplicaRequest, ReplicaResponse } from "../core/replication/messages.ts";
import {
  ABSENT,
  AWAIT_COMMIT,
  done,
  FOR_CLEAR,
  isHit,
  type Operation,
  REFUSED,
  type Result,
  unlogged,
} from "../core/operation.ts";
import { Prefix } from "../core/prefixes/prefix.ts";
import { survey, type Surveyed } from "../core/prefixes/survey.ts";
import { END_CURSOR } from "../table/table.ts";
import type { PeerHandlers } from "../wire/peers.ts";
import type { Follower } from "./follower.ts";
import { FullDiskReads } from "./full_disk_reads.ts";
import type { LeadersHost } from "./leaders.ts";
import type { PartitionLeader } from "./partition_leader.ts";

/** The parts of the data plane that {@link Router} uses. */
export type RouterHost = Pick<
  LeadersHost,
  | "assignments"
  | "context"
  | "dataChanged"
  | "database"
  | "epochOf"
  | "expiryClock"
  | "hasData"
  | "onLeader"
  | "peers"
  | "proposals"
  | "replicas"
>;

const NOTHING_CLEARED = JSON.stringify([0, END_CURSOR]);

/** What a partition without data responds. Other operations first commit that it has data. */
const EMPTY_RESULTS: Partial<Record<Operation["type"], Result>> = {
  get: ABSENT,
  query: done(null),
  scan: { type: "page", entries: [], cursor: END_CURSOR },
};

/** Directs operations to leaders, and replication requests to this member's follower. */
export class Router {
  /** Serves peers. A request waits for the version of the assignment that its sender has seen. */
  readonly handlers: PeerHandlers;
  readonly #host: RouterHost;
  readonly #leaders: ReadonlyMap<number, PartitionLeader>;
  readonly #follower: Follower;
  readonly #fullDiskReads: FullDiskReads;
  #isClosed = false;

  constructor(host: RouterHost, leaders: ReadonlyMap<number, PartitionLeader>, follower: Follower) {
    const { assignments } = this.#host = host;
    this.#leaders = leaders;
    this.#follower = follower;
    this.#fullDiskReads = new FullDiskReads(host);
    this.handlers = {
      execute: (request, reply) => {
        const { partition, version } = request;
        if (assignments.has(partition, version)) this.#executeForPeer(request, reply);
        else {
          assignments.await(partition, version, () => {
            // The caller may know that its store is persisted now.
            if (this.#host.database && !assignments.has(partition, version)) {
              reply.resolve(REFUSED.notLeader);
            } else this.#executeForPeer(request, reply);
          });
        }
      },
      replicate: (request, reply) => {
        const { partition, version } = request;
        if (assignments.has(partition, version)) this.#replicate(request, reply);
        else assignments.await(partition, version, () => this.#replicate(request, reply));
      },
    };
  }

  /** Sends an operation to the partition's current leader, once. The callback may be called at once. */
  route(partition: number, body: Operation, callback: Callback<Result>): void {
    const leader = this.#host.assignments.leaderOf(partition);
    if (
      this.#leaders.has(partition) || leader === undefined ||
      leader.id === this.#host.context.local.member
    ) {
      return this.#execute(partition, body, callback);
    }
    const { state, generation } = this.#host.assignments;
    const request = new Envelope(partition, state.partitions[partition]!.version, body, generation);
    this.#host.peers.execute(leader.addr, request, callback);
  }

  /** A partition's leader, if its log has every acknowledged write. It waits for no commit. */
  completeLeader(partition: number): PartitionLeader | undefined {
    const leader = this.#leaders.get(partition);
    return leader && this.#fullDiskReads.hasAllWrites(partition, leader) ? leader : undefined;
  }

  /** Refuses further replication requests. */
  close(): void {
    this.#isClosed = true;
  }

  #executeForPeer(
    { partition, body, generation }: Envelope<Operation>,
    reply: Callback<Result>,
  ): void {
    if (this.#host.assignments.isOwnGeneration(generation)) this.#execute(partition, body, reply);
    else reply.resolve(REFUSED.notLeader);
  }

  #execute(partition: number, operation: Operation, reply: Callback<Result>): void {
    if (this.#host.assignments.state.restore !== undefined) return reply.resolve(REFUSED.restoring);
    if (operation.type === "survey") return reply.resolve(this.#survey(operation));
    const awaitsWrites = operation.type === "get" && operation.argument === AWAIT_COMMIT;
    const storing = awaitsWrites ? this.#host.proposals.storing(partition) : undefined;
    if (storing !== undefined) {
      return void storing.then(() => this.#execute(partition, operation, reply)).catch(
        this.#host.context.fail,
      );
    }
    const leader = this.#leaders.get(partition);
    if (leader !== undefined) {
      const isCall = operation.type === "call" || operation.type === "query";
      if (isCall && leader.core.executor.procedureOf(operation.key) === undefined) {
        this.#host.onLeader(partition, serviceNamespaceOf(operation.key));
      }
      if (leader.replica.isUncompared) {
        const result = this.#fullDiskReads.serve(partition, leader, operation);
        if (result !== undefined) return reply.resolve(result);
      }
      // A handoff has begun its last flush, which this write would miss.
      if (
        operation.leaderOnly && (this.#host.database || isHit(operation)) &&
        !this.#host.context.leaderships.has(partition)
      ) {
        operation = { ...operation, leaderOnly: false };
      }
      return leader.execute(operation, reply);
    }
    const epoch = this.#host.epochOf(partition);
    if (epoch === undefined || this.#host.hasData(partition)) {
      return reply.resolve(REFUSED.notLeader);
    }
    const result = this.#emptyResultOf(operation);
    if (result !== undefined) return reply.resolve(result);
    if (refusesFirstWrite(this.#host.assignments.state, partition)) {
      return reply.resolve(REFUSED.notLeader);
    }
    this.#host.proposals.markStored(partition, epoch).then(() => {
      if (this.#leaders.has(partition)) this.#execute(partition, operation, reply);
      else reply.resolve(REFUSED.notLeader);
    }).catch(this.#host.context.fail);
  }

  #survey({ key, text, argument }: Operation): Result {
    const { expiryClock, context } = this.#host;
    const epochOf = context.leaderships.currentEpochs();
    const isForClear = argument === FOR_CLEAR;
    return survey({
      prefix: new Prefix(key),
      prefixTable: this.#host.replicas.usage.prefixTable,
      partitions: text ?? "",
      isForClear,
      find: (partition) =>
        isForClear && this.#leaders.get(partition)?.core.executor.hits.hasPrefix(key)
          ? undefined
          : this.#surveyed(partition, epochOf(partition)),
      // A `scan` waits for the check of the clock.
      expiryMs: expiryClock.isChecked ? expiryClock.wallMs : Number.MAX_VALUE,
    });
  }

  #surveyed(partition: number, epoch: number | undefined): Surveyed {
    if (epoch === undefined) return undefined;
    const leader = this.#leaders.get(partition);
    if (leader === undefined) return this.#host.hasData(partition) ? undefined : "empty";
    const { core, replica } = leader;
    const isCurrent = leader.epoch === epoch && replica.epoch === epoch && replica.isComplete;
    return isCurrent && core.isReady ? replica : undefined;
  }

  /** The retry of a `clear` must be logged here too. */
  #emptyResultOf({ type, isFirstAttempt, stamp }: Operation): Result | undefined {
    if (type !== "clear") return EMPTY_RESULTS[type];
    // Only a running leader can note a generation, and so refuse the writes that its client gave up.
    return isFirstAttempt && !stamp?.generation ? unlogged(NOTHING_CLEARED) : undefined;
  }

  #replicate(
    { partition, body: request, generation }: Envelope<ReplicaRequest>,
    reply: Callback<ReplicaResponse>,
  ): void {
    const { journal, hasDiskFailed } = this.#host.replicas;
    const isAvailable = !hasDiskFailed && !this.#isClosed &&
      this.#host.assignments.has(partition, 1) &&
      this.#host.assignments.isOwnGeneration(generation);
    let response: ReplicaResponse | undefined;
    try {
      response = isAvailable ? this.#follower.handle(partition, request) : undefined;
    } catch (error) {
      this.#host.context.fail(error);
    }
    if (response === undefined) {
      return reply.reject(new NoResponseError("This member accepts no data now"));
    }
    this.#host.dataChanged();
    if (journal === undefined) reply.resolve(response);
    else journal.afterSync(() => reply.resolve(response));
  }
}
