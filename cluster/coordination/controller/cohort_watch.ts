/**
 * Connects a {@link Cohort} to the clock and the network.
 *
 * @module
 */
import { listed } from "../../../kit/pure/words.ts";
import { UnreachableError } from "../../../transport/transport.ts";
import { Cohort, isUnplaced } from "../core/bootstrap/cohort.ts";
import { BOOTSTRAP_TIMES } from "../core/bootstrap/contract.ts";
import type { Hello } from "../core/bootstrap/hello.ts";
import type { State } from "../core/state.ts";
import { WAIT_ENDED, WARN_AFTER_MS } from "../seeds/start_waits.ts";
import type { StrategyOptions } from "../strategy.ts";
import { LOWEST_EPOCH } from "./replica_query.ts";
import type { QueryReplicas } from "./replica_recovery.ts";

/** Options of {@link CohortWatch}. */
export interface CohortWatchOptions
  extends Pick<StrategyOptions, "clock" | "logger" | "evictAfterMs"> {
  readonly state: () => State;
  readonly queryReplicas: QueryReplicas;
}

/** Probes and reports the members that a new cluster waits for. */
export class CohortWatch {
  readonly #options: CohortWatchOptions;
  readonly #cohort: Cohort;
  #awaited: readonly string[] = [];
  #nextProbeMs = -Infinity;
  #sinceMs = Infinity;
  #hasWarned = false;

  constructor(options: CohortWatchOptions) {
    this.#options = options;
    this.#cohort = new Cohort(options.evictAfterMs);
  }

  /** Cause and remedy while no partition is assigned. Afterwards, health names an absent member. */
  get waiting(): readonly string[] {
    if (this.#awaited.length === 0 || !isUnplaced(this.#options.state())) return [];
    const addrs = listed(this.#awaited, " or ");
    return [
      `waits up to evictAfterMs for ${addrs} to join, so that the first writes have minReplicas ` +
      "replicas: check that member's log and the network, or stop it",
    ];
  }

  observe(hello: Hello): void {
    this.#cohort.observe(hello, this.#options.state(), this.#options.clock.now());
  }

  /** Whether enough members have joined. The controller must repeat the call, which continues the probes. */
  isComplete(): boolean {
    const { clock, state } = this.#options;
    const nowMs = clock.now();
    this.#awaited = this.#cohort.awaited(state(), nowMs);
    this.#report(nowMs);
    if (this.#awaited.length === 0) return true;
    if (nowMs >= this.#nextProbeMs) {
      this.#nextProbeMs = nowMs + BOOTSTRAP_TIMES.roundMs;
      for (const addr of this.#awaited) this.#probe(addr);
    }
    return false;
  }

  /** The server of a mounted member outlives it, and responds with an HTTP error. */
  #probe(addr: string): void {
    this.#options.queryReplicas(addr, { type: "replicas", partitions: [], epoch: LOWEST_EPOCH })
      .catch((error) => {
        if (!(error instanceof UnreachableError)) return;
        if (error.refused || error.status !== undefined) this.#cohort.refused(addr);
      });
  }

  #report(nowMs: number): void {
    const [text] = this.waiting;
    this.#sinceMs = text === undefined ? Infinity : Math.min(this.#sinceMs, nowMs);
    const isLong = nowMs - this.#sinceMs >= WARN_AFTER_MS;
    if (isLong !== this.#hasWarned) this.#options.logger.warn(text ?? WAIT_ENDED);
    this.#hasWarned = isLong;
  }
}
