/**
 * The alarms of one partition. They are stored in one group, so that a new owner finds them without activating any object.
 *
 * @module
 */
import { DeadlineTimer } from "../../../../kit/scheduling/deadline_timer.ts";
import { exponentialBackoffMs } from "../../../../kit/pure/backoff.ts";
import { EventHeap, type Scheduled } from "../../../../kit/pure/event_heap.ts";
import { storedAlarmKey } from "../stored_format.ts";
import { HUNG_ALARM_MS } from "../limits.ts";
import { type AlarmQueues, type AlarmSource, REPORT_INTERVAL_MS } from "./alarm_queue.ts";
import { idOf, type ObjectId } from "./slot_id.ts";
import type { EventSink } from "./event.ts";
import type { OwnerServices } from "./services.ts";
import type { StoredEntries } from "../engine/data.ts";

const FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 300_000;
/** The wall clock may be set while a timer runs. */
const MAX_SLEEP_MS = 10_000;

/** The storage key of an alarm. */
export function alarmKey({ kind, key }: ObjectId, name: string): string {
  return storedAlarmKey(kind, key, name);
}

interface Alarm extends ObjectId {
  readonly name: string;
  readonly dueMs: number;
  failures: number;
  hasFired?: boolean;
  /** What `make` set while this alarm was due. */
  nextDueMs?: number | undefined;
  next?: Scheduled;
  /** Removes it from its kind's queue. */
  withdraw?: (() => void) | undefined;
}

type Services = Pick<OwnerServices, "clock" | "wallMs" | "ticking" | "reportHungAlarm">;

/** The object of an alarm. */
export interface AlarmTarget extends EventSink {
  /** Whether the object has set or cancelled the alarm in this turn. */
  hasUnflushedAlarm(name: string): boolean;
}

/** Options of {@link Alarms}. */
export interface AlarmsOptions {
  readonly services: Services;
  readonly queues: AlarmQueues;
  readonly targetOf: (object: ObjectId) => AlarmTarget;
  /** Whether the partition waits to move, or its member closes. */
  readonly isLeaving: () => boolean;
}

/** Calls the handlers of alarms until they succeed, one at a time for each alarm. */
export class Alarms implements AlarmSource {
  readonly #services: Services;
  readonly #options: AlarmsOptions;
  readonly #byObject = new Map<string, Map<string, Alarm>>();
  /** The storage keys of the alarms whose handlers are queued or running. */
  readonly #running = new Set<string>();
  /** In wall time. */
  readonly #heap = new EventHeap();
  readonly #timer: DeadlineTimer;
  /** The kinds that the running load must skip, as its entries were read before their deletion. */
  readonly #forgotten = new Set<string>();
  #wakesAtMs = Infinity;
  #isLoading = false;
  #isStopped = false;

  constructor(options: AlarmsOptions) {
    this.#options = options;
    const { clock } = this.#services = options.services;
    this.#timer = new DeadlineTimer({ clock, expired: () => this.#wake(), fired: () => {} });
  }

  get isPaused(): boolean {
    return this.#options.isLeaving();
  }

  /** Yields 1 for each stored alarm. None fires before all are loaded. */
  *load(entries: StoredEntries): Generator<number> {
    this.#isLoading = true;
    for (const [text, dueMs] of entries) {
      const [kind, key, name] = JSON.parse(text) as [string, string, string];
      if (!this.#forgotten.has(kind)) this.set({ kind, key }, name, Number(dueMs));
      yield 1;
    }
    this.#isLoading = false;
    this.#forgotten.clear();
    if (this.#heap.size > 0) this.#wakeBy(this.#heap.nextAt);
  }

  /** The due time of each alarm of an object, by name. */
  dueTimesOf(object: ObjectId): Map<string, number> {
    const alarms = this.#byObject.get(idOf(object))?.values();
    return new Map(alarms?.map(({ name, dueMs }) => [name, dueMs] as const));
  }

  /** If the alarm is due, keeps it and sets `dueMs` once it has fired. Returns whether it is due. */
  setAfterFiring(object: ObjectId, name: string, dueMs: number): boolean {
    const alarm = this.#byObject.get(idOf(object))?.get(name);
    if (alarm === undefined || !(alarm.hasFired || alarm.dueMs <= this.#wallMs)) return false;
    alarm.nextDueMs = dueMs === alarm.dueMs ? undefined : dueMs;
    return true;
  }

  /** Applies a write of an alarm; `undefined` deletes it. Returns a function that undoes it. */
  set({ kind, key }: ObjectId, name: string, dueMs: number | undefined): () => void {
    const id = idOf({ kind, key });
    const before = this.#byObject.get(id)?.get(name);
    this.#put(id, name, dueMs === undefined ? undefined : { kind, key, name, dueMs, failures: 0 });
    return () => this.#put(id, name, before);
  }

  #put(id: string, name: string, alarm: Alarm | undefined): void {
    const alarms = this.#byObject.get(id) ?? new Map<string, Alarm>();
    const before = alarms.get(name);
    if (before !== undefined) this.#unschedule(before);
    if (alarm === undefined) alarms.delete(name);
    else {
      alarms.set(name, alarm);
      this.#schedule(alarm, alarm.hasFired ? this.#wallMs + FIRST_RETRY_MS : alarm.dueMs);
    }
    if (alarms.size === 0) this.#byObject.delete(id);
    else this.#byObject.set(id, alarms);
  }

  /** Drops the alarms of a kind without a write. Yields 1 for each object. */
  *forget(kind: string): Generator<number> {
    if (this.#isLoading) this.#forgotten.add(kind);
    for (const [id, alarms] of this.#byObject) {
      for (const alarm of alarms.values()) {
        if (alarm.kind === kind) this.#put(id, alarm.name, undefined);
      }
      yield 1;
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.cancel();
    for (const queue of this.#options.queues.values()) queue.remove(this);
  }

  get #wallMs(): number {
    return this.#services.wallMs();
  }

  #schedule(alarm: Alarm, atMs: number): void {
    this.#unschedule(alarm);
    alarm.next = this.#heap.add(atMs, { run: () => this.#enqueue(alarm, atMs) });
    this.#wakeBy(atMs);
  }

  #unschedule(alarm: Alarm): void {
    if (alarm.next !== undefined) this.#heap.cancel(alarm.next);
    alarm.withdraw?.();
    alarm.withdraw = undefined;
  }

  #wakeBy(wallMs: number): void {
    if (this.#isStopped || this.#isLoading) return;
    const sleepMs = Math.min(Math.max(1, wallMs - this.#wallMs), MAX_SLEEP_MS);
    this.#wakesAtMs = Math.min(this.#wakesAtMs, this.#services.clock.now() + sleepMs);
    this.#timer.arm(this.#wakesAtMs);
  }

  #wake(): void {
    this.#wakesAtMs = Infinity;
    const wallMs = this.#wallMs;
    // Batched, so that many due alarms do not block the event loop.
    for (let count = 0; count < 200 && !this.#isStopped; count++) {
      const due = this.#heap.take(wallMs);
      if (due === undefined) break;
      due.run();
    }
    if (this.#heap.size > 0) this.#wakeBy(this.#heap.nextAt);
  }

  #enqueue(alarm: Alarm, atMs: number): void {
    const queue = this.#options.queues.of(alarm.kind);
    // A move can wait for long. Without a backlog, it delays an alarm only as it delays a call.
    if (this.isPaused && queue.isClear) return this.#fire(alarm);
    alarm.withdraw = queue.add(this, atMs, { run: () => this.#fire(alarm) });
  }

  #fire(alarm: Alarm): void {
    const { name, dueMs } = alarm;
    const storageKey = alarmKey(alarm, name);
    if (this.#running.has(storageKey)) return; // `end` schedules it again
    this.#running.add(storageKey);
    alarm.hasFired = true;
    const freePlace = this.#options.queues.of(alarm.kind).enter();
    const slot = this.#options.targetOf(alarm);
    const unwatch = this.#watch(alarm, slot, freePlace);
    const current = () => this.#byObject.get(idOf(alarm))?.get(name);
    const isSet = () => current() === alarm && !slot.hasUnflushedAlarm(name);
    const end = () => {
      unwatch();
      freePlace();
      this.#running.delete(storageKey);
      const next = current();
      if (next === alarm) {
        const afterMs = exponentialBackoffMs(FIRST_RETRY_MS, alarm.failures++, MAX_RETRY_MS);
        this.#schedule(alarm, this.#wallMs + afterMs);
      } else if (next !== undefined) this.#schedule(next, next.dueMs);
    };
    slot.dispatch({
      chainStartMs: undefined,
      isRequest: true,
      run: ({ handlers }) => {
        if (!isSet()) return; // `make` cancelled it
        if (handlers.alarm === undefined) throw new TypeError("The object has no handler 'alarm'");
        return handlers.alarm(name, new Date(dueMs));
      },
      returned: (_, activation) => isSet() && activation.writeAlarm(name, alarm.nextDueMs),
      complete: end,
      threw: (error) => {
        const message = isSet()
          ? "an alarm failed and will be retried"
          : "an alarm failed and is not retried, as it was set again or cancelled";
        slot.warn(message, { name, error });
        end();
      },
      refuse: end,
      lose: end,
    });
  }

  /** Reports a handler that hangs, until the returned function is called. */
  #watch({ kind, name }: Alarm, slot: AlarmTarget, onHung: () => void): () => void {
    const { clock, ticking } = this.#services;
    const hungAtMs = clock.now() + HUNG_ALARM_MS;
    let reportAtMs = hungAtMs;
    const watch = {
      tick: (nowMs: number) => {
        if (nowMs < reportAtMs) return;
        if (reportAtMs === hungAtMs) {
          slot.warn("an alarm cannot fire again, as its handler has not ended", { name });
          onHung();
        }
        reportAtMs = nowMs + REPORT_INTERVAL_MS;
        this.#services.reportHungAlarm(kind);
      },
    };
    ticking.add(watch);
    return () => void ticking.delete(watch);
  }
}
