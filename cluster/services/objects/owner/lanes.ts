/**
 * The events that wait until their object has room for them. Each kind has a lane, so that a burst of
 * one holds up no other.
 *
 * @module
 */
import { Queue } from "../../../../kit/pure/queue.ts";
import { HistorySize } from "../history_size.ts";
import { MAX_REQUESTS, REQUEST_TIMEOUT_MS } from "../limits.ts";
import { type Lane, LANES, type ObjectEvent, type QueuedEvent } from "./event.ts";

const MAX_RUNNING_OPENS = 256;

/** The load of an object. */
export interface Load {
  /** The events that have run but are not complete. */
  readonly pendingEvents: number;
  readonly hasMuchUnsent: boolean;
  readonly nowMs: number;
}

/** The lanes of one object. */
export class Lanes {
  readonly #waiting: Partial<Record<Lane, Queue<QueuedEvent>>> = {};
  /** When each began, the oldest first. What they will send is not counted yet. */
  readonly #runningOpens = new Map<ObjectEvent, number>();
  /** Those of them that wait, and have sent no history. */
  readonly #waitingOpens = new Set<ObjectEvent>();
  readonly #history = new HistorySize();
  #turn = 0;
  size: number = 0;
  /** The closes in the member's `CloseQueue`. A client that returns must not overtake its old socket. */
  waitingCloses: number = 0;

  sizeOf(lane: Lane): number {
    return this.#waiting[lane]?.size ?? 0;
  }

  /** Whether an event may pass its lane at once. */
  passes(event: ObjectEvent, load: Load): boolean {
    return this.sizeOf(event.lane!) === 0 && this.#hasRoom(event, load);
  }

  add(queued: QueuedEvent): void {
    (this.#waiting[queued.event.lane!] ??= new Queue()).push(queued);
    this.size++;
  }

  /** Returns a lane whose first event may run, if any. The lanes take turns. */
  next(load: Load): Lane | undefined {
    for (let i = 0; i < LANES.length; i++) {
      const lane = LANES[(this.#turn + i) % LANES.length]!;
      if (this.sizeOf(lane) > 0 && this.#hasRoom(this.first(lane), load)) return lane;
    }
  }

  first(lane: Lane): ObjectEvent {
    return this.#waiting[lane]!.at(0)!.event;
  }

  shift(lane: Lane): ObjectEvent {
    this.#turn = LANES.indexOf(lane) + 1;
    this.size--;
    return this.#waiting[lane]!.shift().event;
  }

  /** Removes and returns the matching events, each lane's in order. */
  take(predicate: (queued: QueuedEvent) => boolean): QueuedEvent[] {
    const taken: QueuedEvent[] = [];
    for (const lane of this.size === 0 ? [] : LANES) {
      const waiting = this.#waiting[lane];
      for (let count = this.sizeOf(lane); count > 0; count--) {
        const queued = waiting!.shift();
        (predicate(queued) ? taken : waiting!).push(queued);
      }
    }
    this.size -= taken.length;
    return taken;
  }

  openStarted(event: ObjectEvent, nowMs: number): void {
    this.#runningOpens.set(event, nowMs);
  }

  openWaits(event: ObjectEvent): void {
    if (this.#runningOpens.has(event)) this.#waitingOpens.add(event);
  }

  /** @param sentBytes Unknown if the socket was not accepted. */
  openEnded(event: ObjectEvent, sentBytes: number | undefined): void {
    this.#runningOpens.delete(event);
    this.#waitingOpens.delete(event);
    if (sentBytes !== undefined) this.#history.record(sentBytes);
  }

  #hasRoom({ lane, isClose }: ObjectEvent, { pendingEvents, hasMuchUnsent, nowMs }: Load): boolean {
    if (lane === "call") return pendingEvents < MAX_REQUESTS;
    // The calls that run may be waiting for these.
    if (lane === "nested") return pendingEvents < 2 * MAX_REQUESTS;
    if (lane === "socket") return isClose === true || !hasMuchUnsent;
    // One that hangs would keep its place forever.
    for (const [event, sinceMs] of this.#runningOpens) {
      if (nowMs - sinceMs < REQUEST_TIMEOUT_MS) break;
      this.openEnded(event, undefined);
    }
    const limit = Math.min(MAX_RUNNING_OPENS, this.#history.maxOpens(this.#waitingOpens.size));
    return !hasMuchUnsent && this.waitingCloses === 0 && this.#runningOpens.size < limit;
  }
}
