import { setMaxListeners } from "node:events";
import type { JobStatus } from "../../../../dashboard/core/job_status.ts";
import { HighestSequences } from "../../../../kit/pure/request_order.ts";
import { pauseAtMost, within } from "../../../../kit/scheduling/clock_waits.ts";
import type { Held } from "../../../coordination/leaderships.ts";
import { abortable } from "@std/async";
import { Scheduler, type SchedulerOptions } from "./scheduler.ts";
import { assign, type Declaration } from "../core/declarations.ts";
import { scheduleOf } from "./cron.ts";
import { RunQueue } from "./run_queue.ts";
import { StateStore } from "./state_store.ts";
import { backoffMs, type PartitionRequest, type SessionUpdate } from "../messages.ts";
import type { Timeouts } from "../../../../kit/scheduling/timeouts.ts";

/** Options of {@link Schedulers}. */
export interface SchedulersOptions extends Pick<SchedulerOptions, "context" | "sessions" | "warn"> {
  readonly timeouts: Timeouts;
  /**
   * Aborts a partition's singletons on this member synchronously, and resolves when they have
   * ended.
   */
  readonly stopSingletons: (partition: number) => Promise<unknown>;
  /** Drains a closing member: resolves when its work has ended and been reported. */
  readonly finish: () => Promise<void>;
}

/** One leader epoch. It outlives its schedulers, as members declare only once for each epoch. */
interface LedPartition {
  readonly epoch: number;
  readonly declared: Map<
    number,
    { readonly number: number; readonly declarations: readonly Declaration[] }
  >;
  /** A request names its epoch, so the next leader refuses late ones without this. */
  readonly attempts: HighestSequences;
  scheduler?: Scheduler | undefined;
  store?: StateStore;
  /** Set in a shutdown, which leaves new singleton grants to the next leader. */
  isWindingDown?: boolean;
}

/** Keeps a {@link Scheduler} for each partition that this member leads. */
export class Schedulers {
  readonly #options: SchedulersOptions;
  readonly #led = new Map<number, LedPartition>();
  readonly #queue: RunQueue;

  constructor(options: SchedulersOptions) {
    this.#options = options;
    this.#queue = new RunQueue(options.context.options.jobConcurrency, options.context.defer);
    options.context.leaderships.add((partition, held) => this.#lead(partition, held));
    options.context.leaderships.add(
      (partition, held) => this.#windDown(partition, held),
      "application",
    );
  }

  /** The jobs of the partitions that this member leads. */
  get jobs(): readonly JobStatus[] {
    return [...this.#led.values()].flatMap(({ scheduler }) => scheduler?.jobs ?? []);
  }

  /** The clients' tickets in the partitions that this member leads. */
  get clientTickets(): Scheduler["clientTickets"] {
    return [...this.#led.values()].flatMap(({ scheduler }) => scheduler?.clientTickets ?? []);
  }

  /** Handles a request to a leader. `null` means retry, perhaps at another member. */
  handle(message: PartitionRequest): Promise<unknown> | null {
    const { context, timeouts } = this.#options;
    const epoch = context.leaderships.of(message.partition)?.token;
    if (epoch !== message.epoch) return null;
    const led = this.#ledPartition(message.partition, epoch);
    if (message.attempt !== undefined && !led.attempts.admit(message.attempt)) return null;
    if (message.type === "wishes") this.#declare(led, message);
    if (led.scheduler === undefined) return null;
    const { promise, resolve, reject } = Promise.withResolvers();
    const cancel = timeouts.add(context.local.leaseMs, () => resolve(null));
    led.scheduler.handle(message).then(resolve, reject).then(cancel);
    return promise;
  }

  /** Call when the cluster state has changed. */
  update(): void {
    const { context, sessions } = this.#options;
    for (const [partition, led] of this.#led) {
      if (context.state.partitions[partition]?.leader?.epoch !== led.epoch) {
        this.#led.delete(partition);
      }
      const expired = [...led.declared.keys()].filter((session) => sessions.hasEnded(session));
      for (const session of expired) led.declared.delete(session);
      if (expired.length > 0) this.#assign(led);
    }
  }

  /** Resolves when all decisions so far are committed, or never will be. */
  async saved(): Promise<void> {
    for (const { store } of [...this.#led.values()]) await store?.committed();
  }

  #ledPartition(partition: number, epoch: number): LedPartition {
    if (this.#led.get(partition)?.epoch !== epoch) {
      this.#led.set(partition, { epoch, declared: new Map(), attempts: new HighestSequences() });
    }
    return this.#led.get(partition)!;
  }

  #declare(led: LedPartition, { session, number, declarations }: SessionUpdate): void {
    if (declarations === undefined || this.#options.sessions.hasEnded(session)) return;
    if (number <= (led.declared.get(session)?.number ?? 0)) return;
    // An update repeats all declarations. The known ones keep their parsed schedules.
    const known = new Map(
      led.declared.get(session)?.declarations.map((one) => [JSON.stringify(one), one]),
    );
    declarations = declarations.map((one) => known.get(JSON.stringify(one)) ?? one)
      .filter((declaration) => this.#canParse(declaration));
    led.declared.set(session, { number, declarations });
    this.#assign(led);
  }

  /** Another runtime may know other time zones. */
  #canParse(declaration: Declaration): boolean {
    try {
      if (declaration.kind === "job") scheduleOf(declaration.plan);
      return true;
    } catch (error) {
      const message = "a job does not run, as this member cannot read its schedule: update it";
      this.#options.warn(message, { name: declaration.name, error });
      return false;
    }
  }

  #assign({ scheduler, declared, isWindingDown }: LedPartition): void {
    if (scheduler === undefined) return;
    const assignments = assign(
      [...declared].map(([session, { declarations }]) => [session, declarations]),
      this.#options.context.local.session,
    );
    scheduler.assign(isWindingDown ? { ...assignments, singletons: new Map() } : assignments);
  }

  /** In a shutdown, singletons end while their partition still serves locks and objects. */
  async #windDown(partition: number, { token, signal }: Held): Promise<void> {
    const { context, stopSingletons } = this.#options;
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    if (!context.shutdown.hasBegun) return;
    const led = this.#ledPartition(partition, token);
    led.isWindingDown = true;
    this.#assign(led);
    await stopSingletons(partition);
  }

  /** Reloads after a failed write, as memory may be ahead of the stored state. */
  async #lead(partition: number, held: Held): Promise<void> {
    for (let failures = 0; !held.signal.aborted; failures++) {
      await this.#runScheduler(partition, held);
      await pauseAtMost(this.#options.context.clock, backoffMs(failures), held.signal);
    }
  }

  async #runScheduler(partition: number, held: Held): Promise<void> {
    const { context, warn, stopSingletons, finish } = this.#options;
    const led = this.#ledPartition(partition, held.token);
    const abort = new AbortController();
    const { signal } = abort;
    setMaxListeners(0, signal); // each offer that waits has one
    const ended = Promise.withResolvers<unknown>();
    const end = () => {
      if (signal.aborted) return;
      held.signal.removeEventListener("abort", onLeadershipEnd);
      led.scheduler = undefined;
      abort.abort();
      ended.resolve(stopSingletons(partition));
    };
    const onLeadershipEnd = () => {
      // Without a successor, only this member can store the end of a run. A cancelled handoff
      // has no successor either, but the member keeps running.
      const isLast = context.shutdown.hasBegun &&
        context.leaderships.epochOf(partition) === held.token &&
        context.state.partitions[partition]!.nextLeader === undefined;
      if (isLast) finish().then(end).catch(context.fail);
      else end();
    };
    held.signal.addEventListener("abort", onLeadershipEnd);
    const failed = (why: string) => {
      if (why !== "elsewhere") {
        warn(`jobs and locks wait, as a write was refused: ${why}`, { name: `${partition}` });
      }
      end();
    };
    const halted = (error: unknown) => {
      warn("jobs and locks restart from their stored state", { name: `${partition}`, error });
      end();
    };
    const options = { ...this.#options, queue: this.#queue, partition, epoch: held.token };
    const store = led.store = new StateStore({ ...options, failed });
    const isStaying = (number: number) =>
      led.declared.has(number) &&
      context.state.members.some(({ session, leaving }) =>
        session?.number === number && leaving === undefined
      );
    try {
      const saved = await abortable(store.read(), signal);
      if (saved === undefined || signal.aborted) end();
      else led.scheduler = new Scheduler({ ...options, store, saved, signal, isStaying, halted });
      this.#assign(led);
    } catch (error) {
      if (!signal.aborted) warn("jobs and locks cannot be read", { name: `${partition}`, error });
      end();
    }
    await ended.promise;
    await within(context.clock, context.local.leaseMs, Promise.resolve(store.committed()));
    store.close();
  }
}
