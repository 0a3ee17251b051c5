/**
 * The lifecycle of a store {@link Procedure} in the partitions that a member leads. The host loads
 * its indexes, registers it, and loads it again after an abort or a change of leader.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import type { ComponentKey } from "../../coordination/components.ts";
import { detached } from "../../../kit/context.ts";
import { runStep } from "../../../kit/faults.ts";
import { pauseAtMost } from "../../../kit/scheduling/clock_waits.ts";
import type { StoreContext } from "../../store/caller/member.ts";
import { namespaceOf, serviceNamespaceOf } from "../../store/core/keys.ts";
import type { Operation } from "../../store/core/operation.ts";
import type { Procedure } from "../../store/core/procedure.ts";
import type { PartitionLeader } from "../../store/server/partition_leader.ts";
import { loadsOf, startLoad } from "./loads.ts";

const RETRY_MS = 50;

/** Describes an engine that runs as a procedure. */
export interface ProcedureKind {
  /** The keys of its calls and its entries belong to this group. */
  readonly group: string;
  /** The log and health name a failed load by this subject, such as `loading tasks`. */
  readonly loadSubject: string;
  /** They name an aborted call by this one. */
  readonly callSubject: string;
  /** An eager host loads every led partition. Any other waits for an entry or a call. */
  readonly isEager: boolean;
  /** Its loader reads the end of the log, so it runs even while the partition cannot commit. */
  readonly loadsUncommitted?: true;
}

/** One load of a partition. An abort ends it, although the leader stays the same. */
export interface LedPartition {
  readonly partition: number;
  readonly leader: PartitionLeader;
  /** Once this is false, it stays false. */
  readonly isCurrent: () => boolean;
}

/** An engine's state in one {@link LedPartition}. It holds no timer or subscription before `start`. */
export interface Hosted {
  /** Its `abort` only chooses the result. The host reports the cause and reloads. */
  readonly procedure: Procedure;
  /** Runs once the procedure takes calls. */
  start(): void;
  close(): void;
  /** Returns the log's fields for the last call, which was too large to replicate. */
  describe(operation: Operation): Record<string, unknown>;
}

/** Indexes a partition's entries, and yields the number of entries in each slice. */
export type Loader<T> = (led: LedPartition) => Iterator<number, T>;

interface Slot<T> extends LedPartition {
  hosted: T | undefined;
}

/** The service of an engine, as the data plane sees it. */
export interface HostingService {
  readonly host: { update(partition: number, isCalled: boolean): void };
}

/** Lets a member lead an engine's data even if its program does not use it. The service is created on first need. */
export function serveProcedure<Service extends HostingService>(
  context: StoreContext,
  kind: ProcedureKind,
  key: ComponentKey<Service>,
  create: (context: StoreContext) => Service,
): void {
  const { data, components } = context;
  data.procedureLoaders.set(namespaceOf(kind.group), (partition, isCalled) => {
    if (!isCalled && !components.find(key) && !hasEntries(data.leaderOf(partition), kind)) return;
    runStep(
      () => components.get(key, () => create(context)).host.update(partition, isCalled),
      (error) => context.tolerate(kind.loadSubject, error),
    );
  });
}

/** Keeps one kind of procedure loaded in the partitions that this member leads. */
export class ProcedureHost<T extends Hosted> {
  readonly #context: StoreContext;
  readonly #kind: ProcedureKind;
  readonly #loader: Loader<T>;
  readonly #slots = new Map<number, Slot<T>>();
  readonly #closed = new AbortController();

  constructor(context: StoreContext, kind: ProcedureKind, loader: Loader<T>) {
    this.#context = context;
    this.#kind = kind;
    this.#loader = loader;
    setMaxListeners(0, this.#closed.signal);
    context.watchers.subscribe(() => {}, () => {
      this.#closed.abort();
      for (const slot of this.#slots.values()) this.#unload(slot);
    });
    for (const partition of context.state.partitions.keys()) this.update(partition, false);
  }

  /** Returns a partition's state while it is loaded and current. */
  get(partition: number): T | undefined {
    const slot = this.#slots.get(partition);
    return slot?.isCurrent() ? slot.hosted : undefined;
  }

  /** Yields each state that {@link get} would return. */
  *values(): Generator<T> {
    for (const { hosted, isCurrent } of this.#slots.values()) {
      if (hosted !== undefined && isCurrent()) yield hosted;
    }
  }

  /** Starts or stops serving a partition, to match the member's leadership. */
  update(partition: number, isCalled: boolean): void {
    const leader = this.#context.data.leaderOf(partition);
    if (this.#slots.get(partition)?.leader === leader) return;
    this.#remove(partition);
    if (
      leader !== undefined && (isCalled || this.#kind.isEager || hasEntries(leader, this.#kind))
    ) {
      this.#startLoad(this.#add(partition, leader));
    }
  }

  #add(partition: number, leader: PartitionLeader): Slot<T> {
    const isCurrent = (): boolean =>
      this.#slots.get(partition) === slot && !leader.core.isClosed && !this.#closed.signal.aborted;
    const slot: Slot<T> = { partition, leader, isCurrent, hosted: undefined };
    this.#slots.set(partition, slot);
    return slot;
  }

  #remove(partition: number): void {
    const slot = this.#slots.get(partition);
    this.#slots.delete(partition);
    if (slot !== undefined) this.#unload(slot);
  }

  #startLoad(slot: Slot<T>): void {
    if (!slot.isCurrent()) return;
    detached(() =>
      startLoad(this.#context, {
        what: this.#kind.loadSubject,
        load: () => this.#load(slot),
        isWanted: slot.isCurrent,
        signal: this.#closed.signal,
      })
    );
  }

  /** Waits until the log is committed and no restore runs, or the load is no longer current. */
  async #awaitCommit({ partition, leader, isCurrent }: LedPartition): Promise<void> {
    const { clock, data } = this.#context;
    const { log, log: { lastIndex } } = leader.replica;
    while (await data.lead(partition, leader.epoch) !== leader || log.commitIndex < lastIndex) {
      if (!isCurrent()) return;
      await pauseAtMost(clock, RETRY_MS, this.#closed.signal);
    }
  }

  /** The partition refuses calls meanwhile. So once its log is committed, its entries show every call. */
  async #load(slot: Slot<T>): Promise<void> {
    const { leader, isCurrent } = slot;
    // A restore writes entries without the procedure, whose indexes would miss them.
    const isRestoring = this.#context.data.assignments.state.restore !== undefined;
    if (!this.#kind.loadsUncommitted || isRestoring) await this.#awaitCommit(slot);
    if (!isCurrent()) return;
    const hosted = await loadsOf(this.#context).run(this.#loader(slot), isCurrent);
    if (hosted === undefined || !isCurrent()) return;
    slot.hosted = hosted;
    leader.core.executor.procedures.set(namespaceOf(this.#kind.group), {
      ...hosted.procedure,
      abort: (operation, thrown) => this.#abort(slot, hosted, operation, thrown),
    });
    try {
      hosted.start();
    } catch (error) {
      this.#unload(slot);
      throw error;
    }
  }

  #unload(slot: Slot<T>): void {
    const { hosted, leader } = slot;
    slot.hosted = undefined;
    leader.core.executor.procedures.delete(namespaceOf(this.#kind.group));
    hosted?.close();
  }

  #abort(
    { partition, leader }: LedPartition,
    hosted: T,
    ...[operation, thrown]: Parameters<Procedure["abort"]>
  ): string {
    const { defer, logger, tolerate } = this.#context;
    const { callSubject } = this.#kind;
    if (thrown !== undefined) tolerate(callSubject, thrown.error);
    else {
      const fields = { partition, ...hosted.describe(operation) };
      logger.warn(`${callSubject} was too large to replicate, so its leader reloads`, fields);
    }
    const result = hosted.procedure.abort(operation, thrown);
    this.#remove(partition);
    const next = this.#add(partition, leader);
    // The leader is within a step, and a load begins with another.
    defer(() => this.#startLoad(next));
    return result;
  }
}

function hasEntries(leader: PartitionLeader | undefined, { group }: ProcedureKind): boolean {
  const namespace = namespaceOf(group);
  return leader !== undefined &&
    leader.replica.entries.tables.values().some(({ prefix, size }) =>
      size > 0 && serviceNamespaceOf(prefix) === namespace
    );
}
