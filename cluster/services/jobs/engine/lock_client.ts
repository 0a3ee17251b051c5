import { type MemberId, memberOf, type State } from "../../../coordination/core/state.ts";
import { CALL_TIMEOUT_MS } from "../../../coordination/core/timing.ts";
import type { MemberContext } from "../../../coordination/member_context.ts";
import type { Declaration } from "../core/declarations.ts";
import type { AnyGrant, LockGrant } from "../core/grant.ts";
import { SWEEP_INTERVAL_MS } from "../core/locks.ts";
import { dataGenerationOf, latestLoadOf } from "./grants.ts";
import {
  backoffMs,
  fullError,
  leaderTimeoutError,
  type SendRequest,
  type UpdateResponse,
} from "../messages.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";

/** A call that waits for a lock. */
export interface Waiter {
  readonly name: string;
  /** `isInline`: the grant came in a response, so no offer is waiting for its release. */
  readonly granted: (grant: LockGrant, isInline?: boolean) => void;
  /** Its ticket is committed, but not granted yet. Called again if it needs a new ticket. */
  readonly queued?: ((session: number) => void) | undefined;
  readonly fail: (error: unknown) => void;
}

/** Options of {@link LockClient}. */
export interface LockClientOptions {
  readonly context: MemberContext;
  readonly send: SendRequest;
  readonly partition: number;
  /** Aborts when the member has closed. */
  readonly signal: AbortSignal;
}

/**
 * Sends this member's lock requests and declarations to the leader of one partition. One message is
 * in flight at a time, so that waiters keep their order.
 */
export class LockClient {
  readonly #options: LockClientOptions;
  readonly #declarations = new Set<Declaration>();
  readonly #waiters = new Map<number, Waiter>();
  /** Waiters whose tickets are not known to be committed, and since when. */
  #unacknowledged = new Map<number, number>();
  readonly #cancels = new Set<number>();
  readonly #released = new Set<number>();
  #isReportDue = false;
  #mustDeclare = false;
  #hadJobs = false;
  #isBlocked = false;
  #isSending = false;
  #sequence = 0;
  #seen: { readonly state: State; readonly member: MemberId } | undefined;
  #epoch: number | undefined;
  /** Tickets stay valid while this is unchanged. */
  #queueGeneration = "";

  constructor(options: LockClientOptions) {
    this.#options = options;
    this.update();
  }

  /** What this member waits for: a lock for each call, and all that it has declared. */
  get wanted(): readonly Pick<AnyGrant, "kind" | "name">[] {
    const locks = [...this.#waiters.values()].map(({ name }) => ({ kind: "lock" as const, name }));
    return [...locks, ...this.#declarations];
  }

  /** Declares a job or singleton. @returns Withdraws the declaration. */
  declare(declaration: Declaration): () => void {
    const changed = () => {
      this.#mustDeclare = true;
      this.#flush().catch(this.#options.context.fail);
    };
    this.#hadJobs ||= declaration.kind === "job";
    this.#declarations.add(declaration);
    changed();
    return () => void (this.#declarations.delete(declaration) && changed());
  }

  /** Requests a ticket for a waiter. */
  wait(id: number, waiter: Waiter): void {
    this.#waiters.set(id, waiter);
    this.#unacknowledged.set(id, this.#options.context.clock.now());
    this.#flush().catch(this.#options.context.fail);
  }

  /** Removes and returns a waiter, if it is still waiting. */
  take(id: number): Waiter | undefined {
    const waiter = this.#waiters.get(id);
    this.#waiters.delete(id);
    this.#unacknowledged.delete(id);
    return waiter;
  }

  /** Rejects a waiter, if it is still waiting, and cancels its ticket. */
  cancel(id: number, error: unknown): void {
    const waiter = this.take(id);
    if (waiter === undefined) return;
    waiter.fail(error);
    this.#cancels.add(id);
    this.#flush().catch(this.#options.context.fail);
  }

  /** Reports the release of an inline grant with the next update, which is sent soon unless the leader asks first. */
  releaseLazily(id: number): void {
    this.#released.add(id);
    if (!this.#isReportDue) this.#reportReleases().catch(this.#options.context.fail);
  }

  /** The leader has asked about a ticket that is released. */
  reported(id: number): void {
    this.#released.delete(id);
  }

  /** Repeats the request that is in flight, as the next leader does not know of its inline grants. */
  discardResponse(): void {
    this.#unacknowledged = new Map(this.#unacknowledged);
  }

  /** Rejects all waiters. */
  cancelAll(error: unknown, name?: string): void {
    for (const [id, waiter] of this.#waiters) {
      if (name === undefined || waiter.name === name) this.cancel(id, error);
    }
  }

  /** Resolves when no run would be lost with this session, or no leader that stays can tell. A run is stored before its member learns of it. */
  async released(): Promise<void> {
    const { context, send, partition, signal } = this.#options;
    for (let tries = 0; this.#hadJobs && context.local.holdsLease && !signal.aborted; tries++) {
      const { state, local: { session } } = context;
      const leader = state.partitions[partition]?.leader;
      if (leader === undefined || leader.session === session) return;
      if (memberOf(state, leader.member)?.leaving !== undefined) return;
      const message = { type: "reliesOn", partition, epoch: leader.epoch, session } as const;
      if (await send<boolean>(leader.session, message) === false) return;
      await pauseAtMost(context.clock, backoffMs(tries), signal);
    }
  }

  /** Call when the cluster state has changed. */
  update(): void {
    const { context, partition } = this.#options;
    const { state, local: { member } } = context;
    if (this.#hadJobs && this.#isBlocked !== (context.application?.isBlocked ?? false)) {
      this.#isBlocked = !this.#isBlocked;
      this.#mustDeclare = true;
      this.#flush().catch(this.#options.context.fail);
    }
    if (state === this.#seen?.state && member === this.#seen.member) return;
    this.#seen = { state, member };
    const epoch = state.partitions[partition]?.leader?.epoch;
    const load = latestLoadOf(context, partition);
    const queueGeneration = `${this.#session} ${dataGenerationOf(context, partition)} ${load}`;
    if (epoch === this.#epoch && queueGeneration === this.#queueGeneration) return;
    if (queueGeneration !== this.#queueGeneration) {
      this.#unacknowledged = new Map(
        [...this.#waiters.keys()].map((id) => [id, context.clock.now()]),
      );
    }
    this.#epoch = epoch;
    this.#queueGeneration = queueGeneration;
    // Also when there are only waiters: a leader starts its job service on the first request.
    this.#mustDeclare ||= this.#declarations.size + this.#waiters.size > 0;
    // An empty list tells the leader that a member which disposed of its jobs is still running.
    this.#mustDeclare ||= this.#hadJobs && this.#declarations.size === 0;
    this.#flush().catch(this.#options.context.fail);
  }

  /**
   * From the committed state: `local` may learn of a new session later, without a call of
   * `update()`.
   */
  get #session(): number | undefined {
    const { state, local } = this.#options.context;
    return memberOf(state, local.member)?.session?.number;
  }

  get #hasChanges(): boolean {
    return this.#mustDeclare || this.#unacknowledged.size + this.#cancels.size > 0;
  }

  /** The leader's requests may not reach this member, as when its dial hangs after a network partition. */
  async #reportReleases(): Promise<void> {
    const { context, signal } = this.#options;
    this.#isReportDue = true;
    // Before a leader's poll times out, and before the sweep, which would store the grant.
    const afterMs = Math.min(context.local.timing.responseMs, SWEEP_INTERVAL_MS) / 2;
    await pauseAtMost(context.clock, afterMs, signal);
    this.#isReportDue = false;
    for (const id of this.#released) this.#cancels.add(id);
    this.#released.clear();
    await this.#flush();
  }

  async #flush(): Promise<void> {
    if (this.#isSending) return;
    this.#isSending = true;
    const { context, partition, signal } = this.#options;
    await undefined; // batches the calls of this turn
    for (let failures = 0; this.#hasChanges && !signal.aborted;) {
      // A lock from this member itself needs no I/O, so a loop of calls would block the event loop.
      if (context.state.partitions[partition]?.leader?.session === context.local.session) {
        await new Promise<void>((resolve) => context.defer(resolve));
      }
      if (await this.#sendUpdate()) failures = 0;
      else {
        this.#expireWaiters();
        await pauseAtMost(context.clock, backoffMs(failures++), signal);
      }
    }
    this.#isSending = false;
  }

  async #sendUpdate(): Promise<boolean> {
    const { context, send, partition } = this.#options;
    this.update();
    const { session } = context.local;
    const leader = context.state.partitions[partition]?.leader;
    const cancels = [...this.#cancels, ...this.#released];
    this.#released.clear();
    this.#cancels.clear(); // best effort: a leftover ticket is released when it is offered
    if (leader === undefined || session !== this.#session) return false;
    const unacknowledged = this.#unacknowledged;
    const waits = [...unacknowledged.keys()].map((id) =>
      [id, this.#waiters.get(id)!.name] as const
    );
    const declares = this.#mustDeclare;
    this.#mustDeclare = false;
    const response = await send<UpdateResponse>(leader.session, {
      type: "wishes",
      partition,
      epoch: leader.epoch,
      session,
      number: ++this.#sequence,
      declarations: declares
        ? [...this.#declarations].map((one) =>
          this.#isBlocked && one.kind === "job" ? { ...one, isBlocked: true } : one
        )
        : undefined,
      waits,
      cancels,
      inline: true,
    });
    if (response === null) {
      this.#mustDeclare ||= declares;
      return false;
    }
    this.update();
    if (unacknowledged !== this.#unacknowledged) return true; // the tickets are void, and requested again
    // Without a lease the request is repeated, as an inline grant may not outlast its leader.
    const mayHold = context.local.session === session && context.local.holdsLease;
    if (response !== "full" && waits.length > 0 && !mayHold) return false;
    for (const [index, [id, name]] of waits.entries()) {
      const token = response === "full" ? null : response[index];
      if (response === "full") this.cancel(id, fullError("take a lock", name));
      else if (typeof token === "number") {
        this.take(id)?.granted({ kind: "lock", name, session, id, token }, true);
      } else if (unacknowledged.delete(id)) this.#waiters.get(id)!.queued?.(session);
    }
    return true;
  }

  #expireWaiters(): void {
    const { context: { clock, state }, partition } = this.#options;
    const nowMs = clock.now();
    for (const [id, sinceMs] of this.#unacknowledged) {
      if (nowMs - sinceMs < CALL_TIMEOUT_MS) break;
      const { name } = this.#waiters.get(id)!;
      this.cancel(id, leaderTimeoutError("take a lock", name, { state, partition }));
    }
  }
}
