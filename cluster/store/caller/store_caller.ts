/**
 * The calling side of stores, in a member or a client: it sends each operation to its partition's leader, wherever
 * that is by now, and retries until it is served.
 *
 * @module
 */
import { blankOf } from "../../../kit/pure/blank.ts";
import { CALL_TIMEOUT_MS } from "../../coordination/core/timing.ts";
import { runStep } from "../../../kit/faults.ts";
import { tuple } from "../../../kit/pure/tuple.ts";
import { NO_STATE, type State } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import type { Caller } from "../../coordination/engine.ts";
import { type Callback, UnsendableError } from "../../../transport/rpc/method.ts";
import {
  AWAIT_COMMIT,
  isRead,
  isSwap,
  type Operation,
  operation,
  OrderStamp,
  REFUSED,
  type Refused,
  type Result,
  valueOfRead,
} from "../core/operation.ts";
import { isGrouped } from "../core/keys.ts";
import { HAS_PAGES } from "../core/procedure.ts";
import { defaultMaxDataBytes } from "../memory/default_budget.ts";
import type { DataPlane } from "../server/data_plane.ts";
import { Call, CallList, type CallSettings, type ResultHandler, type Served } from "./call.ts";
import { CallOrder } from "./call_order.ts";
import { ContentionProbes } from "./contention.ts";
import { failedPolicy } from "./declarations.ts";
import { type Cause, failureOf, permanentFailureOf, refusalAfter } from "./failures.ts";
import { OwnWrites } from "./own_writes.ts";
import { ReadPacer } from "./read_pacer.ts";
import { UnreplicatedWrites } from "./unreplicated_writes.ts";
import { SendWindow } from "./window.ts";

/** Well within the five minutes for which leaders remember a write. */
const MAX_RETRY_AGE_MS = 60_000;
const TICK_MS = 20;
/** Each poll of a leader for a held claim can end one of its ticks late. */
const HELD_TICKS_MS = 100;
const MAX_BACKOFF_MS = 250;
/** Time for a follower to apply a deletion and report that it has room again. */
const FOLLOWER_FULL_MS = 200;
/** A larger result is acknowledged, so that replicas need not keep it for a retry. */
const LARGE_RESULT_LENGTH = 1_024;
/** Waiting calls may always take this much heap. */
const MIN_QUEUE_BYTES = 64 * 1024 * 1024;

type Context = Pick<Caller, "calls" | "clock" | "defer" | "fail" | "local" | "pacer" | "wallMs">;

/** Options of {@link StoreCaller}. */
export interface StoreCallerOptions {
  /** Identifies this process in the cluster. */
  readonly id: string;
  /** Explains why a partition's calls have timed out. */
  readonly causeOf: (partition: number) => Cause;
  /** How long a call is retried. @default {CALL_TIMEOUT_MS} */
  readonly timeoutMs?: number;
  /** Whether a member relays the operations, and so decides whether a restore is in progress. */
  readonly isRelayed?: boolean;
  /** Is told of each timeout for which the cluster's state shows no cause. */
  readonly onTimeout?: (partition: number, message: string) => void;
}

/** Sends operations to their partitions' leaders, and retries them. One timer serves all calls. */
export class StoreCaller {
  readonly ownWrites: OwnWrites;
  readonly pacer: ReadPacer;
  readonly order: CallOrder = new CallOrder((call) => this.#start(call));
  readonly unreplicated: UnreplicatedWrites = new UnreplicatedWrites((id) => this.barrier(id));
  readonly #context: Context;
  readonly #data: Pick<DataPlane, "route" | "replica">;
  readonly #id: string;
  readonly #options: StoreCallerOptions;
  readonly #calls = new CallList((call, reason) => this.#fail(call, reason));
  // Reads do not wait behind writes that cannot commit, and neither waits behind parked claims.
  readonly #reads = new SendWindow((call) => this.#attempt(call));
  readonly #claims = new SendWindow((call) => this.#attempt(call));
  readonly #writes: SendWindow = new SendWindow((call) => {
    call.request ??= tuple(this.#id, call.sequence, this.#writes.oldest(call.partition));
    this.#attempt(call);
  });
  readonly #probes: ContentionProbes;
  /** The generation of each partition's stamps, where it is above 0. */
  readonly #generations = new Map<number, number>();
  /** The partitions whose leader may not have seen their generation. */
  readonly #unfenced = new Set<number>();
  /** When to retry each refused call. */
  readonly #retries = new Map<Call, number>();
  /** The sequence number of each partition's last large result. */
  readonly #unacknowledged = new Map<number, number>();
  #timeout:
    | { readonly partition: number; readonly message: string; readonly untilMs: number }
    | undefined;
  #state: State = NO_STATE;
  #names = 0;
  /** Counts the attempts of claims that were left without a response. Leaders refuse those of an earlier generation. */
  #claimGeneration = 0;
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
    this.#options = options;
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
    return this.size + this.#unacknowledged.size > 0;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The last timeout, until a write to its partition succeeds or no other follows. */
  get healthReasons(): readonly string[] {
    const timeout = this.#timeout;
    return timeout !== undefined && this.#context.clock.now() < timeout.untilMs
      ? [timeout.message]
      : [];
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

  /** Whether a read of the key must wait for a write of this member. */
  hasPendingWrites(partition: number, key: string): boolean {
    return this.order.hasWrites(partition, key) || this.unreplicated.has(partition, key);
  }

  /** Whether a write that has failed may still take effect. The next ordered write prevents that. */
  hasStrayWrites(partition: number): boolean {
    return this.#unfenced.size > 0 && this.#unfenced.has(partition);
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

  /** For {@link Attempt}: ends a call whose repetition would fail in the same way. */
  giveUp({ call, operation }: Attempt, cause: Error): void {
    if (writes(operation) && cause instanceof UnsendableError) call.openWrites--;
    if (call.isFinished || operation !== call.operation) return;
    this.#fail(call, permanentFailureOf(call, cause));
  }

  /** For {@link Attempt}. */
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

  #failureOf(call: Call): ClusterError {
    return failureOf(call, this.#context.clock.now(), this.#options.causeOf);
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

  #stampOf({ partition, sequence, previous }: Call): Operation["stamp"] {
    return new OrderStamp(
      this.#id,
      this.#state.partitions[partition]?.leader?.epoch ?? 0,
      this.#generations.get(partition) ?? 0,
      sequence,
      previous?.sequence ?? 0,
    );
  }

  #attempt(call: Call): void {
    if (call.isFinished || call.isHeld || this.#isClosed || call.signal?.aborted) return;
    const { operation, policy } = call;
    if (policy?.isInForce === false && this.#awaitsPolicy(call)) return;
    policy?.countCall();
    if (call.attempts > 0) {
      const { clock, wallMs } = this.#context;
      const wasRefused = this.#retries.delete(call) && call.refusal !== "interrupted";
      if (operation.type === "claim" && !wasRefused) this.#claimGeneration++;
      // The monotonic clock stands still while a machine sleeps.
      const ageMs = Math.max(clock.now() - call.startedMs, wallMs() - call.startedWallMs);
      if (call.openWrites > 0 && ageMs > MAX_RETRY_AGE_MS) {
        return this.#fail(call, this.#failureOf(call));
      }
    }
    if (writes(operation)) call.openWrites++;
    const isOrdered = call.keyCalls === undefined
      ? operation.type === "clear" ||
        (operation.type === "call" && operation.argument === HAS_PAGES)
      : !isRead(operation.type);
    if (isOrdered) operation.stamp = this.#stampOf(call);
    if (operation.type === "claim") {
      const epoch = this.#state.partitions[call.partition]?.leader?.epoch ?? 0;
      operation.stamp = new OrderStamp(`${this.#id} claims`, epoch, this.#claimGeneration, 0, 0);
    }
    operation.request = call.request;
    if (policy !== undefined && !isRead(operation.type)) operation.policyVersion = policy.version;
    operation.isFirstAttempt = call.attempts === 0 && call.request !== undefined;
    this.#data.route(call.partition, operation, new Attempt(this, call));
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
    const { clock, local } = this.#context;
    const ageMs = clock.now() - call.startedMs;
    call.refusal = reason;
    if (reason === "noPolicy") call.policy?.restore();
    // A leader whose disk fails hands off within a lease, if another replica can take over.
    const isFinal = reason === "full" || reason === "unsupported" ||
      (reason === "followerFull" && ageMs >= FOLLOWER_FULL_MS) ||
      // The leader may not know yet that a restore has ended.
      (reason === "restoring" && (this.#options.isRelayed || this.#state.restore !== undefined)) ||
      (reason === "diskFailed" && ageMs >= local.leaseMs);
    if (isFinal) this.#fail(call, this.#failureOf(call));
    else this.#retries.set(call, clock.now() + Math.min(MAX_BACKOFF_MS, ageMs / 4));
  }

  #served(call: Call, result: Served): void {
    const { operation, partition } = call;
    if (result.type === "done" && call.request !== undefined) {
      if (!operation.leaderOnly) this.ownWrites.add(partition, result);
      else this.unreplicated.add(partition, operation.key, call.startedMs);
      // After a retry, the stamp may be later than that of the attempt that was served.
      if (
        this.#unfenced.size > 0 && call.attempts === 1 &&
        operation.stamp?.generation === this.#generations.get(partition)
      ) this.#unfenced.delete(partition);
      if (this.#timeout?.partition === partition) this.#timeout = undefined;
      const length = (result.result === undefined ? operation.text : result.result)?.length ?? 0;
      // The response to a queue's call is mostly data that its stored result lacks.
      if (
        length > LARGE_RESULT_LENGTH && (operation.type !== "call" || !isGrouped(operation.key))
      ) {
        this.#unacknowledged.set(partition, call.sequence);
      }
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
    this.#data.route(partition, { ...operation("unreserve", key), request }, {
      resolve() {},
      reject() {},
    });
  }

  #fail(call: Call, error: unknown): void {
    const { partition, operation: { type } } = call;
    if ((type === "reserve" || isSwap(type)) && call.attempts > 0) this.#unreserve(call);
    if (!call.isFinished) call.stats?.addFailure(error, call.count);
    // An attempt may still be on its way, and must not take effect after later writes.
    if (call.openWrites > 0) {
      this.#generations.set(partition, (this.#generations.get(partition) ?? 0) + 1);
      this.#unfenced.add(partition);
    }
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
    if (call.refusal !== undefined) this.#retries.delete(call);
    if (!hasSucceeded) call.policy?.waiting.delete(call);
    this.order.delete(call, hasSucceeded);
    this.#windowOf(call.operation).release(call);
  }

  readonly #tick = (): void => {
    const { clock, local } = this.#context;
    const nowMs = clock.now();
    const { timeoutMs = CALL_TIMEOUT_MS, onTimeout } = this.#options;
    const overdue: [Call, ClusterError][] = [];
    for (
      let call = this.#calls.oldest;
      call && nowMs - call.startedMs >= timeoutMs;
      call = call.newer
    ) {
      // A leader holds a claim for up to two of its polls while another caller computes the value.
      const heldMs = call.operation.type === "claim" ? local.timing.attemptMs + HELD_TICKS_MS : 0;
      if (nowMs - call.startedMs >= timeoutMs + heldMs) overdue.push([call, this.#failureOf(call)]);
    }
    // The newest first, so that none is sent into the room that an older one leaves.
    for (const [call, error] of overdue.reverse()) {
      if (error.reason === "timeout" || error.reason === "overloaded") {
        this.#timeout = {
          partition: call.partition,
          message: error.message,
          untilMs: nowMs + CALL_TIMEOUT_MS,
        };
        onTimeout?.(call.partition, error.message);
      }
      this.#fail(
        call,
        call.openWrites > 0 && error.outcome === "not-done" ? this.#failureOf(call) : error,
      );
    }
    this.#probes.check(this.#calls.oldest, nowMs - timeoutMs / 2);
    for (const [call, dueMs] of [...this.#retries]) if (nowMs >= dueMs) this.#attempt(call);
    for (const [partition, sequence] of this.#unacknowledged) {
      if (
        this.#writes.oldest(partition) <= sequence || this.#calls.bytes > MIN_QUEUE_BYTES ||
        this.#isClosed
      ) continue;
      this.#unacknowledged.delete(partition);
      this.barrier(partition).catch(() => {});
    }
    this.unreplicated.tick(nowMs);
    const isIdle = this.#isClosed || (this.size === 0 && this.unreplicated.isEmpty);
    this.#cancelTick = isIdle ? undefined : clock.setTimer(TICK_MS, this.#tick);
  };
}

function writes({ type }: Operation): boolean {
  return !isRead(type) && type !== "reserve" && type !== "claim";
}

class Attempt implements Callback<Result> {
  static readonly blank: object = /* @__PURE__ */ blankOf(this, undefined, {});
  readonly call: Call;
  readonly operation: Operation;
  readonly number: number;
  readonly #client: StoreCaller;

  constructor(client: StoreCaller, call: Call) {
    this.#client = client;
    this.call = call;
    this.operation = call.operation;
    this.number = ++call.attempts;
  }

  resolve(result: Result): void {
    this.#client.receive(this, result);
  }

  reject(error: unknown): void {
    const refusal = refusalAfter(error);
    if (refusal === undefined) this.#client.giveUp(this, error as Error);
    else this.resolve(refusal);
  }
}
