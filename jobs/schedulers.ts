import { setMaxListeners } from "node:events";
import type { Held } from "../coordination/leaderships.ts";
import { abortable } from "../kit/abortable.ts";
import { Arbiter, type ArbiterOptions } from "./scheduler.ts";
import { assign, type Declaration } from "./core/declarations.ts";
import { scheduleOf } from "./cron.ts";
import { Ledger } from "./state_store.ts";
import { backoffMs, type LeaderQuestion, pause, type Wishes, within } from "./messages.ts";

/** Options of {@link Arbiters}. */
export interface ArbitersOptions extends Pick<ArbiterOptions, "context" | "line" | "warn"> {
  /** Aborts the duties of a partition that run here, at once, and resolves when they have ended. */
  readonly endDuties: (partition: number) => Promise<unknown>;
  /** The member closes: resolves when its work has ended, and leaders were told. */
  readonly finish: () => Promise<void>;
}

/** One leadership. It outlasts its arbiters, as members declare only once for each. */
interface Reign {
  readonly token: number;
  readonly declared: Map<number, Required<Pick<Wishes, "number" | "declarations">>>;
  arbiter?: Arbiter | undefined;
  ledger?: Ledger;
}

/** Keeps an {@link Arbiter} for each partition that this member leads. */
export class Arbiters {
  readonly #options: ArbitersOptions;
  readonly #reigns = new Map<number, Reign>();

  constructor(options: ArbitersOptions) {
    this.#options = options;
    options.context.leaderships.add((partition, held) => this.#lead(partition, held));
  }

  /** Answers a member. `null`: ask again, perhaps elsewhere. */
  async answer(question: LeaderQuestion): Promise<unknown> {
    const { context } = this.#options;
    const token = context.leaderships.of(question.partition)?.token;
    if (token !== question.reign) return null;
    const reign = this.#reignOf(question.partition, token);
    if (question.type === "wishes") this.#declare(reign, question);
    if (reign.arbiter === undefined) return null;
    return await within(context, context.local.leaseMs, reign.arbiter.answer(question));
  }

  /** The state of the cluster is another one. */
  update(): void {
    const { context, line } = this.#options;
    for (const [partition, reign] of this.#reigns) {
      if (context.state.partitions[partition]?.leader?.token !== reign.token) {
        this.#reigns.delete(partition);
      }
      const over = [...reign.declared.keys()].filter((session) => line.isOver(session));
      for (const session of over) reign.declared.delete(session);
      if (over.length > 0) this.#assign(reign);
    }
  }

  /** Resolves when what was decided so far is stored, or never will be. */
  async saved(): Promise<void> {
    for (const { ledger } of [...this.#reigns.values()]) await ledger?.confirmed();
  }

  #reignOf(partition: number, token: number): Reign {
    if (this.#reigns.get(partition)?.token !== token) {
      this.#reigns.set(partition, { token, declared: new Map() });
    }
    return this.#reigns.get(partition)!;
  }

  #declare(reign: Reign, { session, number, declarations }: Wishes): void {
    if (declarations === undefined || this.#options.line.isOver(session)) return;
    if (number <= (reign.declared.get(session)?.number ?? 0)) return;
    declarations = declarations.filter((declaration) => this.#understands(declaration));
    reign.declared.set(session, { number, declarations });
    this.#assign(reign);
  }

  /** Another runtime may know other time zones. */
  #understands(declaration: Declaration): boolean {
    try {
      if (declaration.kind === "job") scheduleOf(declaration.plan);
      return true;
    } catch (error) {
      const message = "a job does not run, as this member cannot read its schedule: update it";
      this.#options.warn(message, { name: declaration.name, error });
      return false;
    }
  }

  #assign({ arbiter, declared }: Reign): void {
    arbiter?.assign(assign(
      [...declared].map(([session, { declarations }]) => [session, declarations]),
      this.#options.context.local.session,
    ));
  }

  /** After a write that failed, memory may be ahead of what is stored: so all is read anew. */
  async #lead(partition: number, held: Held): Promise<void> {
    for (let failures = 0; !held.signal.aborted; failures++) {
      await this.#arbitrate(partition, held);
      await pause(this.#options.context, backoffMs(failures), held.signal);
    }
  }

  async #arbitrate(partition: number, held: Held): Promise<void> {
    const { context, warn, endDuties, finish } = this.#options;
    const reign = this.#reignOf(partition, held.token);
    const abort = new AbortController();
    const { signal } = abort;
    setMaxListeners(0, signal); // each offer that waits has one
    const ended = Promise.withResolvers<unknown>();
    const end = () => {
      if (signal.aborted) return;
      held.signal.removeEventListener("abort", givenUp);
      reign.arbiter = undefined;
      abort.abort();
      ended.resolve(endDuties(partition));
    };
    const givenUp = () => {
      // Where nobody takes over, nobody else could store the end of a run.
      const isLast = context.leaderships.tokenOf(partition) === held.token &&
        context.state.partitions[partition]!.next === undefined;
      if (isLast) void finish().then(end);
      else end();
    };
    held.signal.addEventListener("abort", givenUp);
    const failed = (why: string) => {
      if (why !== "elsewhere") {
        warn(`jobs and locks wait, as a write was refused: ${why}`, { name: `${partition}` });
      }
      end();
    };
    const place = { ...this.#options, partition, reign: held.token };
    const ledger = reign.ledger = new Ledger({ ...place, failed });
    const isStaying = (number: number) =>
      reign.declared.has(number) &&
      context.state.members.some(({ session, leaving }) =>
        session?.number === number && leaving === undefined
      );
    try {
      const saved = await abortable(ledger.read(), signal);
      if (saved === undefined || signal.aborted) end();
      else reign.arbiter = new Arbiter({ ...place, ledger, saved, signal, isStaying });
      this.#assign(reign);
    } catch (error) {
      if (!signal.aborted) warn("jobs and locks cannot be read", { name: `${partition}`, error });
      end();
    }
    await ended.promise;
    await within(context, context.local.leaseMs, Promise.resolve(ledger.confirmed()));
    ledger.close();
  }
}
