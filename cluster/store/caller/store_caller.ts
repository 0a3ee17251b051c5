/**
 * The calling side of stores, in a member or a client: it sends each operation to its partition's leader, wherever
 * that is by now, and retries until it is served.
 *
 * @module
 */
import { runStep } from "../../../kit/faults.ts";
import { tuple } from "../../../kit/pure/tuple.ts";
import { NO_STATE, type State } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import type { Caller } from "../../coordination/engine.ts";
import { UnsendableError } from "../../../transport/rpc/method.ts";
import {
  AWAIT_COMMIT,
  isRead,
  isSwap,
  type Operation,
  operation,
  REFUSED,
  type Refused,
  type Result,
  valueOfRead,
} from "../core/operation.ts";
import type { Encode } from "../large_values.ts";
import { defaultMaxDataBytes } from "../memory/default_budget.ts";
import type { DataPlane } from "../server/data_plane.ts";
import { Attempt, type AttemptOwner, writes } from "./attempt.ts";
import { Call, CallList, type CallSettings, type ResultHandler, type Served } from "./call.ts";
import { CallOrder } from "./call_order.ts";
import { ContentionProbes } from "./contention.ts";
import { failedPolicy } from "./declarations.ts";
import { permanentFailureOf } from "./failures.ts";
import { LargeResults } from "./large_results.ts";
import { OwnWrites } from "./own_writes.ts";
import { ReadPacer } from "./read_pacer.ts";
import { Retries } from "./retries.ts";
import { Stamps } from "./stamps.ts";
import { Timeouts, type TimeoutsOptions } from "./timeouts.ts";
import { UnreplicatedWrites } from "./unreplicated_writes.ts";
import { SendWindow } from "./window.ts";

const TICK_MS = 20;
/** Waiting calls may always take this much heap. */
const MIN_QUEUE_BYTES = 64 * 1024 * 1024;

type Context = Pick<
  Caller,
  "calls" | "clock" | "components" | "defer" | "fail" | "local" | "pacer" | "state" | "wallMs"
>;

/** Options of {@link StoreCaller}. */
export interface StoreCallerOptions extends TimeoutsOptions {
  /** Identifies this process in the cluster. */
  readonly id: string;
  /** Whether a member relays the operations, and so decides whether a restore is in progress. */
  readonly isRelayed?: boolean;
}

/** Sends operations to their partitions' leaders, and retries them. One timer serves all calls. */
export class StoreCaller implements AttemptOwner {
  readonly ownWrites: OwnWrites;
  readonly pacer: ReadPacer;
  readonly order: CallOrder = new CallOrder((call) => this.#start(call));
  readonly unreplicated: UnreplicatedWrites = new UnreplicatedWrites((id) => this.barrier(id));
  readonly #context: Context;
  readonly #data: Pick<DataPlane, "route" | "replica">;
  readonly #id: string;
  readonly #isRelayed: boolean;
  readonly #calls = new CallList((call, reason) => this.#fail(call, reason));
  // Reads do not wait behind writes that cannot commit, and neither waits behind parked claims.
  readonly #reads = new SendWindow((call) => this.#attempt(call));
  readonly #claims = new SendWindow((call) => this.#attempt(call));
  readonly #writes: SendWindow = new SendWindow((call) => {
    call.request ??= tuple(this.#id, call.sequence, this.#writes.oldest(call.partition));
    this.#attempt(call);
  });
  readonly #probes: ContentionProbes;
  readonly #stamps: Stamps;
  readonly #retries: Retries;
  readonly #timeouts: Timeouts;
  readonly #largeResults = new LargeResults();
  #state: State = NO_STATE;
  #names = 0;
  #isClosed = false;
  #cancelTick: (() => void) | undefined;

  constructor(
    context: Context,
    data: Pick<DataPlane, "route" | "replica">,
    options: StoreCallerOptions,
  ) {
    this.#context = context;
    this.#data = data;
    this.#id = options.id;
    this.#isRelayed = options.isRelayed === true;
    this.#stamps = new Stamps(options.id);
    this.#retries = new Retries(context);
    this.#timeouts = new Timeouts(context, options);
    this.pacer = new ReadPacer(context);
    this.ownWrites = new OwnWrites(data);
    this.#probes = new ContentionProbes({
      clock: context.clock,
      barrier: (partition, signal) => this.barrier(partition, signal),
      writesOf: (partition) => this.#writes.inFlight(partition),
      isRefused: (call) => this.#retries.has(call),
    });
  }

  /** The number of unfinished calls. */
  get size(): number {
    return this.#calls.size;
  }

  /** Whether a call is unfinished, or replicas still keep a large result for one. */
  get isBusy(): boolean {
    return this.size > 0 || !this.#largeResults.isEmpty;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** {@link Timeouts.healthReasons}. */
  get healthReasons(): readonly string[] {
    return this.#timeouts.healthReasons;
  }

  /** A name that nothing else in the cluster has. */
  uniqueName(): string {
    return `${this.#id} ${++this.#names}`;
  }

  /** Starts a call. @throws {ClusterError} `overloaded`. The promise rejects with any other failure. */
  run<T>(
    partition: number,
    first: Operation,
    settings: CallSettings,
    handle: ResultHandler<T>,
  ): Promise<T> {
    const { clock, wallMs } = this.#context;
    settings.signal?.throwIfAborted();
    if (this.#isClosed) throw this.#context.calls.errorOf("use a store", false);
    if (this.#calls.bytes > MIN_QUEUE_BYTES && this.#calls.bytes > defaultMaxDataBytes()) {
      const error = new ClusterError(
        "overloaded",
        `Cannot use a store as ${this.size} calls are waiting: await some before you start more`,
      );
      settings.stats?.addFailure(error, settings.count);
      throw error;
    }
    const call = new Call(partition, first, settings, handle, clock.now(), wallMs());
    this.#calls.add(call);
    this.#cancelTick ??= clock.setTimer(TICK_MS, this.#tick);
    // It waits outside the windows, whose room the calls of other stores and queues need.
    if (call.policy?.isInForce === false && this.#awaitsPolicy(call)) call.blockers++;
    if (settings.isOrdered) this.order.add(call);
    else if (call.blockers === 0) this.#start(call);
    return call.outcome.promise as Promise<T>;
  }

  /** As {@link Retries.isLoading}. */
  isLoading(partition: number): boolean {
    return this.#retries.isLoading(partition);
  }

  /** Whether a read of the key must wait for a write of this member. */
  hasPendingWrites(partition: number, key: string): boolean {
    return this.order.hasWrites(partition, key) || this.unreplicated.has(partition, key);
  }

  /** Whether a write that has failed may still take effect. The next ordered write prevents that. */
  hasStrayWrites(partition: number): boolean {
    return this.#stamps.hasStrayWrites(partition);
  }

  /** Commits an empty change, and so all that the partition's leader has accepted before. */
  async barrier(partition: number, signal?: AbortSignal): Promise<void> {
    await this.run(partition, operation("acknowledge", ""), { signal }, () => {});
  }

  /**
   * Applies a new state. A call whose partition has a new leader does not wait for the old one.
   *
   * @param hasMoved Whether another member relays the calls now, so that all are sent again.
   */
  update(state: State, hasMoved: boolean = false): void {
    const previous = hasMoved ? [] : this.#state.partitions;
    this.#state = state;
    if (previous === state.partitions || this.size === 0) return;
    for (let partition = 0; partition < state.partitions.length; partition++) {
      const epoch = state.partitions[partition]!.leader?.epoch;
      if (epoch === undefined || epoch === previous[partition]?.leader?.epoch) continue;
      for (const window of [this.#writes, this.#reads, this.#claims]) {
        for (const call of window.inFlight(partition)) this.#attempt(call);
      }
    }
  }

  /** Yields the partition of each call that has waited this long, oldest first. */
  *stalled(ageMs: number): Generator<number> {
    const beforeMs = this.#context.clock.now() - ageMs;
    for (let call = this.#calls.oldest; call && call.startedMs <= beforeMs; call = call.newer) {
      yield call.partition;
    }
  }

  /** Ends all calls with an error that no retry can overcome. */
  failAll(errorOf: (mayHaveRun: boolean) => Error): void {
    for (let call = this.#calls.oldest; call !== undefined; call = this.#calls.oldest) {
      this.#fail(call, errorOf(call.openWrites > 0));
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTick?.();
    this.failAll((mayHaveRun) => this.#context.calls.errorOf("use a store", mayHaveRun));
  }

  giveUp({ call, operation }: Attempt, cause: Error): void {
    if (writes(operation) && cause instanceof UnsendableError) call.openWrites--;
    if (call.isFinished || operation !== call.operation) return;
    this.#fail(call, permanentFailureOf(call, cause));
  }

  receive({ call, operation, number }: Attempt, result: Result): void {
    const isDone = result.type === "done";
    if (writes(operation) && !isDone && result !== REFUSED.interrupted) call.openWrites--;
    if (call.isFinished || operation !== call.operation || (number !== call.attempts && !isDone)) {
      return;
    }
    // The retry may still take effect, so only its result ends the call.
    if (isDone && result.isUnlogged && number !== call.attempts) return;
    if (result.type === "refused") this.#refused(call, result.reason);
    else this.#served(call, result);
  }

  #windowOf({ type }: Operation): SendWindow {
    if (isRead(type)) return this.#reads;
    return type === "claim" || type === "unclaim" ? this.#claims : this.#writes;
  }

  /** Sends a call whose turn has come, for the first time or after it was out of order. */
  #start(call: Call): void {
    if (this.#isClosed) return;
    if (call.isInWindow) return call.sequence > 0 ? this.#attempt(call) : undefined;
    const { type, key } = call.operation;
    if (type === "get" && this.unreplicated.has(call.partition, key)) {
      call.operation = operation(type, key, null, AWAIT_COMMIT);
    } else if (type === "get") {
      const value = call.readLocally?.();
      if (value !== undefined) return this.#served(call, value);
    }
    call.isInWindow = true;
    this.#windowOf(call.operation).add(call);
  }

  #attempt(call: Call): void {
    if (call.isFinished || call.isHeld || this.#isClosed || call.signal?.aborted) return;
    if (call.encode !== undefined && !this.#encode(call, call.encode)) return;
    const { operation, policy } = call;
    if (policy?.isInForce === false && this.#awaitsPolicy(call)) return;
    if (call.attempts > 0) {
      const wasRefused = this.#retries.cancel(call) && call.refusal !== "interrupted";
      if (operation.type === "claim" && !wasRefused) this.#stamps.voidClaims();
      if (this.#retries.isTooOld(call)) return this.#fail(call, this.#timeouts.failureOf(call));
    }
    if (writes(operation)) call.openWrites++;
    this.#stamps.stamp(call, this.#state);
    operation.request = call.request;
    if (operation.type === "call" && operation.ttlMs > 0) {
      operation.ttlMs = 1 + this.#context.clock.now() - call.startedMs;
    }
    if (policy !== undefined && !isRead(operation.type)) operation.policyVersion = policy.version;
    operation.isFirstAttempt = call.attempts === 0 && call.request !== undefined;
    this.#data.route(call.partition, operation, new Attempt(this, call));
  }

  /** @returns Whether the call goes on. */
  #encode(call: Call, encode: Encode): boolean {
    call.encode = undefined;
    try {
      call.operation = { ...call.operation, text: encode(call.operation.text, this.#context) };
    } catch (error) {
      this.#fail(call, error);
    }
    return !call.isFinished;
  }

  #awaitsPolicy(call: Call): boolean {
    const resume = (error: unknown): void => {
      if (error !== undefined) {
        this.#fail(call, failedPolicy(error, call.openWrites > 0 ? "unknown" : "not-done"));
      } else if (call.isInWindow) this.#attempt(call);
      else if (call.keyCalls === undefined) this.#start(call);
      else this.order.unblock(call);
    };
    return call.policy!.holds(call, (error) => runStep(() => resume(error), this.#context.fail));
  }

  #refused(call: Call, reason: Refused["reason"]): void {
    if (reason === "outOfOrder") return this.order.rewind(call);
    call.refusal = reason;
    if (reason === "noPolicy") call.policy?.restore();
    const isRestoring = this.#isRelayed || this.#state.restore !== undefined;
    if (!this.#retries.schedule(call, isRestoring)) {
      this.#fail(call, this.#timeouts.failureOf(call));
    }
  }

  #served(call: Call, result: Served): void {
    const { operation, partition } = call;
    if (result.type === "done" && call.request !== undefined) {
      if (!operation.leaderOnly) this.ownWrites.add(partition, result);
      else this.unreplicated.add(partition, operation.key, call.startedMs);
      this.#stamps.served(call);
      this.#timeouts.served(partition);
      this.#largeResults.add(call, result);
    }
    if (operation.type === "read" && result.type === "done") result = valueOfRead(result);
    this.#handle(call, call.handle, result);
  }

  #handle(call: Call, handle: ResultHandler<unknown>, result: Served): void {
    const { operation } = call;
    let value: unknown;
    call.nextHandler = undefined;
    try {
      value = handle(result, call);
    } catch (error) {
      return this.#fail(call, error);
    }
    if (call.operation !== operation) return this.#attempt(call);
    if (call.nextHandler !== undefined) return this.#continue(call, result);
    if (operation.type === "reserve" && result.type === "value") this.#unreserve(call);
    this.#settle(call, call.outcome.resolve, value);
    this.#finish(call, true);
  }

  #settle(
    { isPaced, signal, outcome }: Call,
    settle: (value: unknown) => void,
    value: unknown,
  ): void {
    if (!isPaced || signal?.aborted) settle(value);
    else this.#context.pacer.deliver(settle, value, signal && { signal, reject: outcome.reject });
  }

  /** A new leader may serve the call again meanwhile, and then only the later result counts. */
  #continue(call: Call, result: Served): void {
    const awaited = call.nextHandler!;
    const isCurrent = () => call.nextHandler === awaited && !call.isFinished;
    awaited.then(
      (handle) => isCurrent() && this.#handle(call, handle, result),
      (error) => isCurrent() && this.#fail(call, error),
    ).catch(this.#context.fail);
  }

  /** Ends the turn of an update that will not write. If this is lost, the reservation expires. */
  #unreserve({ partition, request, operation: { key } }: Call): void {
    if (this.#isClosed) return;
    this.#data.route(
      partition,
      { ...operation("unreserve", key), request },
      { resolve() {}, reject() {} },
    );
  }

  #fail(call: Call, error: unknown): void {
    const { partition, operation: { type } } = call;
    if ((type === "reserve" || isSwap(type)) && call.attempts > 0) this.#unreserve(call);
    if (!call.isFinished) call.stats?.addFailure(error, call.count);
    if (call.openWrites > 0) this.#stamps.voidWrites(partition);
    this.#settle(call, call.outcome.reject, error);
    this.#finish(call, false);
  }

  #finish(call: Call, hasSucceeded: boolean): void {
    if (call.isFinished) return;
    call.isFinished = true;
    this.#calls.delete(call);
    if (call.weight > 0) {
      call.stats!.latency.add(this.#context.clock.now() - call.startedMs, call.weight);
    }
    if (call.refusal !== undefined) this.#retries.cancel(call);
    if (!hasSucceeded) call.policy?.waiting.delete(call);
    this.order.delete(call, hasSucceeded);
    this.#windowOf(call.operation).release(call);
  }

  readonly #tick = (): void => {
    const { clock } = this.#context;
    const nowMs = clock.now();
    this.#timeouts.expire(this.#calls.oldest, nowMs, (call, error) => this.#fail(call, error));
    this.#probes.check(this.#calls.oldest, nowMs - this.#timeouts.timeoutMs / 2);
    for (const call of this.#retries.due(nowMs)) this.#attempt(call);
    const mayWrite = () => this.#calls.bytes <= MIN_QUEUE_BYTES && !this.#isClosed;
    for (const partition of this.#largeResults.takeDue(this.#writes, mayWrite)) {
      this.barrier(partition).catch(() => {});
    }
    this.unreplicated.tick(nowMs);
    const isIdle = this.#isClosed || (this.size === 0 && this.unreplicated.isEmpty);
    this.#cancelTick = isIdle ? undefined : clock.setTimer(TICK_MS, this.#tick);
  };
}
