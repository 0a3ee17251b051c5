/**
 * Bounds the alarms of each kind that a member runs at a time.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import { EventHeap, type Task } from "../../../../kit/pure/event_heap.ts";
import { ALARM_BACKLOG_MS } from "../limits.ts";
import type { OwnerServices } from "./services.ts";

/** More would block the event loop. */
const MAX_STARTS_PER_TURN = 200;
/** Health drops a problem that is not raised again. */
export const REPORT_INTERVAL_MS = 10_000;

type Services = Pick<
  OwnerServices,
  "clock" | "wallMs" | "defer" | "ticking" | "reportAlarmBacklog"
>;

/** A partition whose alarms wait in a queue. */
export interface AlarmSource {
  /** Whether its waiting alarms must not start now. */
  readonly isPaused: boolean;
}

/** The due alarms of one kind on one member. The one that has been due for longest starts first. */
export class AlarmQueue {
  readonly kind: string;
  running: number = 0;
  readonly #services: Services;
  readonly #concurrency: () => number;
  /** Each partition has its own, in wall time, so that a move or a pause need not visit its alarms. */
  readonly #heaps = new Map<AlarmSource, EventHeap>();
  #isStartDue = false;
  #reportAtMs = Infinity;

  constructor(services: Services, kind: string, concurrency: () => number) {
    this.#services = services;
    this.kind = kind;
    this.#concurrency = concurrency;
  }

  get waiting(): number {
    return this.#heaps.values().reduce((sum, { size }) => sum + size, 0);
  }

  /** How long the first waiting alarm has been due, or 0. */
  get delayMs(): number {
    const dueMs = this.#first(() => true)?.firstAt ?? Infinity;
    return Math.max(0, this.#services.wallMs() - dueMs);
  }

  /** Whether an alarm that is due now need not wait. */
  get isClear(): boolean {
    return this.running < this.#concurrency() && this.waiting === 0;
  }

  /** Runs `start` once the alarm may {@link enter}. Returns a function that withdraws it. */
  add(source: AlarmSource, dueMs: number, start: Task): () => void {
    if (this.#heaps.size === 0) {
      this.#reportAtMs = this.#services.clock.now() + ALARM_BACKLOG_MS;
      this.#services.ticking.add(this);
    }
    const heap = this.#heaps.get(source) ?? new EventHeap();
    this.#heaps.set(source, heap);
    const scheduled = heap.add(dueMs, start);
    this.#startSoon();
    return () => heap.cancel(scheduled);
  }

  /** Withdraws all alarms of a partition. */
  remove(source: AlarmSource): void {
    this.#heaps.delete(source);
  }

  /** Takes a place. Returns an idempotent function that frees it. */
  enter(): () => void {
    assert(this.running < this.#concurrency(), "an alarm starts only if a place is free");
    this.running++;
    let isFreed = false;
    return () => {
      if (isFreed) return;
      isFreed = true;
      this.running--;
      if (this.#heaps.size > 0) this.#startSoon();
    };
  }

  /** Notices that a pause has ended or that the kind was declared, and reports a backlog. */
  tick(nowMs: number): void {
    this.#start();
    if (this.#heaps.size === 0) return void this.#services.ticking.delete(this);
    if (nowMs < this.#reportAtMs || this.delayMs < ALARM_BACKLOG_MS) return;
    this.#reportAtMs = nowMs + REPORT_INTERVAL_MS;
    this.#services.reportAlarmBacklog(this.kind);
  }

  /** By the next turn, the other partitions have added the alarms that are due with this one. */
  #startSoon(): void {
    if (this.#isStartDue) return;
    this.#isStartDue = true;
    this.#services.defer(() => {
      this.#isStartDue = false;
      this.#start();
    });
  }

  #start(): void {
    for (let count = 0; count < MAX_STARTS_PER_TURN; count++) {
      const heap = this.#first(({ isPaused }) => !isPaused);
      if (heap === undefined || this.running >= this.#concurrency()) return;
      heap.take(Infinity)!.run();
    }
    this.#startSoon();
  }

  /** Returns the heap with the earliest alarm among the matching partitions, and drops the empty ones. */
  #first(matches: (source: AlarmSource) => boolean): EventHeap | undefined {
    let first: EventHeap | undefined;
    for (const [source, heap] of this.#heaps) {
      if (heap.size === 0) this.#heaps.delete(source);
      else if (heap.firstAt < (first?.firstAt ?? Infinity) && matches(source)) first = heap;
    }
    return first;
  }
}

/** The queues of all kinds whose alarms have been due on a member. */
export class AlarmQueues {
  readonly #services: Services;
  readonly #concurrencyOf: (kind: string) => number;
  readonly #byKind = new Map<string, AlarmQueue>();

  constructor(services: Services, concurrencyOf: (kind: string) => number) {
    this.#services = services;
    this.#concurrencyOf = concurrencyOf;
  }

  of(kind: string): AlarmQueue {
    let queue = this.#byKind.get(kind);
    if (queue === undefined) {
      queue = new AlarmQueue(this.#services, kind, () => this.#concurrencyOf(kind));
      this.#byKind.set(kind, queue);
    }
    return queue;
  }

  values(): Iterable<AlarmQueue> {
    return this.#byKind.values();
  }
}
