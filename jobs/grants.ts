import type { MemberContext } from "../coordination/member_context.ts";
import { ClusterError } from "../coordination/errors.ts";
import type { Held } from "../coordination/leaderships.ts";
import { detached } from "../kit/context.ts";
import { guardedAbortController } from "../kit/guard.ts";
import type { ArbiterOptions } from "./scheduler.ts";
import type { AnyTurn, Ending, Reply } from "./core/grant.ts";

/** Names the data of a partition: another text when what was stored may be gone. */
export function epochOf({ state }: MemberContext, partition: number): string {
  return `${state.cluster} ${state.partitions[partition]?.lost}`;
}

/** A turn that this member took. */
export class Hold {
  readonly held: Held;
  readonly turn: AnyTurn;
  readonly partition: number;
  readonly epoch: string;
  readonly #context: MemberContext;
  readonly #begunMs: number;
  readonly #abort: AbortController;
  readonly #asking = new Set<() => void>();
  #end: { readonly outcome: Ending; readonly atMs: number } | undefined;
  /** Whether a leader has been told of its end. */
  isTold: boolean = false;

  constructor(context: MemberContext, partition: number, turn: AnyTurn) {
    const { kind, name, token } = turn;
    this.#context = context;
    this.#begunMs = context.clock.now();
    this.turn = turn;
    this.partition = partition;
    this.epoch = epochOf(context, partition);
    this.#abort = guardedAbortController((error) =>
      context.logger.error(`an abort listener of a ${kind} failed`, { name, error })
    );
    this.held = Object.freeze({ token, signal: this.#abort.signal });
  }

  get hasEnded(): boolean {
    return this.#end !== undefined;
  }

  /** Asks the work to stop. */
  abort(reason: Error): void {
    detached(() => this.#abort.abort(reason));
  }

  /** The work has settled. */
  end(outcome: Ending, reason: Error): void {
    this.#end = { outcome, atMs: this.#context.clock.now() };
    this.abort(reason);
    this.answerNow();
  }

  /** How it ends, or after a lease that it has not. */
  reply(): Promise<Reply> {
    if (this.hasEnded) return Promise.resolve(this.#replyNow());
    const { clock, local } = this.#context;
    return new Promise((resolve) => {
      const answer = () => {
        cancel();
        this.#asking.delete(answer);
        resolve(this.#replyNow());
      };
      const cancel = clock.setTimer(local.leaseMs, answer);
      this.#asking.add(answer);
    });
  }

  /** Lets nobody wait for a reply. */
  answerNow(): void {
    for (const answer of this.#asking) answer();
  }

  #replyNow(): Reply {
    const nowMs = this.#context.clock.now();
    const { outcome = "busy", atMs = nowMs } = this.#end ?? {};
    this.isTold = this.hasEnded;
    return { outcome, agoMs: Math.floor(nowMs - atMs), tookMs: Math.floor(atMs - this.#begunMs) };
  }
}

/** A machine that slept shows it only by its wall clock, which no timer follows. */
const LOOK_MS = 100;
const LOCK_LOST =
  "a lock was lost during its work, so another caller may hold it: stop when 'signal' aborts, and fence writes with 'token'";

/** The turns under way on this member. Aborts each before its session can be over. */
export class Holds {
  readonly #context: MemberContext;
  readonly #warn: ArbiterOptions["warn"];
  readonly #holds = new Set<Hold>();
  /** One for all: the stack of an error costs more than a lock. */
  readonly #ended = new ClusterError("gone", "The work has ended");
  #cancel: (() => void) | undefined;

  constructor(context: MemberContext, warn: ArbiterOptions["warn"]) {
    this.#warn = warn;
    this.#context = context;
  }

  get size(): number {
    return this.#holds.size;
  }

  /** Whether a session is this member's, and lives for certain. */
  lives(session: number): boolean {
    const { local } = this.#context;
    return local.session === session && local.holdsLease;
  }

  take(partition: number, turn: AnyTurn): Hold {
    const hold = new Hold(this.#context, partition, turn);
    this.#holds.add(hold);
    this.#watch();
    return hold;
  }

  release(hold: Hold, outcome: Ending): void {
    this.#check(hold); // work that blocked the thread ends before any timer fires
    this.#holds.delete(hold);
    hold.end(outcome, this.#ended);
  }

  /** Aborts what another member may be given soon. */
  update(): void {
    for (const hold of this.#holds) this.#check(hold);
  }

  close(reason: Error): void {
    this.#cancel?.();
    for (const hold of this.#holds) {
      if (!hold.held.signal.aborted) this.#lose(hold, reason);
      hold.answerNow();
    }
  }

  #check(hold: Hold): void {
    if (hold.held.signal.aborted) return;
    if (!this.lives(hold.turn.session)) {
      this.#lose(hold, new ClusterError("gone", "This member has lost touch with the cluster"));
    } else if (hold.epoch !== epochOf(this.#context, hold.partition)) {
      this.#lose(hold, new ClusterError("gone", "All members that knew of this work are gone"));
    }
  }

  #lose(hold: Hold, reason: Error): void {
    const { kind, name, token } = hold.turn;
    if (kind === "lock") this.#warn(LOCK_LOST, { name, token, reason: reason.message });
    hold.abort(reason);
  }

  #watch(): void {
    if (this.#cancel !== undefined) return;
    const { clock, local } = this.#context;
    const leftMs = Math.max(0, local.leaseExpiresMs - clock.now());
    this.#cancel = clock.setTimer(Math.min(LOOK_MS, leftMs), () => {
      this.#cancel = undefined;
      this.update();
      if ([...this.#holds].some(({ held }) => !held.signal.aborted)) this.#watch();
    });
  }
}
