import type { LogFields } from "../../../../kit/logger.ts";
import type { Failure } from "../failures.ts";
import {
  DRAIN_TIMEOUT_MS,
  MAX_HELD_REQUESTS,
  MAX_REQUESTS,
  maxWaitMs,
  REQUEST_TIMEOUT_MS,
} from "../limits.ts";
import type { ObjectEvent, QueuedEvent } from "./event.ts";
import { Activation, type ActivationSlot } from "./activation.ts";
import { HeldEvents } from "./held_events.ts";
import { Lanes, type Load } from "./lanes.ts";
import type { ObjectId } from "./slot_id.ts";
import type { OwnedSocket, SocketSlot } from "./socket.ts";
import type { ActivationPools } from "./activation_pool.ts";
import type { AlarmTarget } from "./alarms.ts";
import type { PartitionScope } from "./scope.ts";
import type { OwnerServices } from "./services.ts";
import { Unsent } from "./unsent.ts";
import type { Sleeper } from "./wakeups.ts";
import { type LoadedStorage, loadStorage } from "./loaded_storage.ts";
import type { OwnedData } from "./owned_data.ts";
import { assert } from "../../../../kit/pure/assert.ts";

/** Delay before `make` is called again after it threw. */
const RESTART_DELAY_MS = 1_000;
/** A slower `make` is abandoned once an event waits, or it would block its key forever. */
const START_TIMEOUT_MS = 60_000;

/** The state of one object that outlives its activations: queued events and sockets. */
export class Slot implements ActivationSlot, AlarmTarget, Sleeper, SocketSlot {
  readonly services: OwnerServices;
  readonly partition: PartitionScope;
  readonly kind: string;
  readonly key: string;
  activation: Activation | undefined;
  sockets: Set<OwnedSocket> | undefined;
  uncommittedWrites: number = 0;
  readonly #pools: ActivationPools;
  #queue: QueuedEvent[] = [];
  /** Events wait in them only while there is an activation. Otherwise they are in the queue. */
  #lanes: Lanes | undefined;
  #unsent: Unsent | undefined;
  #held: HeldEvents | undefined;
  /** Events that were held raise the limit of requests for a while, since they arrive all at once. */
  #backlog: { readonly count: number; readonly untilMs: number } | undefined;
  #failure: { readonly error: unknown; readonly untilMs: number } | undefined;
  /** Set while an idle activation stops. */
  #stopDeadlineMs: number | undefined;
  #isPaused = false;
  #awaitsTurn = false;
  #isRoomNoted = false;
  /** The storage of the next or current activation, until that reads it. */
  #entries: LoadedStorage | "loading" | undefined;

  constructor(
    services: OwnerServices,
    pools: ActivationPools,
    partition: PartitionScope,
    { kind, key }: ObjectId,
  ) {
    this.services = services;
    this.#pools = pools;
    this.partition = partition;
    this.kind = kind;
    this.key = key;
  }

  get needsWakeup(): boolean {
    return Boolean(this.sockets?.size) && this.activation?.phase !== "live" &&
      this.partition.phase === "serving";
  }

  get lanes(): Lanes {
    return this.#lanes ??= new Lanes();
  }

  get unsent(): Unsent {
    return this.#unsent ??= new Unsent(this.services, () => this.onRoom());
  }

  /** Starts the events that have waited for room. */
  onRoom(): void {
    if (!this.#lanes?.size || this.#isRoomNoted) return;
    this.#isRoomNoted = true;
    // The caller is in the middle of an output, which must not run handlers.
    Promise.resolve().then(() => {
      this.#isRoomNoted = false;
      this.advance();
    }).catch(this.services.fail);
  }

  /** @param wasHeld Whether the previous owner has held it. */
  dispatch(event: ObjectEvent, wasHeld = false): void {
    if (!this.partition.checkLease()) return event.refuse("moving");
    if (this.partition.hold.holds(event)) {
      if (!(this.#held ??= new HeldEvents(this.services)).add(event)) event.refuse("overloaded");
      return;
    }
    if (this.#held && event.isNested) this.#enqueueHeld(this.#held.takeChain(event.chainStartMs!));
    if (wasHeld) this.#addBacklog(1);
    if (event.isRequest && this.#isFullFor(event)) {
      event.refuse("overloaded");
      return this.advance();
    }
    if (event.lane === "open") this.services.closes.prefer(this);
    const isNext = this.#acceptsEvents && this.#queue.length === 0 && !this.#isPaused;
    if (isNext && this.#passes(event) && this.#takeTurn()) return this.activation!.run(event);
    this.#queue.push({ event, sinceMs: this.services.clock.now() });
    this.advance();
  }

  /** Queues the held events. They run when the slot advances. */
  admitHeld(): void {
    this.#enqueueHeld(this.#takeHeld());
  }

  /** Leaves the held events to the next owner. */
  refuseHeld(): void {
    for (const event of this.#takeHeld()) event.refuse("moving");
  }

  #takeHeld(): readonly ObjectEvent[] {
    const events = this.#held?.takeAll() ?? [];
    this.#held = undefined;
    return events;
  }

  #enqueueHeld(events: readonly ObjectEvent[]): void {
    for (const event of events) this.#queue.push({ event, sinceMs: this.services.clock.now() });
    if (events.length > 0) this.#addBacklog(events.length);
  }

  #addBacklog(count: number): void {
    const total = Math.min(this.#backlogCount + count, MAX_HELD_REQUESTS);
    this.#backlog = { count: total, untilMs: this.services.clock.now() + REQUEST_TIMEOUT_MS };
  }

  get #backlogCount(): number {
    const backlog = this.#backlog;
    return backlog && this.services.clock.now() < backlog.untilMs ? backlog.count : 0;
  }

  /** Each gateway and each handler sends a window of calls, which wait here. */
  #isFullFor({ lane, isNested }: ObjectEvent): boolean {
    const waiting = this.#queue.length + (lane && this.#lanes ? this.#lanes.sizeOf(lane) : 0);
    if (lane === "call" || lane === "nested") {
      return waiting >= MAX_HELD_REQUESTS + this.#backlogCount;
    }
    const running = lane === "open" ? 0 : this.activation?.pendingEvents ?? 0;
    const excess = waiting + running - (isNested ? 2 : 1) * MAX_REQUESTS;
    return excess >= 0 && excess >= this.#backlogCount;
  }

  get #load(): Load {
    return {
      pendingEvents: this.activation!.pendingEvents,
      hasMuchUnsent: this.#unsent?.isHigh === true,
      nowMs: this.services.clock.now(),
    };
  }

  /** Whether an event need not wait in its lane. Most objects never need their lanes. */
  #passes(event: ObjectEvent): boolean {
    if (event.lane === undefined) return true;
    const isIdle = !this.#lanes?.size && !this.#unsent?.isHigh;
    if (isIdle && event.lane !== "open" && this.activation!.pendingEvents < MAX_REQUESTS) {
      return true;
    }
    return this.lanes.passes(event, this.#load);
  }

  /** Removes and returns the next event that may start now. */
  #takeNext(): ObjectEvent | undefined {
    const queue = this.#queue;
    let count = 0;
    while (count < queue.length && !this.#passes(queue[count]!.event)) {
      this.lanes.add(queue[count++]!);
    }
    if (count > 0) queue.splice(0, count);
    if (queue.length > 0) return this.#takeTurn() ? queue.shift()!.event : undefined;
    const lanes = this.#lanes, lane = lanes?.size ? lanes.next(this.#load) : undefined;
    if (lane === undefined || this.partition.hold.holds(lanes!.first(lane))) return undefined;
    return this.#takeTurn() ? lanes!.shift(lane) : undefined;
  }

  retry(event: ObjectEvent): void {
    this.#queue.unshift({ event, sinceMs: this.services.clock.now() });
  }

  hasUnflushedAlarm(name: string): boolean {
    return this.activation?.hasUnflushedAlarm(name) === true;
  }

  takeEntries(): LoadedStorage {
    const entries = this.#entries;
    this.#entries = undefined;
    assert(typeof entries === "object", "an activation starts with its entries");
    return entries;
  }

  vacate(cleanUp: () => void): void {
    this.activation = this.#entries = undefined;
    if (this.#lanes?.size) this.#queue = [...this.#lanes.take(() => true), ...this.#queue];
    this.#whilePaused(cleanUp);
  }

  /** Runs an action during which no activation or event starts. */
  #whilePaused(action: () => void): void {
    const wasPaused = this.#isPaused;
    this.#isPaused = true;
    action();
    this.#isPaused = wasPaused;
    this.advance();
  }

  advance(): void {
    if (this.#isPaused) return;
    this.#isPaused = true;
    if (this.#stopDeadlineMs !== undefined && !this.activation?.isBusy) {
      this.#stopDeadlineMs = undefined;
      this.activation?.end();
    }
    if (this.activation === undefined && this.#queue.length > 0) this.#start();
    for (let event; this.#acceptsEvents && (event = this.#takeNext()) !== undefined;) {
      if (this.partition.checkLease()) this.activation!.run(event);
      else event.refuse("moving");
    }
    this.#isPaused = false;
    const { ticking } = this.services;
    if (this.#queue.length > 0 || this.#lanes?.size || this.#failure || this.#stopDeadlineMs) {
      return void ticking.add(this);
    }
    ticking.delete(this);
    if (this.#entries === "loading") return; // a caller that retries need not start the load again
    if (!this.activation && !this.#held && !this.sockets?.size && this.uncommittedWrites === 0) {
      this.partition.removeSlot(this);
    }
  }

  deactivate(): void {
    if (!this.partition.checkLease()) return;
    this.#stopDeadlineMs = this.services.clock.now() + DRAIN_TIMEOUT_MS;
    this.#whilePaused(() => this.activation!.stop("idle"));
  }

  startFailed(error: unknown): void {
    this.warn("an object did not start, as 'make' threw", { error });
    this.#failure = { error, untilMs: this.services.clock.now() + RESTART_DELAY_MS };
    this.#whilePaused(() => {
      this.activation!.end("notStarted");
      for (const { event } of this.#queue.splice(0)) event.threw(error);
    });
  }

  /** Refuses the matching queued events. */
  refuse(reason: Failure | "moving", predicate: (waiting: QueuedEvent) => boolean): void {
    const refused = [...this.#lanes?.take(predicate) ?? [], ...this.#queue.filter(predicate)];
    this.#queue = this.#queue.filter((waiting) => !predicate(waiting));
    for (const { event } of refused) event.refuse(reason);
  }

  tick(nowMs: number): void {
    if (nowMs >= (this.#failure?.untilMs ?? Infinity)) this.#failure = undefined;
    if (nowMs >= (this.#stopDeadlineMs ?? Infinity)) {
      this.warn("an object was abandoned, as it did not stop within 5 s");
      this.activation?.end();
    }
    if (this.activation?.isStarting && nowMs - this.activation.idleSinceMs >= START_TIMEOUT_MS) {
      this.warn("an object is restarted, as its 'make' did not finish within 60 s");
      this.activation.end("notStarted");
    }
    const reason = this.#awaitsTurn || this.#lanes?.size
      ? "overloaded"
      : this.#pools.get(this.kind)
      ? "notStarted"
      : "unknownKind";
    this.refuse(
      reason,
      ({ event, sinceMs }) => event.isRequest && nowMs - sinceMs >= maxWaitMs(this.services.local),
    );
    this.advance();
  }

  warn(message: string, fields: LogFields = {}): void {
    this.services.warn(message, { kind: this.kind, key: this.key, ...fields });
  }

  /**
   * During a handoff a stopped activation still accepts events: another object's `stop` may call
   * it.
   */
  get #acceptsEvents(): boolean {
    return this.activation !== undefined && !this.activation.isStarting &&
      this.#stopDeadlineMs === undefined;
  }

  /** Returns whether user code may run now. Otherwise the slot advances later. */
  #takeTurn(): boolean {
    const { pacer } = this.services;
    if (this.#awaitsTurn || this.partition.hold.isFrozen) return false;
    if (pacer.hasTime) return true;
    this.#awaitsTurn = true;
    this.partition.retain(); // a handoff waits for the queued events of nested calls
    pacer.resume(() => {
      this.#awaitsTurn = false;
      this.advance();
      this.partition.release();
    });
    return false;
  }

  /** Returns whether the entries are loaded. They cannot change while there is no activation. */
  #loadEntries(data: OwnedData): boolean {
    if (this.#entries !== undefined) return this.#entries !== "loading";
    const entries = loadStorage(data, this, this.services.loads);
    const keep = (loaded: LoadedStorage | undefined): boolean => {
      if ((this.#entries = loaded) === undefined) this.partition.drop();
      return loaded !== undefined;
    };
    if (!(entries instanceof Promise)) return keep(entries);
    this.#entries = "loading";
    entries.then((loaded) => keep(loaded) && this.advance()).catch(this.services.fail);
    return false;
  }

  #start(): void {
    const { partition } = this;
    const failure = this.#failure;
    if (failure !== undefined) {
      for (const { event } of this.#queue.splice(0)) event.threw(failure.error);
      return;
    }
    if (this.uncommittedWrites > 0) return this.refuse("notSaved", ({ event }) => event.isRequest);
    const pool = this.#pools.get(this.kind);
    if (pool === undefined && !this.services.isStarting) {
      return this.refuse("unknownKind", ({ event }) => event.isRequest);
    }
    if (pool === undefined || partition.phase === "starting") return;
    if (pool.kind.storage && partition.data === undefined) return partition.openData();
    if (!this.#takeTurn()) return;
    if (pool.kind.storage && !this.#loadEntries(partition.data!)) return;
    if (!this.#pools.makeRoom(this.services.clock.now())) {
      return this.refuse("overloaded", ({ event }) => event.isRequest);
    }
    if (!partition.checkLease()) return;
    this.activation = new Activation(this, pool);
    if (partition.phase === "draining") this.activation.abort();
    this.activation.start(this.#queue[0]!.event.chainStartMs);
  }
}
