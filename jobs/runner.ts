import type { MemberContext } from "../coordination/member_context.ts";
import { ClusterError } from "../coordination/errors.ts";
import type { Held } from "../coordination/leaderships.ts";
import { detached } from "../kit/context.ts";
import type { Declaration } from "./core/declarations.ts";
import type { DutyTurn, Ending, Reply, RunTurn } from "./core/grant.ts";
import type { Hold, Holds } from "./grants.ts";
import { pause } from "./messages.ts";

/** The code of a job or a duty. */
export interface Work {
  readonly run: (held: Held, turn: DutyTurn | RunTurn) => unknown;
  /** After this long the turn fails, whether or not `run` has settled. Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

/** The last turn of a name that was offered here: none is begun twice. */
interface Taken {
  readonly turn: DutyTurn | RunTurn;
  readonly hold: Hold;
  readonly ended: Promise<void>;
  /** Ends the pause after a duty has failed. */
  readonly stop: AbortController;
}

/** After a duty has thrown, its next term begins so much later. */
const RESTART_MS = 1_000;

/** Named like the reason of `AbortSignal.timeout()`. */
class RunTimeout extends Error {
  override readonly name = "TimeoutError";

  constructor(job: string, timeoutMs: number) {
    super(`Job "${job}" timed out after ${timeoutMs} ms: find what hangs, or raise 'timeoutMs'`);
  }
}

/** Names a job or a duty among all of both kinds. */
export function keyOf({ kind, name }: Pick<Declaration, "kind" | "name">): string {
  return `${kind} ${name}`;
}

/** Runs the jobs and duties that leaders offer to this member. */
export class Runner {
  readonly #context: MemberContext;
  readonly #holds: Holds;
  readonly #works = new Map<string, Work>();
  readonly #taken = new Map<string, Taken>();
  readonly #cancelTimeouts = new Set<() => void>();

  constructor(context: MemberContext, holds: Holds) {
    this.#context = context;
    this.#holds = holds;
  }

  /** Whether a run would count as lost if this member ended now. */
  get hasUntold(): boolean {
    return [...this.#taken.values()].some(({ turn, hold }) =>
      turn.kind === "job" && !hold.isTold && this.#holds.lives(turn.session)
    );
  }

  /** Takes offers for a declaration. @returns What ends that: a duty is aborted, a run goes on. */
  add(declaration: Declaration, work: Work): () => void {
    const key = keyOf(declaration);
    this.#works.set(key, work);
    return () => {
      this.#works.delete(key);
      const taken = this.#taken.get(key);
      if (taken?.turn.kind === "duty") stop(taken);
    };
  }

  /** Answers an offer to the own session. `null`: not yet. */
  offered(partition: number, turn: DutyTurn | RunTurn): Promise<Reply> | Reply | null {
    const key = keyOf(turn);
    let taken = this.#taken.get(key);
    const newer = taken?.turn.session === turn.session
      ? turn.reign - taken.turn.reign || turn.token - taken.turn.token
      : 1;
    if (newer < 0) return { outcome: "lost" };
    if (taken === undefined || newer !== 0) {
      if (taken?.hold.hasEnded === false || !this.#holds.lives(turn.session)) return null;
      const hold = this.#holds.take(partition, turn);
      const stop = new AbortController();
      const ended = this.#run(turn, hold, stop.signal)
        .then((outcome) => this.#holds.release(hold, outcome));
      this.#taken.set(key, taken = { turn, hold, ended, stop });
    }
    if (turn.kind === "duty" && turn.stop === true) stop(taken);
    return taken.hold.reply();
  }

  /** Aborts the duties of a partition, and resolves when they have ended. */
  endDuties(partition: number): Promise<unknown> {
    const duties = [...this.#taken.values()]
      .filter(({ turn, hold }) => turn.kind === "duty" && hold.partition === partition);
    duties.forEach(stop);
    return Promise.all(duties.map(({ ended }) => ended));
  }

  /** Cancels the timers, which would keep the process alive. */
  close(): void {
    for (const cancel of this.#cancelTimeouts) cancel();
  }

  #call({ run, timeoutMs }: Work, held: Held, turn: DutyTurn | RunTurn): unknown {
    const call = () => detached(async () => await run(held, turn));
    if (timeoutMs === undefined) return call();
    const { promise, resolve, reject } = Promise.withResolvers();
    const cancel = this.#context.clock.setTimer(
      timeoutMs,
      () => reject(new RunTimeout(turn.name, timeoutMs)),
    );
    this.#cancelTimeouts.add(cancel);
    call().then(resolve, reject);
    return promise.finally(() => {
      cancel();
      this.#cancelTimeouts.delete(cancel);
    });
  }

  async #run(turn: DutyTurn | RunTurn, hold: Hold, stopped: AbortSignal): Promise<Ending> {
    await undefined; // the turn is noted before its code can dispose of it
    const { kind, name } = turn;
    const { signal } = hold.held;
    const work = this.#works.get(keyOf(turn));
    if (work === undefined || signal.aborted || !this.#holds.lives(turn.session)) return "declined";
    try {
      await this.#call(work, hold.held, turn);
      if (kind === "duty" && !signal.aborted) {
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
      }
      return signal.aborted ? "lost" : "done";
    } catch (error) {
      const wasAsked = signal.aborted &&
        (error === signal.reason || (error as Error | undefined)?.name === "AbortError");
      if (!wasAsked) this.#context.logger.error(`a ${kind} failed`, { name, error });
      if (signal.aborted) return "lost";
      if (error instanceof RunTimeout) hold.abort(error);
      else hold.abort(new ClusterError("gone", `The ${kind} has failed`, { cause: error }));
      if (kind === "duty") await pause(this.#context, RESTART_MS, stopped);
      return "failed";
    }
  }
}

function stop(taken: Taken): void {
  taken.hold.abort(new ClusterError("gone", "This member is asked to give the duty up"));
  taken.stop.abort();
}
