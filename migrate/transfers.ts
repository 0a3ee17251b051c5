/**
 * Which transfers a member has, and which it may begin.
 *
 * @module
 */
import { Code, ConnectError } from "@connectrpc/connect";
import { abortable } from "../kit/abortable.ts";
import { shown } from "../kit/pure/words.ts";
import { parsePartition, type PartitionId } from "../coordination/placement/partition_id.ts";
import type { Cursor } from "./entries.ts";
import { Incoming, type IncomingOptions } from "./incoming.ts";
import { Outgoing } from "./outgoing.ts";
import type { Site } from "./site.ts";
import type { Transfer } from "./transfer.ts";

/** Those of one member. All that it throws is a `ConnectError`. */
export class Transfers {
  readonly site: Site;
  /** The oldest first. */
  readonly #all = new Set<Transfer>();
  /** Until the provider is done with them, and who held the partition when they began. */
  readonly #imports = new Map<
    number,
    { readonly incoming: Incoming; readonly holders: readonly string[] }
  >();
  #closed: ConnectError | undefined;

  constructor(site: Site) {
    this.site = site;
    site.runtime.watchers.subscribe(() => this.#endWhatMoved(), () => this.close());
  }

  /** A partition that a caller names, which must be here. */
  held(given: string | null): PartitionId {
    const { view: { partitions }, strategy } = this.site.runtime;
    if (this.#closed !== undefined) throw this.#closed;
    if (partitions.length === 0 || !strategy.hasQuorum) {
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
    known?.end(new ConnectError("another call has begun anew with this name", Code.Aborted));
    return this.#add(() => new Outgoing(this.site, partition, name));
  }

  /** A new import. One of the same partition that has lost its caller gives way. */
  async incoming(
    partition: PartitionId,
    options: IncomingOptions,
    hungUp: AbortSignal,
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
      await abortable(before.settled, hungUp);
      this.held(String(partition));
    }
    if (this.#imports.has(partition)) throw beingReceived(partition);
    const { replicas, adding } = this.site.runtime.view.partitions[partition]!;
    if (adding !== undefined) throw moves(partition);
    const incoming = this.#add(() => new Incoming(this.site, partition, options));
    for (const one of options.replace ? this.#all : []) {
      if (one instanceof Outgoing && one.partition === partition) one.end(beingReceived(partition));
    }
    this.#imports.set(partition, { incoming, holders: replicas.map(({ name }) => name) });
    void incoming.settled.then(() => this.#imports.delete(partition));
    return incoming;
  }

  /** An import that has begun. */
  begun(name: string, partition?: PartitionId): Incoming {
    const known = this.#named(Incoming, name);
    if (known !== undefined && known.partition === (partition ?? known.partition)) return known;
    throw new ConnectError(
      `there is no transfer ${shown(name)}, or not any more: begin anew`,
      Code.NotFound,
    );
  }

  /** Ends all, and refuses more. */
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
    if (this.#all.size >= this.site.maxTransfers) {
      const full = new ConnectError(
        `${this.#all.size} transfers are under way (maxTransfers): try later`,
        Code.ResourceExhausted,
      );
      const spare = [...this.#all].find(({ isSpare }) => isSpare);
      if (spare === undefined) throw full;
      spare.end(full);
    }
    const transfer = make();
    if (!transfer.signal.aborted) this.#all.add(transfer);
    transfer.signal.addEventListener("abort", () => this.#all.delete(transfer));
    return transfer;
  }

  /** What is being deleted here, or copied while half is there, must not end with OK. */
  #endWhatMoved(): void {
    for (const one of this.#all) {
      const refusal = this.#notHeld(one.partition);
      if (refusal !== undefined) one.end(refusal);
    }
    for (const [partition, { incoming, holders }] of this.#imports) {
      const { replicas, adding } = this.site.runtime.view.partitions[partition]!;
      if (adding || replicas.some(({ name }) => !holders.includes(name))) {
        incoming.end(moves(partition));
      }
    }
  }

  #notHeld(partition: number): ConnectError | undefined {
    const { replicas } = this.site.runtime.view.partitions[partition]!;
    if (replicas.some(({ self }) => self)) return;
    const holders = replicas.map(({ name, services, addr }) =>
      `${name} (${services.migration ?? addr})`
    );
    return new ConnectError(
      `partition ${partition} is not here: it is held by ${holders.join(", ") || "nobody"}`,
      Code.FailedPrecondition,
    );
  }
}

function beingReceived(partition: number): ConnectError {
  return new ConnectError(`partition ${partition} is being received: try later`, Code.Aborted);
}

function moves(partition: number): ConnectError {
  return new ConnectError(
    `partition ${partition} is moving: pause rebalancing, and send it anew to all who hold it then`,
    Code.Aborted,
  );
}
