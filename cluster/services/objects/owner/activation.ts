import { ClusterError } from "../../../coordination/errors.ts";
import { detached } from "../../../../kit/context.ts";
import { guardedAbortController } from "../../../../kit/guard.ts";
import { misuse } from "../../../../kit/pure/options.ts";
import { type Chain, chains } from "../chain.ts";
import { type Failure, labelOf } from "../failures.ts";
import type { Handlers, ObjectSocket } from "../types.ts";
import { bufferResponseOf } from "../../../member/relay/errors.ts";
import { type ActiveObject, isPromise, type ObjectEvent, type Output } from "./event.ts";
import type { ActivationPool, Pooled } from "./activation_pool.ts";
import { WriteBarrier, type Writer } from "./write_barrier.ts";
import { ObjectSelf, type SelfHost } from "./self.ts";
import type { ObjectScope, PartitionScope } from "./scope.ts";
import type { OwnerServices } from "./services.ts";
import type { OwnedSocket } from "./socket.ts";
import type { Sleeper } from "./wakeups.ts";

/** Why an object is stopped. */
export type StopReason = Parameters<NonNullable<Handlers["stop"]>>[0];

/** What an activation needs of its slot. */
export interface ActivationSlot extends ObjectScope, Sleeper {
  readonly sockets: ReadonlySet<OwnedSocket> | undefined;
  startFailed(error: unknown): void;
  /** Called when an event has ended. */
  onRoom(): void;
  /** Stops the activation, which is idle. */
  deactivate(): void;
  /** Removes the activation. The next one does not start before `cleanUp` has returned. */
  vacate(cleanUp: () => void): void;
}

/** One in-memory instance of an object, from `make` until deactivation. */
export class Activation implements ActiveObject, Pooled, SelfHost, Writer {
  readonly #slot: ActivationSlot;
  readonly #services: OwnerServices;
  readonly #partition: PartitionScope;
  readonly #pool: ActivationPool;
  handlers!: Handlers;
  phase: "starting" | "live" | "stopping" | "gone" = "starting";
  events: number = 0;
  older: Pooled | undefined;
  newer: Pooled | undefined;
  /** While starting: the time at which `make` was called. */
  idleSinceMs: number;
  /** Running handlers and uncommitted changes. */
  #busy = 0;
  /** The handlers whose promises are pending. */
  #running = 0;
  /** Events that have run but are not complete, in order. */
  #pendingEvents: Set<ObjectEvent> | undefined;
  /** Streaming responses. They prevent idling, but no handoff waits for them. */
  #streams: Set<(isPlanned: boolean) => void> | undefined;
  #barrier: WriteBarrier | undefined;
  #abort: AbortController | undefined;
  #isAborted = false;
  /** `self.sockets`, created on first use. */
  socketHandles: Set<ObjectSocket> | undefined;

  constructor(slot: ActivationSlot, pool: ActivationPool) {
    this.#slot = slot;
    this.#services = slot.services;
    this.#partition = slot.partition;
    this.#pool = pool;
    this.idleSinceMs = this.#services.clock.now();
    pool.live++;
  }

  get isGone(): boolean {
    return this.phase === "gone";
  }

  get isStarting(): boolean {
    return this.phase === "starting";
  }

  get hasStorage(): boolean {
    return this.#pool.kind.storage;
  }

  get isBusy(): boolean {
    return this.#busy > 0;
  }

  get pendingEvents(): number {
    return this.#pendingEvents?.size ?? 0;
  }

  get barrier(): WriteBarrier {
    return this.#barrier ??= new WriteBarrier(this.#slot, this);
  }

  get signal(): AbortSignal {
    this.#abort ??= guardedAbortController((error) =>
      this.#slot.warn("a listener of self.signal failed", { error })
    );
    if (this.#isAborted) this.abort();
    return this.#abort.signal;
  }

  get sockets(): ReadonlySet<ObjectSocket> {
    return this.socketHandles ??= new Set(
      this.#slot.sockets?.values().filter(({ isOpen }) => isOpen).map((one) => one.handleFor(this)),
    );
  }

  /** @throws {ClusterError} `gone` */
  assertActive(action: string): void {
    if (!this.isGone) return;
    const cause = `the object ${labelOf(this.#slot)} is gone: end its work when self.signal aborts`;
    throw new ClusterError("gone", `Cannot ${action} as ${cause}`);
  }

  /** Runs `make` in the call chain of the event that caused the activation. */
  start(chainStartMs: number | undefined): void {
    const slot = this.#slot;
    const { make } = this.#pool.kind;
    const failed = (error: unknown) => this.isGone || slot.startFailed(error);
    this.#call({ chainStartMs }, () => make(new ObjectSelf(slot, this)), (handlers) => {
      if (typeof handlers !== "object" || handlers === null) {
        const rule = "'make' must return an object";
        return failed(new TypeError(misuse(`start ${labelOf(slot)}`, rule, handlers)));
      }
      if (this.isGone) return;
      this.handlers = handlers;
      this.phase = "live";
      this.#markIfIdle();
      slot.advance();
    }, failed);
  }

  run(event: ObjectEvent): void {
    this.events++;
    this.#pool.events++;
    this.retain();
    (this.#pendingEvents ??= new Set()).add(event);
    const threw = (error: unknown) => this.#complete(event, () => event.threw(error));
    this.#call(event, () => event.run(this), (value) => {
      if (this.isGone) return;
      try {
        value = event.returned?.(value, this);
      } catch (error) {
        return threw(error);
      }
      this.#complete(event, () => event.complete(value, this));
    }, threw);
  }

  output(output: Output): void {
    if (this.#barrier?.isDone === false) return this.#barrier.hold(output);
    output(!this.isGone && this.#partition.checkLease());
    this.#markIfIdle();
  }

  stream(ended: (isPlanned: boolean) => void): () => void {
    const streams = this.#streams ??= new Set();
    streams.add(ended);
    return () => {
      streams.delete(ended);
      this.#markIfIdle();
    };
  }

  writeAlarm(name: string, dueMs: number | undefined): void {
    this.barrier.alarm(name, dueMs);
  }

  hasUnflushedAlarm(name: string): boolean {
    return this.#barrier?.alarms?.has(name) === true;
  }

  deactivate(): void {
    this.#slot.deactivate();
  }

  retain(): void {
    if (this.#busy++ > 0) return;
    this.#pool.remove(this);
    this.#partition.retain();
  }

  release(): void {
    if (this.isGone || --this.#busy > 0) return;
    this.#partition.release();
    if (this.phase === "stopping") this.#slot.advance();
    else this.#markIfIdle();
  }

  abort(): void {
    this.#isAborted = true;
    const controller = this.#abort;
    if (controller === undefined) return;
    const reason = new ClusterError("gone", `The object ${labelOf(this.#slot)} is stopped`);
    detached(() => controller.abort(reason));
  }

  /** Calls `stop`. The slot or the partition then ends the activation. */
  stop(reason: StopReason): void {
    this.phase = "stopping";
    this.retain();
    this.abort();
    const slot = this.#slot;
    this.#call(
      { chainStartMs: undefined },
      () => this.handlers.stop?.(reason),
      () => this.release(),
      (error) => {
        slot.warn("the 'stop' handler of an object failed", { error });
        this.release();
      },
    );
  }

  /**
   * Ends the activation and fails its pending events. `failure` is absent for a planned end.
   * Idempotent.
   */
  end(failure?: Failure): void {
    if (this.isGone) return;
    this.phase = "gone";
    this.#pool.remove(this);
    this.#pool.live--;
    if (this.isBusy) this.#partition.release();
    this.#partition.recordDeactivation();
    this.#slot.vacate(() => {
      this.#barrier?.abandon();
      // In reverse, as each retried message goes to the front of the queue.
      for (const event of [...this.#pendingEvents ?? []].reverse()) {
        event.lose(failure ?? "ownerLost");
      }
      for (const ended of [...this.#streams ?? []]) ended(failure === undefined);
      for (const socket of this.#slot.sockets ?? []) socket.dropHandle();
      this.abort();
    });
    this.#partition.hold.handlers.abandon(this.#running);
    if (failure !== undefined) this.#services.wakeups.retry(this.#slot);
    else if (this.#pool.isReplaced) this.#services.wakeups.add(this.#slot);
  }

  #markIfIdle(): void {
    if (this.isBusy || this.phase !== "live" || this.#streams?.size) return;
    this.#pool.markIdle(this, this.#services.clock.now());
  }

  #complete(event: ObjectEvent, notify: () => void): void {
    this.output((isCommitted) => {
      if (!isCommitted) return;
      this.#pendingEvents!.delete(event);
      notify();
      this.release();
      this.#slot.onRoom();
    });
  }

  /** Runs user code. A synchronous result is handled synchronously. */
  #call(
    { chainStartMs }: Pick<ObjectEvent, "chainStartMs">,
    code: () => unknown,
    returned: (value: unknown) => unknown,
    threw: (error: unknown) => unknown,
  ): void {
    const sinceMs = this.#services.clock.now();
    const { hold } = this.#partition;
    // A move waits for all code that it lets run, so it must not hold the calls of that code.
    const chain: Chain = { chainStartMs: Math.min(chainStartMs ?? sinceMs, hold.startMs) };
    let generation: number | undefined;
    const finish = (notify: (value: unknown) => unknown, value: unknown) => {
      chain.chainStartMs = undefined;
      this.#services.reportIfBlocked(this.#slot, sinceMs);
      notify(value);
      if (generation === undefined || this.isGone) return;
      this.#running--;
      hold.handlers.remove(generation);
    };
    const failed = (error: unknown) => {
      const buffering = bufferResponseOf(error);
      if (buffering === undefined) finish(threw, error);
      else buffering.then(() => finish(threw, error)).catch(this.#services.fail);
    };
    // Reading the result runs user code too: getters, thenables and the streams of bodies.
    detached(() => {
      let result: unknown;
      try {
        result = chains.run(chain, code);
        if (isPromise(result)) {
          // No move waits for `make`, since the queued events can go to the next owner.
          if (!this.isStarting && !this.isGone) {
            this.#running++;
            generation = hold.handlers.add();
          }
          this.#services.reportIfBlocked(this.#slot, sinceMs);
          return void Promise.resolve(result).then((value) => finish(returned, value), failed)
            .catch(this.#services.fail);
        }
      } catch (error) {
        return failed(error);
      }
      finish(returned, result);
    });
  }
}
