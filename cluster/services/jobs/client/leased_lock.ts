/**
 * One call for a lock from a client. Its ticket has a lease, which every request renews. The client
 * counts that lease from when it sent the request, and so gives it up before any leader does.
 *
 * @module
 */
import { LeaseTime } from "../../../coordination/core/sessions/lease.ts";
import { ClusterError, isOutage } from "../../../coordination/errors.ts";
import { LazyHeld } from "../../../coordination/lazy_held.ts";
import type { Held } from "../../../coordination/leaderships.ts";
import type { ServiceEnvironment } from "../../../member/client_service.ts";
import { MAX_LEASED_TICKETS } from "../core/ticket_leases.ts";
import {
  backoffMs,
  fullError,
  type LeasedTicket,
  type LeaseRequest,
  type LeaseResponse,
  lockLostMessage,
} from "../messages.ts";
import { LazyAbort } from "../../../../kit/lazy_abort.ts";
import { pauseAtMost, Pauses } from "../../../../kit/scheduling/clock_waits.ts";
import type { Timeouts } from "../../../../kit/scheduling/timeouts.ts";
import { CALL_TIMEOUT_MS, usableMs } from "../../../coordination/core/timing.ts";
import { ACTION } from "../lock_handle.ts";

const RENEWALS_PER_LEASE = 10;
/** Polled, because a suspend shows only in the wall clock, which timers do not follow. */
const CHECK_INTERVAL_MS = 100;
/** The first request returns soon, as later calls for the same lock wait for it. */
const FIRST_POLL_MS = 50;
const MIN_TIMEOUT_MS = 1_000;
const MAX_TIMEOUT_MS = 10_000;

/** The process of a client, and its way to the members. */
export interface LockEnvironment extends Omit<ServiceEnvironment, "defer"> {
  /** Numbers a request, and sends it to any member, perhaps more than once. */
  request(request: LeaseRequest, timeoutMs: number): Promise<LeaseResponse>;
}

/** The parts that all locks of a client share, as each would cost more than a request. */
export interface SharedParts {
  /** The periodic checks of leases. */
  readonly checks: Timeouts;
  /** The reason of a released lock's signal. */
  readonly ended: ClusterError;
  /** Aborts when the client no longer sends requests. */
  readonly stopped: AbortSignal;
}

/** A client's ticket for one lock, renewed while it waits for the lock or holds it. */
export class LeasedLock {
  /** It resolves once the ticket has its place in the lock's queue, or needs none. */
  readonly placed: PromiseWithResolvers<void> = Promise.withResolvers();
  readonly #environment: LockEnvironment;
  readonly #shared: SharedParts;
  readonly #ticket: LeasedTicket;
  readonly #leaseMs: number;
  /** Leaves time to try other members within a lease. */
  readonly #timeoutMs: number;
  readonly #time = new LeaseTime();
  readonly #abort: LazyAbort;
  readonly #backoffs = new Pauses();
  #cancelled: { readonly reason: unknown } | undefined;
  /** Rejects the current wait of `acquire`. */
  #interrupt: ((reason: unknown) => void) | undefined;
  /** Set once it is held. */
  #token: number | undefined;
  /** When the last request that confirmed the lock was sent. */
  #renewedMs = -Infinity;
  #isRenewing = false;
  #cancelCheck: (() => void) | undefined;

  constructor(
    environment: LockEnvironment,
    shared: SharedParts,
    ticket: LeasedTicket,
    leaseMs: number,
  ) {
    this.#shared = shared;
    this.#environment = environment;
    this.#ticket = ticket;
    this.#leaseMs = leaseMs;
    this.#timeoutMs = Math.max(MIN_TIMEOUT_MS, Math.min(Math.ceil(leaseMs / 4), MAX_TIMEOUT_MS));
    this.#abort = new LazyAbort((error) =>
      environment.logger.error("an abort listener of a lock failed", { name: ticket.name, error })
    );
  }

  /**
   * With `ifAvailable`, resolves to `undefined` if the lock is taken. Call {@link release} in any case.
   *
   * @param earlier Resolves once this client's earlier calls for the lock have their places.
   */
  async acquire(
    ifAvailable: boolean,
    earlier: Promise<unknown> | undefined,
  ): Promise<Held | undefined> {
    const { clock, pacer } = this.#environment;
    const { name } = this.#ticket, leaseMs = this.#leaseMs;
    const waitMs = Math.min(Math.floor(leaseMs / 4), MAX_TIMEOUT_MS);
    const request = { type: "acquire", ...this.#ticket, leaseMs, ifAvailable } as const;
    let untilMs = clock.now() + CALL_TIMEOUT_MS, failures = 0;
    let pollMs = earlier ? 0 : FIRST_POLL_MS;
    if (earlier) await this.#unlessCancelled(earlier);
    if (clock.now() >= untilMs) throw notAcknowledged(name, undefined);
    for (;;) {
      this.#throwIfCancelled();
      const sentMs = this.#now();
      const sent = this.#environment.request(
        { ...request, waitMs: pollMs },
        waitMs + this.#timeoutMs,
      );
      let response: LeaseResponse | undefined, cause: unknown;
      try {
        response = await this.#unlessCancelled(sent);
        failures = 0;
        // A request for another ticket has overtaken it. The next one has a higher number.
        if (response === "late") response = undefined;
        else {
          pollMs = waitMs;
          this.placed.resolve();
        }
      } catch (error) {
        this.#throwIfCancelled();
        if (!(untilMs === Infinity ? isTransient(error) : isOutage(error))) throw error;
        cause = error;
        await this.#backoffs.pause(clock, backoffMs(failures++));
        this.#throwIfCancelled();
      }
      if (response === "taken") return undefined;
      if (response === "full") throw fullError(ACTION, name);
      if (response === "overloaded") throw tooManyTickets(name);
      if (typeof response === "number") {
        await this.#unlessCancelled(pacer.start());
        this.#throwIfCancelled();
        // The lease must leave time for a renewal. Otherwise the next request confirms the lock.
        if (this.#now() - sentMs < leaseMs / 2) return this.#hold(response, sentMs);
      }
      if (response !== undefined && !ifAvailable) untilMs = Infinity;
      if (clock.now() >= untilMs) throw notAcknowledged(name, cause);
    }
  }

  /** Rejects {@link acquire}. A signal for each call would be costly. */
  cancel(reason: unknown): void {
    this.#cancelled ??= { reason };
    this.#interrupt?.(reason);
    this.#backoffs.end();
  }

  get isCancelled(): boolean {
    return this.#cancelled !== undefined;
  }

  /** Whether its lease has ended. The signal shows an expiry only after a timer, which a blocked thread delays. */
  get isLost(): boolean {
    return this.#abort.reason instanceof ClusterError || this.#remainingMs() <= 0;
  }

  /** Aborts the signal of a held lock, and stops renewing it. */
  lose(reason: Error): void {
    if (this.#token === undefined || this.#abort.reason !== undefined) return;
    const fields = { name: this.#ticket.name, token: this.#token, reason: reason.message };
    this.#cancelCheck?.();
    this.#abort.abort(reason);
    this.#environment.logger.warn(lockLostMessage(reason), fields);
  }

  /** Deletes the ticket. It tries until the client stops, at most for a lease. Never rejects. */
  async release(): Promise<void> {
    const { ended, stopped } = this.#shared;
    this.placed.resolve();
    if (this.isLost) this.lose(leaseExpired());
    this.#cancelCheck?.();
    this.#abort.abort(ended);
    const { clock } = this.#environment;
    const untilMs = clock.now() + this.#leaseMs;
    for (let failures = 0; !stopped.aborted && clock.now() < untilMs; failures++) {
      try {
        await this.#environment.request({ type: "release", ...this.#ticket }, this.#timeoutMs);
        return;
      } catch (error) {
        if (!(this.#token === undefined ? isOutage(error) : isTransient(error))) return;
        await pauseAtMost(clock, backoffMs(failures), stopped);
      }
    }
  }

  #unlessCancelled<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      promise.then(resolve, this.#interrupt = reject);
      this.#throwIfCancelled();
    });
  }

  #throwIfCancelled(): void {
    if (this.#cancelled !== undefined) throw this.#cancelled.reason;
  }

  #hold(token: number, sentMs: number): Held {
    this.#token = token;
    this.#renewedMs = sentMs;
    this.#check();
    return new LazyHeld(token, this.#abort);
  }

  #check(): void {
    const remainingMs = this.#remainingMs();
    if (remainingMs <= 0) return this.lose(leaseExpired());
    const check = () => this.#check();
    this.#cancelCheck = remainingMs < CHECK_INTERVAL_MS
      ? this.#environment.clock.setTimer(remainingMs, check)
      : this.#shared.checks.add(CHECK_INTERVAL_MS, check);
    const isDue = this.#now() - this.#renewedMs >= this.#leaseMs / RENEWALS_PER_LEASE;
    if (isDue && !this.#isRenewing) void this.#renew();
  }

  async #renew(): Promise<void> {
    const sentMs = this.#now();
    const request = { type: "renew", ...this.#ticket, token: this.#token! } as const;
    this.#isRenewing = true;
    // After a failure, the next check tries again.
    const response = await this.#environment.request(request, this.#timeoutMs).catch(() => {});
    this.#isRenewing = false;
    if (response === "done") this.#renewedMs = sentMs;
    else if (response === "lost") {
      this.lose(new ClusterError("gone", "The lock's leader no longer has this client's lease"));
    }
  }

  #remainingMs(): number {
    return this.#renewedMs + usableMs(this.#leaseMs) - this.#now();
  }

  #now(): number {
    const { clock, wallMs } = this.#environment;
    return this.#time.at({ monotonicMs: clock.now(), wallMs: wallMs() });
  }
}

/** For a cluster that has served this call: a member that is restarting fails like one of an old release. */
function isTransient(error: unknown): boolean {
  return isOutage(error) || (error instanceof ClusterError && error.reason === "upgradePending");
}

function leaseExpired(): ClusterError {
  return new ClusterError(
    "gone",
    "The lock's lease has expired: the client could not reach the cluster, or was blocked for 'leaseMs'",
  );
}

function tooManyTickets(name: string): ClusterError {
  return new ClusterError(
    "overloaded",
    `Cannot ${ACTION} as clients hold or await ${MAX_LEASED_TICKETS} locks in the partition of "${name}": limit their concurrency`,
  );
}

function notAcknowledged(name: string, cause: unknown): ClusterError {
  const why = (cause as Error | undefined)?.message ?? "see the cluster's health";
  return new ClusterError(
    "noMajority",
    `Cannot ${ACTION} as no leader of "${name}" acknowledged it in time: ${why}`,
    { cause, outcome: "not-done" },
  );
}
