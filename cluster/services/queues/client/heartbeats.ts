/**
 * The heartbeats of a client's workers. They let a member count the workers in its metrics, and
 * their responses name the leaders to watch. They renew no claim.
 *
 * @module
 */
import type { RelayedCommand, RelayRequest, WorkerIdentity } from "../engine/worker_relay.ts";
import type { Clock } from "../../../../kit/clock.ts";
import { type Logger, LogThrottle } from "../../../../kit/logger.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";

const INTERVAL_MS = 1_000;
const LOG_INTERVAL_MS = 30_000;

/** Options of {@link Heartbeats}. */
export interface HeartbeatsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly send: (request: Exclude<RelayRequest, RelayedCommand>) => Promise<string>;
}

/** A worker that sends heartbeats. */
export interface HeartbeatSource {
  readonly identity: WorkerIdentity;
  /** The worker's heartbeats end when this aborts. */
  readonly signal: AbortSignal;
  /**
   * Receives the sessions of the leaders. It is the same array for as long as they are unchanged.
   */
  readonly received: (leaders: readonly number[]) => void;
}

/**
 * Sends each worker's first heartbeat alone, and after that one request a second for all workers.
 */
export class Heartbeats {
  readonly #options: HeartbeatsOptions;
  readonly #throttle = new LogThrottle(LOG_INTERVAL_MS);
  readonly #workers = new Set<HeartbeatSource>();
  /** Aborts when the last worker has left. */
  #running: AbortController | undefined;
  #leaders: { readonly text: string; readonly sessions: readonly number[] } | undefined;

  constructor(options: HeartbeatsOptions) {
    this.#options = options;
  }

  async keepAlive(worker: HeartbeatSource): Promise<void> {
    const { signal } = worker;
    while (!signal.aborted && !await this.#send([worker])) {
      await pauseAtMost(this.#options.clock, INTERVAL_MS, signal);
    }
    if (signal.aborted) return;
    this.#workers.add(worker);
    signal.addEventListener("abort", () => {
      this.#workers.delete(worker);
      if (this.#workers.size > 0) return;
      this.#running?.abort();
      this.#running = undefined;
    });
    if (this.#running === undefined) {
      await this.#run((this.#running = new AbortController()).signal);
    }
  }

  async #run(signal: AbortSignal): Promise<void> {
    for (;;) {
      await pauseAtMost(this.#options.clock, INTERVAL_MS, signal);
      if (signal.aborted) return;
      await this.#send([...this.#workers]);
    }
  }

  /** Returns whether a member has responded. Only a single worker's heartbeat waits for its queue's policy. */
  async #send(sources: readonly HeartbeatSource[]): Promise<boolean> {
    const { clock, logger, send } = this.#options;
    const workers = sources.map(({ identity }) => identity);
    try {
      const leaders = this.#parse(
        await send(
          workers.length === 1
            ? { kind: "heartbeat", ...workers[0]! }
            : { kind: "heartbeats", workers },
        ),
      );
      for (const { received } of sources) received(leaders);
      return true;
    } catch (error) {
      const queue = sources.find(({ signal }) => !signal.aborted)?.identity.queue;
      if (queue !== undefined && this.#throttle.pass("heartbeat", clock.now()) !== undefined) {
        logger.warn("no member serves this worker; trying again", { queue, error });
      }
      return false;
    }
  }

  #parse(text: string): readonly number[] {
    if (this.#leaders?.text !== text) this.#leaders = { text, sessions: JSON.parse(text) };
    return this.#leaders.sessions;
  }
}
