import type { DataContext } from "../store/partition_data.ts";
import { DeadlineTimer } from "../kit/deadline.ts";
import type { LogFields } from "../kit/logger.ts";
import { Claims } from "./core/claims.ts";
import type { Assignments } from "./core/declarations.ts";
import { Duties } from "./core/singletons.ts";
import { Locks } from "./core/locks.ts";
import { Runs, type RunsOptions } from "./core/runs.ts";
import type { AnyTurn, Effect, Reply, Saved } from "./core/grant.ts";
import { scheduleOf } from "./cron.ts";
import type { Ledger } from "./state_store.ts";
import type { Line } from "./session_rpc.ts";
import { backoffMs, type LeaderRequest, pause } from "./messages.ts";

/** Options of {@link Arbiter}. */
export interface ArbiterOptions extends Pick<RunsOptions, "isStaying"> {
  readonly context: DataContext;
  readonly line: Line;
  readonly ledger: Ledger;
  readonly saved: Saved;
  readonly partition: number;
  readonly reign: number;
  /** Ends it. */
  readonly signal: AbortSignal;
  readonly warn: (message: string, fields: LogFields & { readonly name: string }) => void;
}

/** The wall clock may be set, so it is looked at this often while a job waits. */
const LOOK_MS = 1_000;
/** Who declines is about to take its declaration back, or to learn that its session is over. */
const DECLINED_PAUSE_MS = 20;

/** Drives the cores of one partition, for one leadership. */
export class Arbiter {
  readonly #options: ArbiterOptions;
  readonly #locks: Locks;
  readonly #duties: Duties;
  readonly #runs: Runs;
  readonly #claims: Claims;
  readonly #timer: DeadlineTimer;

  constructor(options: ArbiterOptions) {
    const { context: { clock, local }, saved, reign, signal, isStaying } = this.#options = options;
    this.#locks = new Locks(saved, reign);
    this.#duties = new Duties(saved, reign, local.session);
    this.#runs = new Runs(saved, { reign, graceMs: 2 * local.leaseMs, scheduleOf, isStaying });
    this.#claims = new Claims(saved, clock.now());
    this.#timer = new DeadlineTimer({ clock, expired: () => this.#time(), fired: () => {} });
    signal.addEventListener("abort", () => this.#timer.cancel());
    for (const core of [this.#locks, this.#duties, this.#runs]) {
      this.#perform(core.step({ type: "begin" }, this.#wallMs));
    }
  }

  /** Takes who is to run what. */
  assign({ duties, jobs }: Assignments): void {
    this.#perform(this.#duties.step({ type: "assigned", sessions: duties }));
    this.#perform(this.#runs.step({ type: "assigned", jobs }, this.#wallMs));
    this.#arm();
  }

  /** Answers once all that the answer rests on is stored. `null`: ask again. */
  async answer(request: LeaderRequest): Promise<unknown> {
    const { ledger, signal } = this.#options;
    if (signal.aborted) return null;
    const answer = this.#decide(request);
    return await ledger.confirmed() ? answer : null;
  }

  #decide(request: LeaderRequest): unknown {
    const { ledger, context } = this.#options;
    switch (request.type) {
      case "stats":
        return this.#runs.stats(request.name);
      case "reliesOn":
        return this.#runs.reliesOn(request.session);
      case "claim":
        if (ledger.isFull) return "full";
        this.#perform(this.#claims.step(request, context.clock.now()));
        this.#arm();
        return this.#claims.holder(request.name) === request.by;
      case "wishes": {
        const { session, waits, cancels } = request;
        for (const id of cancels) this.#perform(this.#locks.step({ type: "cancel", session, id }));
        if (ledger.isFull) return "full";
        for (const [id, name] of waits) {
          this.#perform(this.#locks.step({ type: "wait", session, id, name }));
        }
        return true;
      }
    }
  }

  get #wallMs(): number {
    return Math.floor(this.#options.context.wallMs());
  }

  #time(): void {
    this.#perform(this.#runs.step({ type: "time" }, this.#wallMs));
    this.#perform(this.#claims.step({ type: "time" }, this.#options.context.clock.now()));
    this.#arm();
  }

  #arm(): void {
    const { context, signal } = this.#options;
    if (signal.aborted) return;
    const leftMs = this.#runs.deadline - this.#wallMs;
    const lookMs = leftMs === Infinity ? leftMs : context.clock.now() + Math.min(LOOK_MS, leftMs);
    this.#timer.arm(Math.min(lookMs, this.#claims.deadline));
  }

  #perform(effects: readonly Effect[]): void {
    const { ledger, warn, signal } = this.#options;
    if (signal.aborted) return;
    for (const effect of effects) {
      if (effect.type === "save") ledger.save(effect.key, effect.value);
      else if (effect.type === "forget") ledger.forget(effect.key);
      else if (effect.type === "warn") warn(effect.message, { name: effect.name });
      else void this.#offer(effect.turn, effect.after);
    }
  }

  async #offer(turn: AnyTurn, after: string): Promise<void> {
    const { context, line, ledger, partition, signal } = this.#options;
    if (!await ledger.confirmed(after)) return;
    for (let failures = 0; !signal.aborted; failures++) {
      const reply = await line.ask<Reply>(turn.session, { type: "offer", partition, turn });
      if (reply?.outcome === "declined") await pause(context, DECLINED_PAUSE_MS, signal);
      if (reply !== null) return this.#replied(turn, reply);
      if (line.isOver(turn.session)) return this.#replied(turn, { outcome: "lost" });
      await pause(context, backoffMs(failures), signal);
    }
  }

  #replied(turn: AnyTurn, reply: Reply): void {
    const input = { ...reply, type: "replied" } as const;
    if (turn.kind === "lock") return this.#perform(this.#locks.step({ ...input, turn }));
    if (turn.kind === "duty") return this.#perform(this.#duties.step({ ...input, turn }));
    this.#perform(this.#runs.step({ ...input, turn }, this.#wallMs));
    this.#arm();
  }
}
