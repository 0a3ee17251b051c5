import { ClusterError } from "../../coordination/errors.ts";
import { detached } from "../../kit/context.ts";
import { guardedAbortController } from "../../kit/guard.ts";
import { misuse } from "../../kit/pure/options.ts";
import { chains } from "../chain.ts";
import { type Failure, labelOf } from "../failures.ts";
import type { Handlers, ObjectSocket } from "../types.ts";
import { bufferResponseOf } from "../wire/errors.ts";
import { isPromise, type ObjectEvent } from "./event.ts";
import type { Population } from "./activation_pool.ts";
import { type Output, Saving } from "./write_barrier.ts";
import { ObjectSelf } from "./self.ts";
import type { Slot } from "./slot.ts";

/** Why an object is stopped. */
export type StopReason = Parameters<NonNullable<Handlers["stop"]>>[0];

/** One object in memory, from `make` until it is gone. */
export class Life {
  readonly slot: Slot;
  readonly population: Population;
  /** What `make` returned. */
  handlers!: Handlers;
  phase: "starting" | "live" | "stopping" | "gone" = "starting";
  events: number = 0;
  /** Its place among the idle ones. */
  older: Life | undefined;
  newer: Life | undefined;
  /** While it starts: since when. */
  idleSinceMs: number;
  /** Handlers and changes under way. */
  #busy = 0;
  /** Events that ran and are not answered, in order. */
  #unanswered: Set<ObjectEvent> | undefined;
  /** Responses whose bodies flow: they keep it awake, but no move waits for them. Told whether its end was planned. */
  #streams: Set<(isPlanned: boolean) => void> | undefined;
  #saving: Saving | undefined;
  #abort: AbortController | undefined;
  #isAborted = false;
  /** `self.sockets`, once it was asked for. */
  shownSockets: Set<ObjectSocket> | undefined;

  constructor(slot: Slot, population: Population) {
    this.slot = slot;
    this.population = population;
    this.idleSinceMs = slot.reign.owner.clock.now();
    population.live++;
  }

  get isGone(): boolean {
    return this.phase === "gone";
  }

  get isBusy(): boolean {
    return this.#busy > 0;
  }

  get unanswered(): number {
    return this.#unanswered?.size ?? 0;
  }

  get saving(): Saving {
    return this.#saving ??= new Saving(this);
  }

  get signal(): AbortSignal {
    this.#abort ??= guardedAbortController((error) =>
      this.slot.warn("a listener of self.signal failed", { error })
    );
    if (this.#isAborted) this.abort();
    return this.#abort.signal;
  }

  get sockets(): ReadonlySet<ObjectSocket> {
    return this.shownSockets ??= new Set(
      this.slot.sockets?.values().filter(({ isOpen }) => isOpen).map((one) => one.seenBy(this)),
    );
  }

  /** @throws {ClusterError} `gone` */
  assertLives(action: string): void {
    if (!this.isGone) return;
    const cause = `the object ${labelOf(this.slot)} is gone: end its work when self.signal aborts`;
    throw new ClusterError("gone", `Cannot ${action} as ${cause}`);
  }

  /** Runs `make`. `beganMs`: of the event that it starts for. */
  start(beganMs: number | undefined): void {
    const { slot, population: { kind: { make } } } = this;
    const failed = (error: unknown) => this.isGone || slot.startFailed(error);
    this.#call({ beganMs }, () => make(new ObjectSelf(this)), (handlers) => {
      if (typeof handlers !== "object" || handlers === null) {
        const rule = "'make' must return an object";
        return failed(new TypeError(misuse(`start ${labelOf(slot)}`, rule, handlers)));
      }
      if (this.isGone) return;
      this.handlers = handlers;
      this.phase = "live";
      this.#rest();
      slot.advance();
    }, failed);
  }

  run(event: ObjectEvent): void {
    this.events++;
    this.population.events++;
    this.retain();
    (this.#unanswered ??= new Set()).add(event);
    const threw = (error: unknown) => this.#answer(event, () => event.threw(error));
    this.#call(event, () => event.run(this), (value) => {
      if (this.isGone) return;
      try {
        value = event.returned?.(value, this);
      } catch (error) {
        return threw(error);
      }
      this.#answer(event, () => event.answer(value, this));
    }, threw);
  }

  /** Lets something leave once all that was written before is saved, if the lease holds then. */
  output(output: Output): void {
    if (this.#saving?.isDone === false) return this.#saving.hold(output);
    output(!this.isGone && this.slot.reign.holds());
    this.#rest();
  }

  /** Notes a body that flows. Returns what to call at its end. */
  stream(ended: (isPlanned: boolean) => void): () => void {
    const streams = this.#streams ??= new Set();
    streams.add(ended);
    return () => {
      streams.delete(ended);
      this.#rest();
    };
  }

  retain(): void {
    if (this.#busy++ > 0) return;
    this.population.remove(this);
    this.slot.reign.busy++;
  }

  release(): void {
    if (this.isGone || --this.#busy > 0) return;
    this.slot.reign.rested();
    if (this.phase === "stopping") this.slot.advance();
    else this.#rest();
  }

  abort(): void {
    this.#isAborted = true;
    const controller = this.#abort;
    if (controller === undefined) return;
    const reason = new ClusterError("gone", `The object ${labelOf(this.slot)} is stopped`);
    detached(() => controller.abort(reason));
  }

  /** Calls `stop`. The slot or the reign ends the object afterwards. */
  stop(why: StopReason): void {
    this.phase = "stopping";
    this.retain();
    this.abort();
    const { slot } = this;
    const beganMs = Math.min(slot.reign.leftMs, slot.reign.owner.clock.now());
    this.#call({ beganMs }, () => this.handlers.stop?.(why), () => this.release(), (error) => {
      slot.warn("the handler 'stop' of an object failed", { error });
      this.release();
    });
  }

  /** It is gone. `failure`: why, unless that was planned. What is under way is lost. Idempotent. */
  end(failure?: Failure): void {
    if (this.isGone) return;
    this.phase = "gone";
    this.population.remove(this);
    this.population.live--;
    if (this.isBusy) this.slot.reign.rested();
    this.slot.life = undefined;
    const { owner, partition, token } = this.slot.reign;
    owner.endedUnder.set(partition, token);
    this.slot.pausing(() => {
      this.#saving?.abandon();
      // The latest first, as a message that is tried again goes to the front.
      for (const event of [...this.#unanswered ?? []].reverse()) event.lose(failure ?? "ownerLost");
      for (const ended of [...this.#streams ?? []]) ended(failure === undefined);
      for (const socket of this.slot.sockets ?? []) socket.forgetLife();
      this.abort();
    });
  }

  #rest(): void {
    if (this.isBusy || this.phase !== "live" || this.#streams?.size) return;
    this.population.rest(this, this.slot.reign.owner.clock.now());
  }

  #answer(event: ObjectEvent, tell: () => void): void {
    this.output((isSaved) => {
      if (!isSaved) return;
      this.#unanswered!.delete(event);
      tell();
      this.release();
    });
  }

  /** Runs the user's code. What needs no `await` is finished in this turn. */
  #call(
    { beganMs }: Pick<ObjectEvent, "beganMs">,
    code: () => unknown,
    returned: (value: unknown) => unknown,
    threw: (error: unknown) => unknown,
  ): void {
    const { owner } = this.slot.reign;
    const sinceMs = owner.clock.now();
    const chain: Pick<ObjectEvent, "beganMs"> = { beganMs: beganMs ?? sinceMs };
    const finish = (tell: (value: unknown) => unknown, value: unknown) => {
      chain.beganMs = undefined;
      owner.noteIfBlocked(this.slot, sinceMs);
      tell(value);
    };
    const failed = (error: unknown) => {
      const buffering = bufferResponseOf(error);
      if (buffering === undefined) finish(threw, error);
      else void buffering.then(() => finish(threw, error));
    };
    // Reading the result runs user code too: getters, thenables and the streams of bodies.
    detached(() => {
      let result: unknown;
      try {
        result = chains.run(chain, code);
        if (isPromise(result)) {
          owner.noteIfBlocked(this.slot, sinceMs);
          return void Promise.resolve(result).then((value) => finish(returned, value), failed);
        }
      } catch (error) {
        return failed(error);
      }
      finish(returned, result);
    });
  }
}
