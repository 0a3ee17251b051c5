/**
 * Connects a {@link Cohort} to the clock and the network.
 *
 * @module
 */
import { listed } from "../../../kit/pure/words.ts";
import { UnreachableError } from "../../../transport/transport.ts";
import { Cohort, isUnplaced, type Starter } from "../core/bootstrap/cohort.ts";
import { BOOTSTRAP_TIMES } from "../core/bootstrap/contract.ts";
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
  /** How many members start together, where the bootstrap has not waited for them. */
  readonly expected?: number | undefined;
}

/** Probes and reports the members that a new cluster waits for. */
export class CohortWatch {
  readonly #options: CohortWatchOptions;
  readonly #cohort: Cohort;
  #awaited: readonly string[] = [];
  #isShort = false;
  #nextProbeMs = -Infinity;
  #sinceMs = Infinity;
  #hasWarned = false;

  constructor(options: CohortWatchOptions) {
    this.#options = options;
    this.#cohort = new Cohort(options.evictAfterMs);
  }

  /** Cause and remedy while no partition is assigned. Afterwards, health names an absent member. */
  get waiting(): readonly string[] {
    const isKnown = this.#awaited.length > 0;
    if (!(isKnown || this.#isShort) || !isUnplaced(this.#options.state())) return [];
    const [who, remedy] = isKnown
      ? [listed(this.#awaited, " or "), "check that member's log and the network, or stop it"]
      : ["more members", "start them, or lower minClusterSize"];
    return [
      `waits up to evictAfterMs for ${who} to join, so that the first writes have minReplicas replicas: ${remedy}`,
    ];
  }

  observe(starter: Starter): void {
    this.#cohort.observe(starter, this.#options.state(), this.#options.clock.now());
  }

  /** Whether enough members have joined. The controller must repeat the call, which continues the probes. */
  isComplete(): boolean {
    const { clock, state, expected = 1 } = this.#options;
    const nowMs = clock.now();
    this.#awaited = this.#cohort.awaited(state(), nowMs);
    this.#isShort = this.#cohort.isBelow(expected, state(), nowMs);
    this.#report(nowMs);
    if (this.#awaited.length === 0) return !this.#isShort;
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
