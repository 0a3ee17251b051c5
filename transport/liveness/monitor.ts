/**
 * Runs a {@link StallDetector} for the connections that one transport has dialled.
 *
 * @module
 */
import { runStep } from "../../kit/faults.ts";
import { logCallbackError } from "../../kit/logger.ts";
import { claim } from "../../kit/pure/assert.ts";
import type { Clock } from "../../kit/clock.ts";
import { ConnResetError } from "../transport.ts";
import { type CheckResult, StallDetector, TICK_MS } from "./core/stall_detector.ts";

/** The local end gave up a connection that made no progress. The peer may well be running. */
export class StalledError extends ConnResetError {
  constructor(peer: string) {
    super(`The connection to ${peer} stopped making progress, and was closed`);
  }
}

/** A tick that is this late shows a busy event loop. */
const LATE_MS = 25;

/** The actions on a watched connection. */
export interface Watched {
  /** Makes the peer's transport send something. Not needed if a response or heartbeat is due anyway. */
  ping?(): void;
  /** Ends the connection, so that its user dials again. The watch has stopped. */
  replace(error: StalledError): void;
}

/** Records one connection's activity, without reading a clock. */
export class Watch {
  readonly peer: string;
  readonly target: Watched;
  readonly #all: Set<Watch>;
  hasReceived: boolean = false;
  isUnanswered: boolean = false;

  constructor(peer: string, target: Watched, all: Set<Watch>) {
    this.peer = peer;
    this.target = target;
    this.#all = all.add(this);
  }

  sent(): void {
    this.isUnanswered = true;
  }

  received(): void {
    this.hasReceived = true;
    this.isUnanswered = false;
  }

  stop(): void {
    this.#all.delete(this);
  }
}

/** Tries a peer over a new socket. It must settle, and must not reject. The signal aborts when the monitor closes. */
export type PeerCheck = (peer: string, signal: AbortSignal) => Promise<CheckResult>;

/**
 * Watches the connections that a transport has dialled for stalls. It has a timer only while it
 * watches a connection.
 */
export class LivenessMonitor {
  readonly #clock: Clock;
  readonly #check: PeerCheck;
  #detector = new StallDetector<Watch>();
  readonly #watches = new Set<Watch>();
  readonly #closed = new AbortController();
  #cancelTick: (() => void) | undefined;
  #tickDueMs = Infinity;
  #wasLate = false;

  constructor(clock: Clock, check: PeerCheck) {
    this.#clock = clock;
    this.#check = check;
  }

  /** Whether the event loop has held up the pending tick, or the previous one. */
  get isLate(): boolean {
    return this.#wasLate || this.#clock.now() - this.#tickDueMs >= LATE_MS;
  }

  watch(peer: string, target: Watched): Watch {
    this.#schedule();
    return new Watch(peer, target, this.#watches);
  }

  close(): void {
    this.#cancelTick?.();
    this.#closed.abort();
  }

  #schedule(): void {
    if (this.#closed.signal.aborted || this.#cancelTick !== undefined) return;
    this.#tickDueMs = this.#clock.now() + TICK_MS;
    this.#cancelTick = this.#clock.setTimer(
      TICK_MS,
      () => runStep(() => this.#tick(), this.#reset),
    );
  }

  #tick(): void {
    const connections = this.#watches;
    this.#cancelTick = undefined;
    this.#wasLate = connections.size > 0 && this.#clock.now() - this.#tickDueMs >= LATE_MS;
    this.#tickDueMs = Infinity;
    if (connections.size > 0) this.#schedule();
    const effects = this.#detector.step({ type: "tick", connections }, this.#clock.now());
    for (const watch of connections) watch.hasReceived = false;
    for (const effect of effects) {
      if (effect.type === "check") void this.#runCheck(effect.peer);
      else if (effect.type === "ping") effect.connection.target.ping?.();
      else if (connections.delete(effect.connection)) {
        effect.connection.target.replace(new StalledError(effect.connection.peer));
      }
    }
  }

  async #runCheck(peer: string): Promise<void> {
    const result = await this.#check(peer, this.#closed.signal);
    runStep(
      () => this.#detector.step({ type: "checked", peer, result }, this.#clock.now()),
      this.#reset,
    );
  }

  /** The detector holds only recent observations, so a new one can take over. */
  readonly #reset = (error: unknown): void => {
    claim(error);
    logCallbackError("the detection of dead connections", error);
    this.#detector = new StallDetector();
  };
}
