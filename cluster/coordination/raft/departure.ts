/**
 * Ends the session of a member that closes. The last members of a persistent cluster have no quorum
 * for that, so their next processes do it, which would otherwise wait for the sessions to expire.
 *
 * @module
 */
import { pauseAtMost, within } from "../../../kit/scheduling/clock_waits.ts";
import type { SessionOptions } from "../controller/renewal.ts";
import type { MemberSession } from "../controller/session.ts";
import { memberOf } from "../core/state.ts";
import type { MemberStorage } from "../storage/member_storage.ts";
import type { Strategy } from "../strategy.ts";

/** Options of {@link Departure}. */
export interface DepartureOptions
  extends Pick<SessionOptions, "clock" | "controller" | "fail" | "identity" | "logger" | "timing"> {
  readonly sessions: MemberSession;
  readonly stores: MemberStorage;
}

/** No quorum may remain when all members shut down together. */
const DEPART_TIMEOUT_MS = 2_000;

/** The end of one member's sessions. */
export class Departure {
  readonly #options: DepartureOptions;
  readonly #strategy: Pick<Strategy, "hasQuorum" | "votes">;
  #hasHalted = false;

  constructor(options: DepartureOptions, strategy: Pick<Strategy, "hasQuorum" | "votes">) {
    this.#options = options;
    this.#strategy = strategy;
  }

  /** A failed member may not have stopped the work under its lease, so its session must expire. */
  halt(): void {
    this.#hasHalted = true;
  }

  /** Ends this process's session, whose lease must have been dropped. */
  async depart(returns: boolean): Promise<void> {
    const { clock, logger, sessions: { renewal }, stores } = this.#options;
    if (this.#strategy.hasQuorum && await this.#request(returns)) return;
    if (this.#hasHalted || renewal.lease.session === 0 || stores.markClosed === undefined) return;
    await within(clock, DEPART_TIMEOUT_MS, stores.markClosed(renewal.processId))
      .catch((error) => logger.warn("the next start will wait for a lease", { error }));
  }

  /** Ends the session of an earlier process that has closed, if it still has one. */
  endFormerSession(): void {
    const { identity: { member, state }, controller, stores, fail } = this.#options;
    const session = memberOf(state, member)?.session;
    if (session === undefined || session.processId !== stores.closedProcessId) return;
    const { cluster } = state;
    controller.request({ type: "depart", cluster, member, session: session.number, returns: true })
      .catch(fail);
  }

  /** @returns Whether the session has ended for certain. */
  async #request(returns: boolean): Promise<boolean> {
    const { clock, sessions, timing, fail } = this.#options;
    const untilMs = clock.now() + DEPART_TIMEOUT_MS;
    const settled = new AbortController();
    let hasEnded = false;
    sessions.depart(returns).then((isDone) => hasEnded = isDone, fail)
      .finally(() => settled.abort());
    while (!settled.signal.aborted && clock.now() < untilMs) {
      if (this.#strategy.votes?.hasClosedMajority) break;
      await pauseAtMost(clock, timing.pollMs, settled.signal);
    }
    return hasEnded;
  }
}
