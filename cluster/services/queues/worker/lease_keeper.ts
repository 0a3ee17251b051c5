import { LeaseTime } from "../../../coordination/core/sessions/lease.ts";
import { type ClaimLease, ClaimLeases } from "../core/claim_leases.ts";
import type { Claimant, WorkerHost } from "./worker_host.ts";
import type { Attempt } from "./attempt.ts";
import { leaseExpired } from "./task_runner.ts";

/**
 * Leases are checked at least this often. One timer for a lease's end would not do, since timers do
 * not count a suspend of the machine, which shows only in the wall clock.
 */
const CHECK_INTERVAL_MS = 100;
const MAX_RENEWED = 1_024;

/** Options of {@link LeaseKeeper}. */
export interface LeaseKeeperOptions {
  readonly queue: string;
  readonly stalledAfterMs: number;
  readonly running: ReadonlyMap<Attempt, ClaimLease>;
  /** The keeper calls this after each check, so the worker's own polling shares its timer. */
  readonly checked: () => void;
}

/** Renews the leases of a worker's attempts, and aborts those that it cannot confirm. */
export class LeaseKeeper {
  readonly #host: WorkerHost;
  readonly #options: LeaseKeeperOptions;
  readonly #core: ClaimLeases;
  readonly #time = new LeaseTime();
  readonly #renewing = new Set<ClaimLease>();
  #dueMs = Infinity;
  #cancelCheck: (() => void) | undefined;

  constructor(host: WorkerHost, options: LeaseKeeperOptions) {
    this.#host = host;
    this.#options = options;
    this.#core = new ClaimLeases(options.stalledAfterMs, host.link.sessionLeaseMs);
  }

  /** Starts the lease of a claim request. Call it when the request is sent. */
  open({ session }: Claimant): ClaimLease {
    this.scheduleCheck();
    return this.#core.open(session, this.#now());
  }

  /** See {@link ClaimLeases.admit}. */
  admit(lease: ClaimLease, blockedMs: number): boolean {
    const [nowMs, cover] = [this.#now(), this.#host.link.coverOf(lease.session)];
    if (!this.#core.admit(lease, cover, nowMs, blockedMs)) return false;
    this.scheduleCheck(this.#core.check(lease, cover, nowMs));
    return true;
  }

  scheduleCheck(withinMs: number = Infinity): void {
    if (this.#dueMs < Infinity && withinMs >= CHECK_INTERVAL_MS) return;
    const waitMs = Math.min(withinMs, CHECK_INTERVAL_MS, this.#core.renewalIntervalMs);
    const dueMs = this.#now() + waitMs;
    if (dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    this.#cancelCheck?.();
    this.#cancelCheck = this.#host.clock.setTimer(waitMs, this.check);
  }

  close(): void {
    this.#dueMs = -Infinity;
    this.#cancelCheck?.();
  }

  /**
   * Aborts the attempts whose leases have run out, and renews those that are due. It reports
   * nothing: a claim may have survived at its leader, and a report would then let another attempt
   * start while the aborted handler still runs.
   */
  readonly check = (): void => {
    const nowMs = this.#now();
    const due = new Map<number, [Attempt, ClaimLease][]>();
    let nextMs = Infinity;
    this.#dueMs = Infinity;
    this.#cancelCheck?.();
    for (const [lease, held] of Map.groupBy(this.#options.running, ([, lease]) => lease)) {
      const live = held.filter(([attempt]) => attempt.abortReason === undefined);
      if (live.length === 0) continue;
      const cover = this.#host.link.coverOf(lease.session);
      const remainingMs = this.#core.check(lease, cover, nowMs);
      if (remainingMs <= 0) {
        for (const [attempt] of live) attempt.abort(leaseExpired());
        continue;
      }
      nextMs = Math.min(nextMs, remainingMs);
      if (this.#renewing.has(lease) || !this.#core.isRenewalDue(lease, cover, nowMs)) continue;
      const { partition } = live[0]![0];
      const batch = due.get(partition) ?? [];
      if (batch.push(...live) >= MAX_RENEWED) {
        this.#renew(partition, batch.splice(0), nowMs).catch(this.#host.fail);
      }
      due.set(partition, batch);
    }
    for (const [partition, batch] of due) {
      if (batch.length > 0) this.#renew(partition, batch, nowMs).catch(this.#host.fail);
    }
    if (nextMs < Infinity) this.scheduleCheck(nextMs);
    this.#options.checked();
  };

  /**
   * Renews claims in one partition, and aborts the attempts whose claims the leader has ended.
   *
   * @param batch It must have all live attempts of each of its leases, since they are renewed as
   * one.
   */
  async #renew(partition: number, batch: [Attempt, ClaimLease][], sentMs: number): Promise<void> {
    const { queue, running } = this.#options;
    const claims = batch.map(([{ name, token }]) => [name, token] as const);
    for (const [, lease] of batch) this.#renewing.add(lease);
    try {
      const response = await this.#host.link.send(partition, { type: "renew", queue, claims });
      const renewed = new Set<number>(JSON.parse(response!));
      for (const [attempt, lease] of batch) {
        if (renewed.has(attempt.token)) this.#core.renewed(lease, sentMs);
        else if (running.has(attempt)) attempt.abort(leaseExpired());
      }
    } catch { /* The next check tries again. */ }
    for (const [, lease] of batch) this.#renewing.delete(lease);
  }

  #now(): number {
    return this.#time.at({ monotonicMs: this.#host.clock.now(), wallMs: this.#host.wallMs() });
  }
}
