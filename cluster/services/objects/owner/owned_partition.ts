import { ALARMS } from "../../../store/core/keys.ts";
import { isStored } from "../../../store/partition_data.ts";
import { DRAIN_TIMEOUT_MS, GATEWAY_TIMEOUT_MS } from "../limits.ts";
import type { AlarmQueues } from "./alarm_queue.ts";
import { Alarms } from "./alarms.ts";
import type { ObjectEvent } from "./event.ts";
import type { Activation } from "./activation.ts";
import {
  type AttachedGateway,
  AttachedGateways,
  type AttachmentHost,
} from "./attached_gateways.ts";
import { Hold } from "./hold.ts";
import { Slot } from "./slot.ts";
import { idOf, type ObjectId } from "./slot_id.ts";
import type { ActivationPools } from "./activation_pool.ts";
import type { PartitionScope } from "./scope.ts";
import type { OwnerServices } from "./services.ts";
import type { SocketQuery } from "./socket_query.ts";
import type { Engine, Returned } from "../../../coordination/engine.ts";
import type { StoredEntries } from "../engine/data.ts";
import { OwnedData } from "./owned_data.ts";
import { startLoad } from "../../../member/procedures/loads.ts";
import { runStep } from "../../../../kit/faults.ts";

/** What the owned partitions of a member share. */
export interface OwnedPartitionOptions {
  readonly engine: Engine;
  readonly services: OwnerServices;
  readonly pools: ActivationPools;
  readonly alarmQueues: AlarmQueues;
  readonly socketQuery: SocketQuery;
  /** By partition, the token under which an activation last ended. Shared, as the next instance may have the same token. */
  readonly deactivationTokens: Map<number, number>;
  readonly isClosing: () => boolean;
}

/**
 * The objects of one partition, for as long as this member leads it under an uninterrupted lease.
 */
export class OwnedPartition implements AttachmentHost, PartitionScope {
  readonly partition: number;
  readonly token: number;
  readonly gateways: AttachedGateways = new AttachedGateways(this);
  readonly alarms: Alarms;
  readonly hold: Hold;
  phase: PartitionScope["phase"] = "starting";
  data: OwnedData | undefined;
  /** Objects with a running handler or an uncommitted change. */
  #busy = 0;
  #drainStartMs = Infinity;
  readonly #options: OwnedPartitionOptions;
  readonly #services: OwnerServices;
  readonly #slots = new Map<string, Slot>();
  readonly #ended = new AbortController();
  #isOpeningData = false;
  /** The calls of older chains wait for the next owner. */
  #minChainStartMs = -Infinity;
  #recheck: (() => void) | undefined;

  constructor(options: OwnedPartitionOptions, partition: number, token: number) {
    this.#options = options;
    this.#services = options.services;
    this.partition = partition;
    this.token = token;
    this.alarms = new Alarms({
      services: options.services,
      queues: options.alarmQueues,
      targetOf: (object) => this.slot(object),
      isLeaving: () => this.hold.isLeaving || options.isClosing(),
    });
    this.hold = new Hold(options.services, () => {
      for (const slot of this.#slots.values()) slot.admitHeld();
      this.#advance();
    });
  }

  get hasDeactivated(): boolean {
    return this.#options.deactivationTokens.get(this.partition) === this.token;
  }

  get slots(): readonly Slot[] {
    return [...this.#slots.values()];
  }

  get activations(): readonly Activation[] {
    return this.slots.flatMap(({ activation }) => activation ?? []);
  }

  /** Starts, serves and drains. Resolves when the next owner may start. */
  async run(): Promise<void> {
    const { gateways } = this;
    if (isStored(this.#options.engine.state, this.partition)) this.openData();
    const awaited = this.#options.socketQuery.start(this.partition, () => this.recheck());
    const areAllAttached = () => awaited.values().every((member) => gateways.hasMember(member));
    await this.#until(() => this.phase !== "starting" || areAllAttached(), GATEWAY_TIMEOUT_MS);
    if (this.phase === "starting") {
      this.phase = "serving";
      gateways.notify("ready");
      this.#advance();
      for (const slot of this.slots) this.#services.wakeups.add(slot);
    }
    await this.#until(() => this.phase !== "serving");
    if (this.checkLease()) await this.#drain();
    if (!this.checkLease()) return;
    if (this.activations.length > 0) this.#services.counts.moves++;
    this.#end(true);
    await this.#until(() => gateways.size === 0, GATEWAY_TIMEOUT_MS);
  }

  checkLease(): boolean {
    if (this.phase === "ended") return false;
    if (this.#options.engine.leaderships.epochOf(this.partition) === this.token) return true;
    this.drop();
    return false;
  }

  admits(gateway: AttachedGateway, { chainStartMs = Infinity }: ObjectEvent): boolean {
    if (!this.gateways.has(gateway)) return false;
    return this.phase === "serving" ||
      (this.phase === "draining" && chainStartMs >= this.#minChainStartMs &&
        chainStartMs <= this.hold.startMs);
  }

  slot(object: ObjectId): Slot {
    const id = idOf(object);
    let slot = this.#slots.get(id);
    if (slot === undefined) {
      this.#slots.set(id, slot = new Slot(this.#services, this.#options.pools, this, object));
    }
    return slot;
  }

  removeSlot(slot: ObjectId): void {
    const id = idOf(slot);
    if (this.#slots.get(id) === slot) this.#slots.delete(id);
  }

  openData(): void {
    if (this.#isOpeningData) return;
    this.#isOpeningData = true;
    const data = new OwnedData(this.#options.engine, this.partition, this.token);
    data.open().then(async (isOpen) => {
      const pages: StoredEntries[] = [];
      const first = isOpen ? await data.entries(ALARMS) : undefined;
      const isRead = await data.readOn(first, this.#services.loads, (page) => pages.push(page));
      if (!isRead) return this.drop();
      const alarms = pages.flat();
      const isWanted = () => this.phase !== "ended";
      const load = async () => {
        await this.#services.loads.run(this.alarms.load(alarms), isWanted);
        if (!isWanted()) return;
        this.data = data;
        runStep(() => this.#advance(), this.#services.fail);
      };
      const { signal } = this.#ended;
      startLoad(this.#options.engine, { what: "loading alarms", load, isWanted, signal });
    }).catch(this.#services.fail);
  }

  /**
   * Waits until the partition is quiet, within a bound. It then starts no event, as a caller in a
   * loop would start its next slow call before the handoff has begun.
   */
  prepareHandoff(): Returned<void> {
    if (this.hold.handlers.isQuiet) return this.hold.whenQuiet("handoff", () => {});
    return new Promise((resolve) => this.hold.whenQuiet("handoff", resolve));
  }

  /** Starts draining, as the leadership is being handed off or has ended. */
  leave(): void {
    if (!this.checkLease() || this.phase === "draining") return;
    if (this.phase === "starting") this.#end(true);
    else {
      this.phase = "draining";
      this.#drainStartMs = this.#services.clock.now();
      // An older chain is a slow handler elsewhere, not a `stop`, and its call may be as slow.
      if (this.hold.isFrozen) this.#minChainStartMs = this.#drainStartMs - DRAIN_TIMEOUT_MS;
      this.hold.close();
      this.alarms.stop();
      this.gateways.notify("leaving");
      for (const slot of this.#slots.values()) {
        slot.refuse(
          "moving",
          ({ event }) =>
            !event.isLocal && (!event.isNested || event.chainStartMs! < this.#minChainStartMs),
        );
        slot.refuseHeld();
        slot.activation?.abort();
      }
      this.#services.closes.flush(this);
      this.#advance();
    }
    this.recheck();
  }

  drop(): void {
    if (this.phase !== "ended") this.#end(this.phase === "starting");
  }

  recordDeactivation(): void {
    this.#options.deactivationTokens.set(this.partition, this.token);
  }

  retain(): void {
    this.#busy++;
  }

  release(): void {
    if (--this.#busy === 0 && this.phase === "draining") this.recheck();
  }

  recheck(): void {
    this.#recheck?.();
  }

  async #drain(): Promise<void> {
    const remainingMs = () => this.#drainStartMs + DRAIN_TIMEOUT_MS - this.#services.clock.now();
    for (;;) {
      // Reserves the last second for stopping the other objects, in case a handler hangs.
      const hasLive = this.activations.some(({ phase }) => phase === "live");
      const limitMs = hasLive && remainingMs() > 1_000 ? remainingMs() - 1_000 : remainingMs();
      await this.#until(() => this.#busy === 0, limitMs);
      if (remainingMs() <= 0 || !this.checkLease()) break;
      const live = this.activations.filter(({ phase }) => phase === "live");
      if (live.length === 0 && this.#busy === 0) break;
      for (const activation of live) {
        if (!activation.isBusy && this.checkLease()) {
          activation.stop(this.#options.isClosing() ? "closing" : "moving");
        }
      }
    }
    for (const slot of this.#slots.values()) {
      if (slot.activation?.isBusy) {
        slot.warn("an object was abandoned, as it did not stop within 5 s");
      }
      for (const socket of slot.sockets ?? []) socket.syncData();
    }
  }

  #end(isClean: boolean): void {
    this.phase = "ended";
    this.#ended.abort();
    this.hold.close();
    this.alarms.stop();
    for (const slot of this.slots) {
      slot.refuse("moving", () => true);
      slot.refuseHeld();
      slot.activation?.end(isClean ? undefined : "ownerLost");
      for (const socket of slot.sockets ?? []) socket.detach();
    }
    this.#services.closes.flush(this);
    this.data?.close();
    this.gateways.notify("released", isClean);
    this.recheck();
  }

  #advance(): void {
    for (const slot of this.slots) slot.advance();
  }

  #until(isDone: () => boolean, limitMs = Infinity): Promise<void> {
    return new Promise((resolve) => {
      if (isDone()) return resolve();
      const finish = () => {
        cancel?.();
        this.#recheck = undefined;
        resolve();
      };
      const cancel = limitMs < Infinity
        ? this.#services.clock.setTimer(limitMs, finish)
        : undefined;
      this.#recheck = () => isDone() && finish();
    });
  }
}
