import type { LogFields } from "../../kit/logger.ts";
import type { Failure } from "../failures.ts";
import { DRAIN_MS, MOST_REQUESTS, PATIENCE_MS } from "../limits.ts";
import type { ObjectEvent } from "./event.ts";
import { Life } from "./activation.ts";
import type { OwnedPartition } from "./owned_partition.ts";
import type { Address } from "./slot_id.ts";
import type { OwnedSocket } from "./socket.ts";

/** After `make` threw it is not called again for so long. */
const RESTART_MS = 1_000;
/** A `make` that takes longer is given up when somebody waits, or it would block its key for ever. */
const LONGEST_START_MS = 60_000;

interface Waiting {
  readonly event: ObjectEvent;
  readonly sinceMs: number;
}

/** The place of one object during a reign: what waits for it, and what outlasts its sleep. */
export class Slot implements Address {
  readonly reign: OwnedPartition;
  readonly kind: string;
  readonly key: string;
  life: Life | undefined;
  sockets: Set<OwnedSocket> | undefined;
  /** Changes that are not confirmed. The next life must not start before, as it would not see them. */
  unsaved: number = 0;
  #waiting: Waiting[] = [];
  #failure: { readonly error: unknown; readonly untilMs: number } | undefined;
  /** Set while it stops for being idle. */
  #sleepsByMs: number | undefined;
  #isPaused = false;

  constructor(reign: OwnedPartition, { kind, key }: Address) {
    this.reign = reign;
    this.kind = kind;
    this.key = key;
  }

  dispatch(event: ObjectEvent): void {
    if (!this.reign.holds()) return event.refuse("moving");
    if (event.isRequest && this.#waiting.length + (this.life?.unanswered ?? 0) >= MOST_REQUESTS) {
      return event.refuse("overloaded");
    }
    if (this.#takesEvents && this.#waiting.length === 0 && !this.#isPaused) {
      return this.life!.run(event);
    }
    this.#waiting.push({ event, sinceMs: this.reign.owner.clock.now() });
    this.advance();
  }

  /** Has an event that was lost run in the next life, before all others. */
  retry(event: ObjectEvent): void {
    this.#waiting.unshift({ event, sinceMs: this.reign.owner.clock.now() });
  }

  /** Does something during which nothing starts. */
  pausing(act: () => void): void {
    const wasPaused = this.#isPaused;
    this.#isPaused = true;
    act();
    this.#isPaused = wasPaused;
    this.advance();
  }

  /** Does what can be done by now: ends a life, starts the next, runs what waits. */
  advance(): void {
    if (this.#isPaused) return;
    this.#isPaused = true;
    if (this.#sleepsByMs !== undefined && !this.life?.isBusy) {
      this.#sleepsByMs = undefined;
      this.life?.end();
    }
    if (this.life === undefined && this.#waiting.length > 0) this.#start();
    while (this.#takesEvents && this.#waiting.length > 0) {
      for (const { event } of this.#waiting.splice(0)) {
        if (this.reign.holds()) this.life!.run(event);
        else event.refuse("moving");
      }
    }
    this.#isPaused = false;
    const { ticking } = this.reign.owner;
    if (this.#waiting.length > 0 || this.#failure || this.#sleepsByMs) {
      return void ticking.add(this);
    }
    ticking.delete(this);
    if (!this.life && !this.sockets?.size && this.unsaved === 0) this.reign.forget(this);
  }

  /** Stops the object, which is idle. */
  sleep(): void {
    if (!this.reign.holds()) return;
    this.#sleepsByMs = this.reign.owner.clock.now() + DRAIN_MS;
    this.pausing(() => this.life!.stop("idle"));
  }

  startFailed(error: unknown): void {
    this.warn("an object did not start, as 'make' threw", { error });
    this.#failure = { error, untilMs: this.reign.owner.clock.now() + RESTART_MS };
    this.pausing(() => {
      this.life!.end("notStarted");
      for (const { event } of this.#waiting.splice(0)) event.threw(error);
    });
  }

  /** Refuses some of what waits. */
  refuse(reason: Failure | "moving", which: (waiting: Waiting) => boolean): void {
    const refused = this.#waiting.filter(which);
    this.#waiting = this.#waiting.filter((waiting) => !which(waiting));
    for (const { event } of refused) event.refuse(reason);
  }

  tick(nowMs: number): void {
    if (nowMs >= (this.#failure?.untilMs ?? Infinity)) this.#failure = undefined;
    if (nowMs >= (this.#sleepsByMs ?? Infinity)) {
      this.warn("an object is left behind, as it did not stop within 5 s");
      this.life?.end();
    }
    if (this.life?.phase === "starting" && nowMs - this.life.idleSinceMs >= LONGEST_START_MS) {
      this.warn("an object starts anew, as its 'make' did not end within 60 s");
      this.life.end("notStarted");
    }
    const reason = this.reign.owner.populations.has(this.kind) ? "notStarted" : "unknownKind";
    this.refuse(reason, ({ event, sinceMs }) => event.isRequest && nowMs - sinceMs >= PATIENCE_MS);
    this.advance();
  }

  warn(message: string, fields: LogFields = {}): void {
    this.reign.owner.warn(message, { kind: this.kind, key: this.key, ...fields });
  }

  /** During a move also one that has stopped answers: the `stop` of another may call it. */
  get #takesEvents(): boolean {
    return this.life !== undefined && this.life.phase !== "starting" &&
      this.#sleepsByMs === undefined;
  }

  #start(): void {
    const { reign } = this;
    const failure = this.#failure;
    if (failure !== undefined) {
      for (const { event } of this.#waiting.splice(0)) event.threw(failure.error);
      return;
    }
    if (this.unsaved > 0) return this.refuse("notSaved", ({ event }) => event.isRequest);
    const population = reign.owner.populations.get(this.kind);
    if (population === undefined || reign.phase === "beginning") return;
    if (population.kind.storage && reign.data === undefined) return reign.openData();
    if (!reign.owner.makeRoom()) return this.refuse("overloaded", ({ event }) => event.isRequest);
    if (!reign.holds()) return;
    this.life = new Life(this, population);
    if (reign.phase === "leaving") this.life.abort();
    this.life.start(this.#waiting[0]!.event.beganMs);
  }
}
