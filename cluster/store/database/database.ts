/**
 * A member's persistence in a database: it connects the writer and the loader to the cluster's
 * state, to handoffs and to health.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Command } from "../../coordination/core/commands.ts";
import type { PartitionStorage } from "../../coordination/core/persistence/partition_storage.ts";
import { isPersistedStore, nameOf, type State } from "../../coordination/core/state.ts";
import { DATABASE_PROBLEM } from "../../coordination/peer_monitor.ts";
import { ClusterError } from "../../coordination/errors.ts";
import type { KeyValueError } from "../../coordination/external/key_value.ts";
import { ProblemWarnings } from "../../coordination/external/warnings.ts";
import type { Durability } from "../../coordination/strategy.ts";
import { pause, pauseAtMost } from "../../../kit/scheduling/clock_waits.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import { PersistencePolicy } from "../core/database/policy.ts";
import { storeNamespace } from "../core/keys.ts";
import { lineageOf } from "../../coordination/core/bootstrap/hello.ts";
import { clusterReasons, ownProblem } from "./health.ts";
import type { DatabaseAccess, DatabaseHost } from "./host.ts";
import { DatabaseLoader } from "./loader.ts";
import { DatabaseWriter } from "./writer.ts";

const POLL_MS = 20;

/** Writes a member's partitions to a database, and loads them from it. */
export class Database implements DatabaseAccess {
  readonly host: DatabaseHost;
  readonly storage: PartitionStorage;
  readonly signal: AbortSignal;
  readonly writer: DatabaseWriter;
  readonly loader: DatabaseLoader;
  policy: PersistencePolicy = new PersistencePolicy(0, []);
  lineage: string = "";
  readonly #closed = new AbortController();
  /** The epoch of each partition that this member has given up for a load. */
  readonly #reloading = new Map<number, number>();
  #revision = 0;
  #isAnnouncing = false;
  #isLoading = false;
  #startProblem: string | undefined;

  constructor(host: DatabaseHost, storage: PartitionStorage) {
    this.host = host;
    this.storage = storage;
    this.signal = this.#closed.signal;
    this.writer = new DatabaseWriter(this);
    this.loader = new DatabaseLoader(this);
    host.replicas.usage.persistence = this.policy;
  }

  get healthReasons(): readonly string[] {
    return this.#startProblem ? [this.#startProblem] : clusterReasons(this.host.assignments.state);
  }

  /** Waits until the table is usable, before the member joins. @throws {ClusterError} `postgresRefused`. */
  async open(abort: AbortSignal | undefined): Promise<void> {
    const { clock, local, logger } = this.host.context;
    const signal = abort ? AbortSignal.any([abort, this.signal]) : this.signal;
    const warnings = new ProblemWarnings(logger, "PostgreSQL");
    for (;; await pause(clock, local.timing.checkMs, signal)) {
      signal.throwIfAborted();
      try {
        await abortable(this.storage.open(), signal);
        return this.#startProblem = undefined;
      } catch (error) {
        signal.throwIfAborted();
        const { reason, message } = error as KeyValueError;
        if (reason === "refused") {
          throw new ClusterError("postgresRefused", `Cannot join as ${message}`);
        }
        this.#startProblem = message;
        warnings.tick([{ kind: reason, text: message, isTransient: true }], clock.now());
      }
    }
  }

  /** Applies a state, before the leaders do. */
  update(state: State): void {
    const { persistence, stores = [], partitions } = state;
    this.lineage = lineageOf(state.cluster);
    if (persistence === undefined) return;
    if (persistence !== this.policy.version) {
      const excluded = stores.flatMap((one) =>
        isPersistedStore(one) ? [] : storeNamespace(one.name)
      );
      this.#adopt(new PersistencePolicy(persistence, excluded));
    }
    const wasLoading = this.#isLoading;
    this.#isLoading = partitions.some(({ loading }) => loading);
    if (this.#isLoading || wasLoading) this.loader.loop.wake();
    if (!this.#isLoading || wasLoading) return;
    this.host.context.logger.info(
      "loading partitions from PostgreSQL, as they have no live replica: entries that were not persisted are gone",
      { partitions: partitions.filter(({ loading }) => loading).length },
    );
  }

  /** Called four times a lease. */
  heartbeat(): void {
    const { monitor, local, clock } = this.host.context;
    this.writer.review();
    if (this.#isLoading) this.loader.loop.wake();
    for (const partition of [...this.#reloading.keys()]) this.#proposeReload(partition);
    this.announce();
    const problem = ownProblem(this, nameOf(local.member), clock.now() - local.timing.attemptMs);
    if (problem !== undefined) monitor.raise(DATABASE_PROBLEM, problem, local.timing.attemptMs);
  }

  /** Waits while this member loads a partition. A shutdown does not wait for that. */
  async loaded(partition: number): Promise<void> {
    const { clock, shutdown } = this.host.context;
    while (this.loader.epochOf(partition) !== undefined) {
      await pauseAtMost(clock, POLL_MS, this.signal);
      if (shutdown.hasBegun) return;
    }
  }

  /** Whether the database has the partitions that this member leads, or may lead after a recovery. */
  durability(verification: number): Durability {
    const { assignments: { state }, replicas, context: { local } } = this.host;
    // A recovery waits for every member, which takes longer than a shutdown if one is down.
    const canRecover = state.members.every(({ session }) => session !== undefined);
    let isKnown = this.writer.verified >= verification;
    for (const [partition, { isInSync }] of replicas.all) {
      const { persistedGeneration, unwritten, recovering, loading, leader } =
        state.partitions[partition] ?? {};
      if (persistedGeneration === undefined || loading) continue;
      if (recovering && canRecover) return "lost";
      if (leader === undefined) isKnown &&= !recovering && !isInSync;
      if (leader?.member !== local.member) continue;
      const one = this.writer.replicas.get(partition);
      if (one?.epoch === leader.epoch && one.needsRepair) return "lost";
      isKnown &&= one?.epoch === leader.epoch && one.status === "appending" && !unwritten;
    }
    return isKnown ? "stored" : "unknown";
  }

  nextRevision(): number {
    return ++this.#revision;
  }

  reload(partition: number): void {
    const epoch = this.host.epochOf(partition);
    if (epoch === undefined) return;
    this.host.context.leaderships.abandon(partition);
    this.#reloading.set(partition, epoch);
    this.#proposeReload(partition);
  }

  /** The stored epoch may be from a history that the control plane has lost, so the next one must exceed it. */
  resign(partition: number, storedEpoch: number): void {
    const { epochOf, context: { leaderships, local: { member } } } = this.host;
    const epoch = epochOf(partition);
    if (epoch === undefined) return;
    leaderships.abandon(partition);
    void this.#propose({ type: "advance", past: storedEpoch })
      .then(() => this.#propose({ type: "release", member, epochs: [[partition, epoch]] }));
  }

  announce(): void {
    if (this.#isAnnouncing) return;
    this.#isAnnouncing = true;
    const { defer, fail } = this.host.context;
    defer(() => void this.#announceNow().catch(fail));
  }

  async #announceNow(): Promise<void> {
    const { partitions } = this.host.assignments.state;
    const epochs = [...this.writer.replicas.values()].filter(
      ({ partition, epoch, isRequired, hasCopy }) => {
        const { persistedGeneration, unwritten, loading, leader } = partitions[partition] ?? {};
        return isRequired && leader?.epoch === epoch &&
          (persistedGeneration === undefined || loading || (unwritten && hasCopy));
      },
    ).map(({ partition, epoch }) => [partition, epoch] as const);
    const isDone = epochs.length > 0 && await this.#propose({ type: "persisted", epochs });
    this.#isAnnouncing = false;
    if (isDone) this.announce();
  }

  close(): void {
    this.#closed.abort(new StoppedError("start"));
  }

  #adopt(policy: PersistencePolicy): void {
    const { replicas } = this.host;
    // A leader that knew the policy earlier may have stored changes that did not count here.
    if (policy.addedTo(this.policy).length > 0) {
      for (const [partition, { replica }] of replicas.all) {
        if (!this.host.leaderOf(partition)) replica.persistedIndex = replica.log.commitIndex;
      }
    }
    this.policy = replicas.usage.persistence = policy;
    this.writer.review();
  }

  #proposeReload(partition: number): void {
    const { leader, version: expectedVersion = 0 } =
      this.host.assignments.state.partitions[partition] ?? {};
    const epoch = this.#reloading.get(partition)!;
    this.#reloading.delete(partition);
    if (leader?.epoch !== epoch) return;
    const changes = [{
      partition,
      expectedVersion,
      inSync: [],
      lagging: [],
      replicaLost: true as const,
    }];
    void this.#propose({ type: "assign", changes, atMs: 0 })
      .then((isDone) => isDone || this.#reloading.set(partition, epoch));
  }

  #propose(command: Command): Promise<boolean> {
    return this.host.context.propose(command).then(({ done }) => done, () => false); // the member has closed
  }
}
