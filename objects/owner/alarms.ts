/**
 * The alarms of one partition. They are stored in one group, so that a new owner finds them without starting any object.
 *
 * @module
 */
import { groupOf, type PartitionData } from "../../store/partition_data.ts";
import { DeadlineTimer } from "../../kit/deadline.ts";
import { EventHeap, type Scheduled } from "../../kit/pure/event_heap.ts";
import type { OwnedPartition } from "./owned_partition.ts";
import { type Address, idOf } from "./slot_id.ts";

const GROUP = groupOf("alarms");
const FIRST_RETRY_MS = 1_000;
const LONGEST_RETRY_MS = 300_000;
/** The wall clock may be set while a timer runs. */
const LONGEST_SLEEP_MS = 10_000;

/** Where an alarm is stored. */
export function alarmKey({ kind, key }: Address, name: string): string {
  return GROUP + JSON.stringify([kind, key, name]);
}

interface Alarm extends Address {
  readonly name: string;
  readonly dueMs: number;
  failures: number;
  hasFired?: boolean;
  /** What `make` set while this alarm was due. */
  nextDueMs?: number | undefined;
  next?: Scheduled;
}

/** Calls the handlers of alarms until they succeed. */
export class Alarms {
  readonly #reign: OwnedPartition;
  readonly #byObject = new Map<string, Map<string, Alarm>>();
  /** In wall time. */
  readonly #heap = new EventHeap();
  readonly #timer: DeadlineTimer;
  #wakesAtMs = Infinity;
  #isStopped = false;

  constructor(reign: OwnedPartition) {
    this.#reign = reign;
    const { clock } = reign.owner;
    this.#timer = new DeadlineTimer({ clock, expired: () => this.#wake(), fired: () => {} });
  }

  load(data: PartitionData): void {
    for (const [text, dueMs] of data.entries(GROUP)) {
      const [kind, key, name] = JSON.parse(text) as [string, string, string];
      this.set({ kind, key }, name, Number(dueMs));
    }
  }

  /** The due time of each alarm of an object, by name. */
  dueTimesOf(object: Address): Map<string, number> {
    const alarms = this.#byObject.get(idOf(object))?.values();
    return new Map(alarms?.map(({ name, dueMs }) => [name, dueMs] as const));
  }

  /** If the alarm is due, keeps it and sets `dueMs` once it has rung. Returns whether it is due. */
  setAfterRinging(object: Address, name: string, dueMs: number): boolean {
    const alarm = this.#byObject.get(idOf(object))?.get(name);
    if (alarm === undefined || !(alarm.hasFired || alarm.dueMs <= this.#wallMs)) return false;
    alarm.nextDueMs = dueMs === alarm.dueMs ? undefined : dueMs;
    return true;
  }

  /** Takes what was written to the storage. */
  set({ kind, key }: Address, name: string, dueMs: number | undefined): void {
    const id = idOf({ kind, key });
    const alarms = this.#byObject.get(id) ?? new Map<string, Alarm>();
    const before = alarms.get(name)?.next;
    if (before !== undefined) this.#heap.cancel(before);
    if (dueMs === undefined) alarms.delete(name);
    else {
      const alarm = { kind, key, name, dueMs, failures: 0 };
      alarms.set(name, alarm);
      this.#plan(alarm, dueMs);
    }
    if (alarms.size === 0) this.#byObject.delete(id);
    else this.#byObject.set(id, alarms);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.cancel();
  }

  get #wallMs(): number {
    return this.#reign.owner.context.wallMs();
  }

  #plan(alarm: Alarm, atMs: number): void {
    alarm.next = this.#heap.add(atMs, { run: () => this.#fire(alarm) });
    this.#wakeBy(atMs);
  }

  #wakeBy(wallMs: number): void {
    if (this.#isStopped) return;
    const sleepMs = Math.min(Math.max(1, wallMs - this.#wallMs), LONGEST_SLEEP_MS);
    this.#wakesAtMs = Math.min(this.#wakesAtMs, this.#reign.owner.clock.now() + sleepMs);
    this.#timer.arm(this.#wakesAtMs);
  }

  #wake(): void {
    this.#wakesAtMs = Infinity;
    const wallMs = this.#wallMs;
    // Many that are due together must not block the thread.
    for (let count = 0; count < 200 && !this.#isStopped; count++) {
      const due = this.#heap.take(wallMs);
      if (due === undefined) break;
      due.run();
    }
    if (this.#heap.size > 0) this.#wakeBy(this.#heap.nextAt);
  }

  #fire(alarm: Alarm): void {
    const { name, dueMs } = alarm;
    alarm.hasFired = true;
    const slot = this.#reign.slot(alarm);
    const isSet = () =>
      this.#byObject.get(idOf(alarm))?.get(name) === alarm && !slot.life?.saving.alarms?.has(name);
    const retry = () => {
      const afterMs = Math.min(FIRST_RETRY_MS * 2 ** alarm.failures++, LONGEST_RETRY_MS);
      if (isSet()) this.#plan(alarm, this.#wallMs + afterMs);
    };
    slot.dispatch({
      beganMs: undefined,
      isRequest: true,
      run: ({ handlers }) => {
        if (!isSet()) return; // `make` took it back
        if (handlers.alarm === undefined) throw new TypeError("The object has no handler 'alarm'");
        return handlers.alarm(name, new Date(dueMs));
      },
      returned: (_, life) => isSet() && life.saving.alarm(name, alarm.nextDueMs),
      answer: () => {},
      threw: (error) => {
        slot.warn("an alarm failed; it is tried again", { name, error });
        retry();
      },
      refuse: retry,
      lose: retry,
    });
  }
}
