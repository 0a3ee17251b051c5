/**
 * A member of a Raft group.
 *
 * @module
 */
import { assertOptions, assertRange } from "../../kit/pure/arguments.ts";
import { nextTurn } from "../../kit/scheduling/next_turn.ts";
import type { TypedEventTarget } from "../../kit/typed_event_target.ts";
import { watch } from "../../kit/watch.ts";
import type { Hono } from "../../transport/http2.ts";
import type { Transport } from "../../transport/transport.ts";
import {
  CALL_OPTIONS,
  type CallOptions,
  CHANGE_OPTIONS,
  type ChangeOptions,
  PROPOSE_OPTIONS,
  type ProposeOptions,
} from "./call_options.ts";
import type { MemberChange } from "../core/contract.ts";
import { Calls } from "../driver/calls.ts";
import { NodeRuntime } from "../driver/node_runtime.ts";
import { closeResources } from "../driver/close_resources.ts";
import type { Committed } from "../driver/pending.ts";
import type { Index, NodeId, SnapshotMeta } from "../core/entry.ts";
import { ProposalError } from "../errors.ts";
import type { RaftNodeEventMap } from "./node_events.ts";
import {
  type RaftNodeOptions,
  type ResolvedRaftNodeOptions,
  resolveRaftNodeOptions,
} from "./node_options.ts";
import { routeGuardOf } from "../../transport/secure/route_guard.ts";
import type { RaftNodeStats, RaftNodeStatus } from "./node_status.ts";

/**
 * A member of a Raft group, which replicates a command log and applies it to a state machine.
 * Supports PreVote, joint consensus, learners and linearizable reads.
 *
 * Once {@link RaftNode.propose} resolves, the command is applied on every member in the same order,
 * and survives as long as a majority of disks do. A read after {@link RaftNode.readIndex} reflects
 * every write acknowledged before that call.
 *
 * @example Usage
 * ```ts
 * import { MemoryLogStore, MemorySnapshotStore, RaftNode, type StateMachine } from "@ck/cluster/raft";
 * import { memoryNetwork } from "@ck/cluster/transport";
 * import { assertEquals } from "@std/assert";
 *
 * class Counter implements StateMachine<number> {
 *   value = 0;
 *   apply = (commands: readonly { command: Uint8Array }[]) => commands.map(({ command }) => this.value += command[0]!);
 *   snapshot = () => [Uint8Array.of(this.value)];
 *   restore = async (chunks: AsyncIterable<Uint8Array>) => {
 *     for await (const [value] of chunks) this.value = value!;
 *   };
 * }
 *
 * await using node = await RaftNode.open({
 *   id: "a",
 *   clusterName: "example",
 *   address: "10.0.0.1:8080",
 *   transport: memoryNetwork().transport("10.0.0.1:8080"), // between processes: omit it, and mount routes()
 *   log: new MemoryLogStore(), // for persistence: FileLogStore
 *   snapshots: new MemorySnapshotStore(),
 *   stateMachine: new Counter(),
 *   bootstrap: [{ id: "a", address: "10.0.0.1:8080" }],
 *   heartbeatIntervalMs: 5,
 *   electionTimeoutMs: 20,
 * });
 * for await (const { role } of node.watch()) if (role === "leader") break;
 *
 * const { result } = await node.propose(Uint8Array.of(5));
 * assertEquals(result, 5);
 * ```
 */
export class RaftNode<Result = unknown> implements AsyncDisposable {
  /** The node's events. */
  readonly events: TypedEventTarget<RaftNodeEventMap>;
  readonly #runtime: NodeRuntime<Result>;
  readonly #calls: Calls<Result>;

  private constructor(runtime: NodeRuntime<Result>) {
    this.#runtime = runtime;
    this.#calls = new Calls(runtime);
    this.events = runtime.announcer.events;
  }

  /**
   * Opens the stores, restores the state machine and starts the node. Any failure closes the stores
   * and the transport.
   *
   * @throws {TypeError} When an option is unknown or has the wrong type, or `secret` is missing beyond loopback.
   * @throws {RangeError} When an option is out of range, or the state machine is ahead of the log.
   * @throws {AlreadyBootstrappedError} When storage has other initial voters. Nothing changed.
   * @throws {Error} When storage is corrupt, locked, or belongs to another node.
   */
  static async open<Result = unknown>(
    options: RaftNodeOptions<Result>,
  ): Promise<RaftNode<Result>> {
    let resolved: ResolvedRaftNodeOptions<Result>;
    try {
      resolved = resolveRaftNodeOptions(options, nextTurn);
      routeGuardOf(resolved.transport)?.assertProtected("open a node", resolved.address, resolved);
    } catch (error) {
      await closeResources(options);
      throw error;
    }
    return new RaftNode(await NodeRuntime.open(resolved));
  }

  /** The local node ID. */
  get id(): NodeId {
    return this.#runtime.options.id;
  }

  /** The error that halted the node, if any. */
  get failure(): Error | undefined {
    return this.#runtime.failure;
  }

  /** The current status. */
  get status(): RaftNodeStatus {
    const { core, view, applier, snapshots, options } = this.#runtime;
    const { lastIndex, lastTerm, durableIndex, commitIndex, progress } = core.status;
    return Object.freeze({
      id: options.id,
      role: view.role,
      term: view.term,
      leader: view.knownLeader,
      config: view.config,
      configIndex: view.configIndex,
      configCommitted: view.configCommitted,
      lastIndex,
      lastTerm,
      durableIndex,
      commitIndex,
      appliedIndex: applier.position.index,
      snapshot: snapshots.latest,
      snapshotError: snapshots.error,
      peers: progress,
      unreachable: this.#runtime.transport.unreachable,
    });
  }

  /** Counters and gauges. */
  get stats(): RaftNodeStats {
    const runtime = this.#runtime;
    const { quorumsLost, preVotesRefused } = runtime.core.counts;
    return Object.freeze({
      driver: runtime.driver.stats,
      transport: runtime.transport.stats,
      log: runtime.options.log.stats,
      proposalsCommitted: this.#calls.committed,
      proposalsFailed: this.#calls.failures.counts,
      proposalsQueued: runtime.proposals.queued,
      unappliedBytes: runtime.proposals.unappliedBytes,
      forwarded: runtime.forwarding.pending,
      readsPending: runtime.reads.pending,
      entriesApplied: runtime.entriesApplied,
      entriesWaiting: runtime.applier.waiting,
      sessions: runtime.applier.sessions,
      roles: runtime.roles.counts,
      quorumsLost,
      preVotesRefused,
      oldestEntryAgeMs: runtime.snapshots.oldestEntryAgeMs,
      snapshots: Object.freeze({ ...runtime.snapshots.counts }),
      refused: runtime.announcer.refusals.counts,
      durations: Object.freeze({
        commit: runtime.proposals.durations.stats,
        persist: runtime.driver.durations.stats,
        apply: runtime.applier.durations.stats,
        snapshot: runtime.snapshots.durations.stats,
        snapshotSend: runtime.snapshots.sendDurations.stats,
        restore: runtime.applier.restoreDurations.stats,
      }),
    });
  }

  /**
   * The routes for traffic between members: `app.route("/", node.routes())`, before all middleware.
   *
   * @throws {TypeError} When the transport has no routes of its own, as a shared or in-memory one.
   */
  routes(): Hono {
    const transport: Transport & { routes?(): Hono } = this.#runtime.options.transport;
    if (transport.routes === undefined) {
      throw new TypeError(
        "Cannot give routes as the node's transport has none: omit 'transport', or mount the routes of the transport that it shares",
      );
    }
    return transport.routes();
  }

  /**
   * Yields the current status, then each change of role, leader, configuration or snapshot. Log
   * growth is not a change. A slow consumer receives only the latest status.
   */
  watch(options: { readonly signal?: AbortSignal } = {}): AsyncIterableIterator<RaftNodeStatus> {
    return watch({
      current: () => this.status,
      subscribe: (change, end) => this.#runtime.announcer.watchers.subscribe(change, end),
    }, options);
  }

  /**
   * Commits a command and waits until it is applied locally. The bytes are copied.
   *
   * @returns The command's log position and the state machine's result.
   * @throws {ProposalError} On failure. Its `outcome` says whether the command may take effect.
   * @throws {RangeError} When the session is malformed. Nothing was proposed.
   * @throws {TypeError} When the command is not a `Uint8Array`. Nothing was proposed.
   */
  propose(command: Uint8Array, options: ProposeOptions = {}): Promise<Committed<Result>> {
    return refusalOf("propose", options, PROPOSE_OPTIONS) ?? this.#calls.propose(command, options);
  }

  /**
   * Waits until the local state machine contains every command committed before the call, and
   * returns the read index. Works on any member. The leader confirms the index with a heartbeat
   * round or its lease; see {@link RaftNodeOptions.leaseReads}.
   *
   * @throws {ReadError} When no leader responds in time.
   */
  readIndex(options: CallOptions = {}): Promise<Index> {
    return refusalOf("get a read index", options, CALL_OPTIONS) ?? this.#calls.readIndex(options);
  }

  /**
   * Verifies leadership with a heartbeat round that starts after the call, even if this node holds
   * a lease.
   *
   * @throws {ReadError} When this node is not the leader, or no quorum responds in time.
   */
  verifyLeader(options: CallOptions = {}): Promise<void> {
    return refusalOf("verify the leader", options, CALL_OPTIONS) ??
      this.#calls.verifyLeader(options);
  }

  /**
   * Commits an empty entry and waits until it is applied locally, along with all earlier local
   * proposals and committed entries. Leader only.
   *
   * @throws {ProposalError} When the entry was not committed.
   */
  barrier(options: ProposeOptions = {}): Promise<Index> {
    return refusalOf("commit a barrier", options, PROPOSE_OPTIONS) ?? this.#calls.barrier(options);
  }

  /**
   * Transfers leadership to the given voter, or to the most up-to-date one. Proposals are rejected
   * during the transfer. Resolves once another node is the leader.
   *
   * @throws {TransferError} When the transfer fails. A leader then resumes accepting proposals.
   */
  transferLeadership(to?: NodeId, options: CallOptions = {}): Promise<void> {
    return refusalOf("transfer leadership", options, CALL_OPTIONS) ??
      this.#calls.transfer(to, options);
  }

  /**
   * Adds a non-voting member, which replicates the log and may be promoted later.
   *
   * @param address The learner's advertised `host:port`, unique within the group.
   * @throws {ProposalError} When the entry was not committed.
   */
  addLearner(id: NodeId, address: string, options: ChangeOptions = {}): Promise<Index> {
    return this.changeMembership([{ type: "addLearner", id, address }], options);
  }

  /**
   * Promotes a learner to voter. Check first that it has caught up, or use the autopilot: a lagging
   * voter can delay commits.
   *
   * @throws {ProposalError} When the change was not committed, or there is no such member.
   */
  promote(id: NodeId, options: ChangeOptions = {}): Promise<Index> {
    const address = this.#runtime.view.addresses.get(id);
    if (address === undefined) {
      return Promise.reject(
        new ProposalError({
          outcome: "not-proposed",
          reason: "configIllegal",
          detail: `there is no member ${id}`,
        }),
      );
    }
    return this.changeMembership([{ type: "addVoter", id, address }], options);
  }

  /** Removes a member. @throws {ProposalError} When the change was not committed. */
  remove(id: NodeId, options: ChangeOptions = {}): Promise<Index> {
    return this.changeMembership([{ type: "remove", id }], options);
  }

  /**
   * Changes membership atomically, so a voter can be replaced without shrinking the group. Changing
   * several voters uses joint consensus, which ends automatically. Leader only. Fails with
   * `configIllegal` if an address cannot be dialed or no majority of the new voters is reachable;
   * see {@link ChangeOptions.force}.
   *
   * @returns The new configuration's index, once it is committed and no longer joint.
   * @throws {ProposalError} On failure. Its `outcome` says whether the change may still commit.
   */
  changeMembership(
    changes: readonly MemberChange[],
    options: ChangeOptions = {},
  ): Promise<Index> {
    return refusalOf("change the membership", options, CHANGE_OPTIONS) ??
      this.#calls.change({ type: "change", changes, transition: "auto" }, options);
  }

  /**
   * Supplies a fallback `host:port` to try when a member is unreachable at its configured address.
   * The configuration is unchanged, and a wrong address is harmless.
   */
  suggestAddress(id: NodeId, address: string): void {
    this.#runtime.transport.suggest(id, address);
  }

  /**
   * Takes a snapshot and compacts the log. This also happens automatically; see `snapshotEntries`
   * and `snapshotBytes`.
   *
   * @param options.signal Aborts the wait. The snapshot is still taken.
   * @throws {Error} When the snapshot cannot be stored. The node keeps the previous one.
   */
  snapshot(options: { readonly signal?: AbortSignal } = {}): Promise<SnapshotMeta> {
    return refusalOf("take a snapshot", options, ["signal"]) ?? this.#calls.snapshot(options);
  }

  /** Starts an election now. With `leaseReads`, it has no effect until the lease has expired. */
  campaign(): void {
    this.#runtime.driver.feed({ type: "campaign" });
  }

  /**
   * Reports that an external failure detector considers the leader dead, allowing an earlier
   * election. Has no effect with `leaseReads`, since the leader may still be using its lease.
   */
  forgetLeader(): void {
    this.#runtime.driver.feed({ type: "forgetLeader" });
  }

  /**
   * Makes a leader a follower that does not campaign for ten election timeouts. It is for a leader
   * whose heartbeats arrive while its entries do not. Otherwise {@link transferLeadership} is faster.
   */
  stepDown(): void {
    this.#runtime.driver.feed({ type: "stepDown" });
  }

  /**
   * Keeps the election timeout from expiring for this many milliseconds. The node still votes, and
   * {@link campaign} still works. Each call replaces the last one, so 0 ends a postponement.
   *
   * @throws {RangeError} When `forMs` is not a number of at least 0.
   */
  postponeElection(forMs: number): void {
    assertRange("postpone an election", "forMs", forMs, { type: "number", min: 0 });
    this.#runtime.driver.feed({ type: "postponeElection", forMs });
  }

  /**
   * Stops this node without changing the configuration, and closes its stores and transport. If it
   * was the leader, the others wait for their election timeout; see
   * {@link RaftNode.transferLeadership}. Pending calls fail, with outcome `unknown` if they may
   * still commit. Idempotent.
   */
  close(): Promise<void> {
    return this.#runtime.close();
  }

  /** The same as {@link RaftNode.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Returns a rejection for an unknown option. A misspelt `session` would otherwise apply a command twice. */
function refusalOf(
  action: string,
  options: unknown,
  known: readonly string[],
): Promise<never> | undefined {
  try {
    assertOptions(action, options, known);
  } catch (error) {
    return Promise.reject(error);
  }
}
