/**
 * Tracks and admits transfers.
 *
 * @module
 */
import { Code, ConnectError } from "@connectrpc/connect";
import { abortable } from "@std/async";
import { shown } from "../kit/pure/words.ts";
import {
  parsePartition,
  type PartitionId,
} from "../cluster/coordination/placement/partition_id.ts";
import type { Cursor } from "./entries.ts";
import { Incoming, type IncomingOptions } from "./incoming.ts";
import { Outgoing } from "./outgoing.ts";
import type { MigrationContext } from "./context.ts";
import type { Transfer } from "./transfer.ts";

/** The transfers of one member. Throws only `ConnectError`. */
export class Transfers {
  readonly migration: MigrationContext;
  /** The oldest first. */
  readonly #all = new Set<Transfer>();
  /** The running imports, with each partition's replicas at their start. */
  readonly #imports = new Map<
    number,
    { readonly incoming: Incoming; readonly replicaNames: readonly string[] }
  >();
  #closed: ConnectError | undefined;

  constructor(migration: MigrationContext) {
    this.migration = migration;
    migration.runtime.watchers.subscribe(() => this.#abortMoved(), () => this.close());
  }

  /** Parses a partition ID, which must have a replica on this member. */
  localPartition(given: string | null): PartitionId {
    const { view: { partitions }, local } = this.migration.runtime;
    if (this.#closed !== undefined) throw this.#closed;
    if (partitions.length === 0 || !local.hasQuorum) {
      throw new ConnectError(
        "this member does not know what it holds now: try again",
        Code.Unavailable,
      );
    }
    const partition = parsePartition(given ?? "", partitions.length);
    if (partition === undefined) {
      throw new ConnectError(
        `'partition' must be from 0 to ${partitions.length - 1}: current value is ${shown(given)}`,
        Code.InvalidArgument,
      );
    }
    const refusal = this.#notHeld(partition);
    if (refusal !== undefined) throw refusal;
    return partition;
  }

  /** The export that has the cursor, or a new one. */
  outgoing(partition: PartitionId, name: string, after: Cursor): Outgoing {
    if (this.#imports.has(partition)) throw beingReceived(partition);
    const known = this.#named(Outgoing, name);
    if (known?.partition === partition && known.has(after)) return known;
    known?.end(new ConnectError("another call has started with this name", Code.Aborted));
    return this.#add(() => new Outgoing(this.migration, partition, name));
  }

  /** A new import. One of the same partition that has lost its caller gives way. */
  async incoming(
    partition: PartitionId,
    options: IncomingOptions,
    disconnected: AbortSignal,
  ): Promise<Incoming> {
    if (this.#named(Incoming, options.name) !== undefined) {
      throw new ConnectError(
        "this transfer has begun: ask Progress, and give the metadata 'after'",
        Code.AlreadyExists,
      );
    }
    const before = this.#imports.get(partition)?.incoming;
    if (before?.hasCall === false) {
      before.end(new ConnectError("another transfer has begun", Code.Aborted));
      await abortable(before.settled, disconnected);
      this.localPartition(String(partition));
    }
    if (this.#imports.has(partition)) throw beingReceived(partition);
    const { replicas, adding } = this.migration.runtime.view.partitions[partition]!;
    if (adding !== undefined) throw moves(partition);
    const incoming = this.#add(() => new Incoming(this.migration, partition, options));
    for (const one of options.replace ? this.#all : []) {
      if (one instanceof Outgoing && one.partition === partition) one.end(beingReceived(partition));
    }
    this.#imports.set(partition, { incoming, replicaNames: replicas.map(({ name }) => name) });
    void incoming.settled.then(() => this.#imports.delete(partition));
    return incoming;
  }

  /** An import that has begun. */
  existingImport(name: string, partition?: PartitionId): Incoming {
    const known = this.#named(Incoming, name);
    if (known !== undefined && known.partition === (partition ?? known.partition)) return known;
    throw new ConnectError(
      `there is no transfer ${shown(name)}, or not any more: restart the transfer`,
      Code.NotFound,
    );
  }

  /** Aborts all transfers and rejects new ones. */
  close(): void {
    this.#closed ??= new ConnectError("this member serves migration no more", Code.Unavailable);
    for (const one of this.#all) one.end(this.#closed);
  }

  #named<T extends Transfer>(Kind: new (...of: never[]) => T, name: string): T | undefined {
    if (name.length > 128) {
      throw new ConnectError("'transfer' must have at most 128 characters", Code.InvalidArgument);
    }
    return [...this.#all].find((one): one is T =>
      name !== "" && one.name === name && one instanceof Kind
    );
  }

  #add<T extends Transfer>(make: () => T): T {
    if (this.#all.size >= this.migration.maxTransfers) {
      const full = new ConnectError(
        `${this.#all.size} transfers are under way (maxTransfers): try later`,
        Code.ResourceExhausted,
      );
      const evictable = [...this.#all].find(({ isEvictable }) => isEvictable);
      if (evictable === undefined) throw full;
      evictable.end(full);
    }
    const transfer = make();
    if (!transfer.signal.aborted) this.#all.add(transfer);
    transfer.signal.addEventListener("abort", () => this.#all.delete(transfer));
    return transfer;
  }

  /** A transfer must fail if its partition is deleted here, or is copied during a partial import. */
  #abortMoved(): void {
    for (const one of this.#all) {
      const refusal = this.#notHeld(one.partition);
      if (refusal !== undefined) one.end(refusal);
    }
    for (const [partition, { incoming, replicaNames }] of this.#imports) {
      const { replicas, adding } = this.migration.runtime.view.partitions[partition]!;
      if (adding || replicas.some(({ name }) => !replicaNames.includes(name))) {
        incoming.end(moves(partition));
      }
    }
  }

  #notHeld(partition: number): ConnectError | undefined {
    const { replicas } = this.migration.runtime.view.partitions[partition]!;
    if (replicas.some(({ self }) => self)) return;
    const replicaNames = replicas.map(({ name, services, addr }) =>
      `${name} (${services.migration ?? addr})`
    );
    return new ConnectError(
      `partition ${partition} is not here: it is held by ${replicaNames.join(", ") || "nobody"}`,
      Code.FailedPrecondition,
    );
  }
}

function beingReceived(partition: number): ConnectError {
  return new ConnectError(`partition ${partition} is being received: try later`, Code.Aborted);
}

function moves(partition: number): ConnectError {
  return new ConnectError(
    `partition ${partition} is moving: pause rebalancing, and resend it to all of its replicas`,
    Code.Aborted,
  );
}
