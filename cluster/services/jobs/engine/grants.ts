import type { MemberContext } from "../../../coordination/member_context.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import type { Held } from "../../../coordination/leaderships.ts";
import { LazyAbort } from "../../../../kit/lazy_abort.ts";
import type { SchedulerOptions } from "./scheduler.ts";
import type { AnyGrant, GrantOutcome, Reply } from "../core/grant.ts";
import { lockLostMessage } from "../messages.ts";
import type { Timeouts } from "../../../../kit/scheduling/timeouts.ts";
import { LazyHeld } from "../../../coordination/lazy_held.ts";

/** Names the kinds of grants in messages. */
export const KIND_LABELS: Readonly<Record<AnyGrant["kind"], string>> = /* @__PURE__ */ Object
  .freeze({
    lock: "lock",
    duty: "singleton",
    job: "job",
  });

/** Identifies a partition's data. Changes whenever stored data may have been lost. */
export function dataGenerationOf({ state }: MemberContext, partition: number): string {
  return `${state.cluster} ${state.partitions[partition]?.lossVersion}`;
}

/** Identifies a partition's latest load from a database, which may have lost tickets and grants unnoticed. */
export function latestLoadOf({ state }: MemberContext, partition: number): number | undefined {
  const { storeGeneration, persistedGeneration = storeGeneration } = state.partitions[partition] ??
    {};
  return storeGeneration === persistedGeneration ? undefined : storeGeneration;
}

/** A grant that this member has accepted. */
export class HeldGrant {
  readonly held: Held;
  readonly grant: AnyGrant;
  readonly partition: number;
  readonly dataGeneration: string;
  readonly latestLoad: number | undefined;
  readonly #context: MemberContext;
  readonly #startedMs: number;
  readonly #timeouts: Timeouts;
  readonly #abort: LazyAbort;
  readonly #pendingReplies = new Set<() => void>();
  #end: { readonly outcome: GrantOutcome; readonly atMs: number } | undefined;
  /** Whether its end has been reported to a leader. */
  isReported: boolean = false;
  /** What its work threw. */
  error: string | undefined;

  constructor(context: MemberContext, timeouts: Timeouts, partition: number, grant: AnyGrant) {
    this.#timeouts = timeouts;
    this.#context = context;
    this.#startedMs = context.clock.now();
    this.grant = grant;
    this.partition = partition;
    this.dataGeneration = dataGenerationOf(context, partition);
    this.latestLoad = latestLoadOf(context, partition);
    this.#abort = new LazyAbort((error) => {
      const { kind, name } = grant;
      context.logger.error(`an abort listener of a ${KIND_LABELS[kind]} failed`, { name, error });
    });
    this.held = new LazyHeld(grant.token, this.#abort);
  }

  get isAborted(): boolean {
    return this.#abort.reason !== undefined;
  }

  get hasEnded(): boolean {
    return this.#end !== undefined;
  }

  get ageMs(): number {
    return this.#context.clock.now() - this.#startedMs;
  }

  /** Asks the work to stop. */
  abort(reason: Error): void {
    this.#abort.abort(reason);
  }

  /** The work has settled. */
  end(outcome: GrantOutcome, reason: Error): void {
    this.#end = { outcome, atMs: this.#context.clock.now() };
    this.abort(reason);
    this.flushReplies();
  }

  /** Resolves with the outcome, or with `busy` after one lease. */
  reply(): Promise<Reply> {
    if (this.hasEnded) return Promise.resolve(this.#currentReply());
    const { local } = this.#context;
    return new Promise((resolve) => {
      const reply = () => {
        cancel();
        this.#pendingReplies.delete(reply);
        resolve(this.#currentReply());
      };
      const cancel = this.#timeouts.add(local.leaseMs, reply);
      this.#pendingReplies.add(reply);
    });
  }

  /** Sends all pending replies now. */
  flushReplies(): void {
    for (const reply of this.#pendingReplies) reply();
  }

  #currentReply(): Reply {
    const nowMs = this.#context.clock.now();
    const { outcome = "busy", atMs = nowMs } = this.#end ?? {};
    this.isReported = this.hasEnded;
    return {
      outcome,
      agoMs: Math.floor(nowMs - atMs),
      tookMs: Math.floor(atMs - this.#startedMs),
      ...(this.error !== undefined &&
        { error: this.error }),
    };
  }
}

/** Polled, because a suspend shows only in the wall clock, which timers do not follow. */
const CHECK_INTERVAL_MS = 100;

/** The grants that this member holds. Aborts each before its session can expire. */
export class Grants {
  readonly #context: MemberContext;
  readonly #timeouts: Timeouts;
  readonly #warn: SchedulerOptions["warn"];
  readonly #grants = new Set<HeldGrant>();
  /** Shared, as capturing a stack trace costs more than a lock. */
  readonly #ended = new ClusterError("gone", "The work has ended");
  #cancel: (() => void) | undefined;

  constructor(context: MemberContext, timeouts: Timeouts, warn: SchedulerOptions["warn"]) {
    this.#timeouts = timeouts;
    this.#warn = warn;
    this.#context = context;
  }

  get size(): number {
    return this.#grants.size;
  }

  /** Those whose work has not ended, and whose session has not either. */
  get held(): readonly HeldGrant[] {
    return [...this.#grants].filter(({ grant }) => this.holdsLease(grant.session));
  }

  /** Whether a session is this member's, and its lease is valid. */
  holdsLease(session: number): boolean {
    const { local } = this.#context;
    return local.session === session && local.holdsLease;
  }

  take(partition: number, grant: AnyGrant): HeldGrant {
    const hold = new HeldGrant(this.#context, this.#timeouts, partition, grant);
    this.#grants.add(hold);
    this.#watch();
    return hold;
  }

  release(hold: HeldGrant, outcome: GrantOutcome): void {
    this.#check(hold); // work that blocked the thread ends before any timer fires
    this.#grants.delete(hold);
    hold.end(outcome, this.#ended);
  }

  /** Aborts the grants that may soon go to another member. */
  update(): void {
    for (const hold of this.#grants) this.#check(hold);
  }

  close(reason: Error): void {
    this.#cancel?.();
    for (const hold of this.#grants) {
      if (!hold.isAborted) this.#lose(hold, reason);
      hold.flushReplies();
    }
  }

  #check(hold: HeldGrant): void {
    if (hold.isAborted) return;
    if (!this.holdsLease(hold.grant.session)) {
      this.#lose(hold, new ClusterError("gone", "This member's lease has expired"));
    } else if (hold.dataGeneration !== dataGenerationOf(this.#context, hold.partition)) {
      this.#lose(hold, new ClusterError("gone", "All replicas that recorded this work were lost"));
    } else if (
      hold.grant.kind === "duty" && hold.latestLoad !== latestLoadOf(this.#context, hold.partition)
    ) {
      // Other work ends by itself, but an unrecorded singleton would run beside its successor forever.
      this.#lose(
        hold,
        new ClusterError("gone", "The singleton's partition is loaded from the database"),
      );
    }
  }

  #lose(hold: HeldGrant, reason: Error): void {
    const { kind, name, token } = hold.grant;
    if (kind === "lock") {
      this.#warn(lockLostMessage(reason), { name, token, reason: reason.message });
    }
    hold.abort(reason);
  }

  #watch(): void {
    if (this.#cancel !== undefined) return;
    const { clock, local } = this.#context;
    const leftMs = Math.max(0, local.leaseExpiresMs - clock.now());
    this.#cancel = clock.setTimer(Math.min(CHECK_INTERVAL_MS, leftMs), () => {
      this.#cancel = undefined;
      this.update();
      if ([...this.#grants].some(({ isAborted }) => !isAborted)) this.#watch();
    });
  }
}
