import { memberOf } from "../coordination/core/state.ts";
import type { MemberContext } from "../coordination/member_context.ts";
import type { Declaration } from "./core/declarations.ts";
import type { LockTurn } from "./core/grant.ts";
import { epochOf } from "./grants.ts";
import { type Ask, backoffMs, full, PATIENCE_MS, pause, unanswered } from "./messages.ts";

/** A call that waits for a lock. */
export interface Waiter {
  readonly name: string;
  readonly grant: (turn: LockTurn) => void;
  readonly fail: (error: unknown) => void;
}

/** Options of {@link Courier}. */
export interface CourierOptions {
  readonly context: MemberContext;
  readonly ask: Ask;
  readonly partition: number;
  /** Aborts when the member has closed. */
  readonly signal: AbortSignal;
}

/** Keeps the leader of one partition told what this member wants. One message at a time, so that waiters keep their order. */
export class Courier {
  readonly #options: CourierOptions;
  readonly #declarations = new Set<Declaration>();
  readonly #waiters = new Map<number, Waiter>();
  /** Waiters whose place is not known to be stored, and since when. */
  #unplaced = new Map<number, number>();
  readonly #cancels = new Set<number>();
  #mustDeclare = false;
  #hadJobs = false;
  #isSending = false;
  #number = 0;
  #reign: number | undefined;
  /** Places in queues last as long as this is the same. */
  #standing = "";

  constructor(options: CourierOptions) {
    this.#options = options;
    this.update();
  }

  /** Declares a job or a duty. @returns What takes that back. */
  declare(declaration: Declaration): () => void {
    const changed = () => {
      this.#mustDeclare = true;
      void this.#send();
    };
    this.#hadJobs ||= declaration.kind === "job";
    this.#declarations.add(declaration);
    changed();
    return () => void (this.#declarations.delete(declaration) && changed());
  }

  /** Gets a waiter a place in the queue of its lock. */
  wait(id: number, waiter: Waiter): void {
    this.#waiters.set(id, waiter);
    this.#unplaced.set(id, this.#options.context.clock.now());
    void this.#send();
  }

  /** Takes a waiter out, if it still waits. */
  take(id: number): Waiter | undefined {
    const waiter = this.#waiters.get(id);
    this.#waiters.delete(id);
    this.#unplaced.delete(id);
    return waiter;
  }

  /** Lets a waiter fail, if it still waits, and frees its place. */
  cancel(id: number, error: unknown): void {
    const waiter = this.take(id);
    if (waiter === undefined) return;
    waiter.fail(error);
    this.#cancels.add(id);
    void this.#send();
  }

  /** Lets all waiters fail. */
  cancelAll(error: unknown): void {
    for (const id of this.#waiters.keys()) this.cancel(id, error);
  }

  /** Resolves when no run would be lost with this session, or no leader that stays can tell. A run is stored before its member hears of it. */
  async released(): Promise<void> {
    const { context, ask, partition, signal } = this.#options;
    for (let tries = 0; this.#hadJobs && context.local.holdsLease && !signal.aborted; tries++) {
      const { state, local: { session } } = context;
      const leader = state.partitions[partition]?.leader;
      if (leader === undefined || leader.session === session) return;
      if (memberOf(state, leader.member)?.leaving !== undefined) return;
      const question = { type: "reliesOn", partition, reign: leader.token, session } as const;
      if (await ask<boolean>(leader.session, question) === false) return;
      await pause(context, backoffMs(tries), signal);
    }
  }

  /** The state of the cluster is another one. */
  update(): void {
    const { context, partition } = this.#options;
    const reign = context.state.partitions[partition]?.leader?.token;
    const standing = `${this.#session} ${epochOf(context, partition)}`;
    if (reign === this.#reign && standing === this.#standing) return;
    if (standing !== this.#standing) {
      this.#unplaced = new Map([...this.#waiters.keys()].map((id) => [id, context.clock.now()]));
    }
    this.#reign = reign;
    this.#standing = standing;
    // Also for waiters alone: a leader that never used a lock looks at none until it is asked.
    this.#mustDeclare ||= this.#declarations.size + this.#waiters.size > 0;
    // An empty list tells the leader that a member which disposed of its jobs is still running.
    this.#mustDeclare ||= this.#hadJobs && this.#declarations.size === 0;
    void this.#send();
  }

  /** As the state has it. The local may hear of a new one later, and nobody calls `update()` for that. */
  get #session(): number | undefined {
    const { state, local } = this.#options.context;
    return memberOf(state, local.member)?.session?.number;
  }

  get #hasNews(): boolean {
    return this.#mustDeclare || this.#unplaced.size + this.#cancels.size > 0;
  }

  async #send(): Promise<void> {
    if (this.#isSending) return;
    this.#isSending = true;
    const { context, signal } = this.#options;
    await undefined; // what is asked for in one go travels together
    for (let failures = 0; this.#hasNews && !signal.aborted;) {
      if (await this.#tell()) failures = 0;
      else {
        this.#giveUp();
        await pause(context, backoffMs(failures++), signal);
      }
    }
    this.#isSending = false;
  }

  async #tell(): Promise<boolean> {
    const { context, ask, partition } = this.#options;
    this.update();
    const { session } = context.local;
    const leader = context.state.partitions[partition]?.leader;
    const cancels = [...this.#cancels];
    this.#cancels.clear(); // one try is enough: a place that is left over is given up at its turn
    if (leader === undefined || session !== this.#session) return false;
    const unplaced = this.#unplaced;
    const waits = [...unplaced.keys()].map((id) => [id, this.#waiters.get(id)!.name] as const);
    const declares = this.#mustDeclare;
    this.#mustDeclare = false;
    const answer = await ask<true | "full">(leader.session, {
      type: "wishes",
      partition,
      reign: leader.token,
      session,
      number: ++this.#number,
      ...(declares && { declarations: [...this.#declarations] }),
      waits,
      cancels,
    });
    if (answer === null) {
      this.#mustDeclare ||= declares;
      return false;
    }
    for (const [id, name] of waits) {
      if (answer === "full") this.cancel(id, full("take a lock", name));
      else unplaced.delete(id);
    }
    return true;
  }

  #giveUp(): void {
    const nowMs = this.#options.context.clock.now();
    for (const [id, sinceMs] of this.#unplaced) {
      if (nowMs - sinceMs < PATIENCE_MS) break;
      this.cancel(id, unanswered("take a lock", this.#waiters.get(id)!.name));
    }
  }
}
