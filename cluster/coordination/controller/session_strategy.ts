import type { Command, Outcome } from "../core/commands.ts";
import type { Instant } from "../core/sessions/lease.ts";
import { type Timing, timingOf } from "../core/timing.ts";
import type { MemberSession } from "./session.ts";

/** The part of a `Strategy` that is the same with every kind of controller. */
export abstract class SessionStrategy {
  readonly leaseMs: number;
  readonly timing: Timing;
  protected abstract readonly sessions: MemberSession;

  constructor(leaseMs: number) {
    this.leaseMs = leaseMs;
    this.timing = timingOf(leaseMs);
  }

  get failoverMs(): number {
    return this.sessions.renewal.failoverMs;
  }

  get session(): number {
    return this.sessions.renewal.lease.session;
  }

  get holdsLease(): boolean {
    return this.sessions.renewal.holdsLease;
  }

  holdsReadLease(version: number, now: Instant): boolean {
    return this.sessions.renewal.lease.permitsReads(version, now);
  }

  readLeaseExpiresMs(version: number): number {
    return this.sessions.renewal.lease.readsUntilMs(version);
  }

  get leaseExpiresMs(): number {
    return this.sessions.renewal.lease.untilMs;
  }

  forfeit(): void {
    this.sessions.renewal.forfeit();
  }

  propose(command: Command, signal?: AbortSignal): Promise<Outcome> {
    return this.sessions.send(command, signal);
  }
}
