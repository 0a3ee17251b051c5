/**
 * Calls in both directions between two threads, with the arguments that `Endpoint` describes.
 *
 * A batch is one flat array, which costs far less to clone than an object for each message.
 *
 * @module
 */
import { LazyHeld } from "../../coordination/lazy_held.ts";
import type { Held } from "../../coordination/leaderships.ts";
import type { CallOptions } from "../../../kit/calls.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import { ErrorCodec, type Thrown } from "./errors.ts";
import { type ReceivedSignal, ReceivedSignals, SentSignals } from "./signals.ts";
import { assert } from "../../../kit/pure/assert.ts";

/** `id, method, references, count, ...arguments`. The id 0 asks for no response. */
const CALL = 0;
/** Each of these has an id and a value. */
const RETURN = 1, RETURN_LEASE = 2, THROW = 3, THROW_OWN_REASON = 4, ABORT = 5, DEFINE = 6;
/** The heap of a pending call beside its strings. */
const CALL_OVERHEAD_BYTES = 400;

/** A number from {@link Bridge.define}, or the function that is an argument of a pending call. */
type Target = number | readonly [call: number, index: number];
/** A signal's id, or its reason if it has aborted. */
type SignalReference = number | Thrown;
/** An argument that is more than plain data. */
type Reference = [
  index: number,
  kind: "function" | "error" | "signal" | "lease",
  signal?: SignalReference,
];

export type Callable = (...args: unknown[]) => unknown;

interface PendingCall {
  readonly outcome: PromiseWithResolvers<unknown>;
  /** Kept only if one is a function, since the other side has its own copy of a large value. */
  args: readonly unknown[] | undefined;
  bytes: number;
  signal: AbortSignal | undefined;
}

/** Options of {@link Bridge}. */
export interface BridgeOptions {
  /** Arranges a call of {@link Bridge.take}. */
  readonly schedule: () => void;
  /** Finds a method of this side. */
  readonly find: (endpoint: string, method: string) => Callable;
  /** Why the leases that arrive now have ended already. */
  readonly leaseFailure?: () => Error | undefined;
  /** Gets the failures of notifications and abort listeners. */
  readonly onError: (error: unknown) => void;
}

/** One side. */
export class Bridge {
  /** Of this side's pending calls. */
  pendingBytes: number = 0;
  readonly #options: BridgeOptions;
  readonly #errors = new ErrorCodec();
  readonly #sentSignals = new SentSignals((id, reason) =>
    this.#send(ABORT, id, this.#errors.encode(reason))
  );
  readonly #signals: ReceivedSignals;
  readonly #owners = new WeakMap<object, ReceivedSignal>();
  readonly #pending = new Map<number, PendingCall>();
  readonly #methods: Callable[] = [];
  /** The leases among the arguments in the batch. */
  readonly #unsentLeases: (readonly [Reference, AbortSignal])[] = [];
  #batch: unknown[] = [];
  #lastId = 0;
  #defined = 0;
  #refusal: Error | undefined;

  constructor(options: BridgeOptions) {
    this.#options = options;
    this.#signals = new ReceivedSignals(options.onError);
  }

  /** Numbers a method of the other side. */
  define(endpoint: string, method: string): number {
    this.#send(DEFINE, this.#defined, [endpoint, method]);
    return this.#defined++;
  }

  request(target: Target, args: readonly unknown[]): Promise<unknown> {
    if (this.#refusal !== undefined) return Promise.reject(this.#refusal);
    const call: PendingCall = {
      outcome: Promise.withResolvers(),
      args: undefined,
      bytes: CALL_OVERHEAD_BYTES,
      signal: undefined,
    };
    this.#pending.set(++this.#lastId, call);
    this.#call(this.#lastId, target, args, call);
    this.pendingBytes += call.bytes;
    return call.outcome.promise;
  }

  notify(target: Target, args: readonly unknown[]): void {
    if (this.#refusal === undefined) this.#call(0, target, args, undefined);
  }

  /** Removes and returns the messages so far. */
  take(): unknown[] {
    // A batch that was held back travels with a newer member lease, and its calls start before its aborts.
    for (const [reference, signal] of this.#unsentLeases.splice(0)) {
      if (signal.aborted) reference[2] = this.#reference(signal);
    }
    const batch = this.#batch;
    this.#batch = [];
    return batch;
  }

  /** Fails the calls whose messages cannot be cloned, and returns the rest of their batch. */
  repair(batch: readonly unknown[]): unknown[] {
    const repaired: unknown[] = [];
    for (let at = 0; at < batch.length;) {
      const message = batch.slice(at, at += batch[at] === CALL ? 5 + (batch[at + 4] as number) : 3);
      try {
        repaired.push(...structuredClone(message));
      } catch (cause) {
        const [type, id] = message as [number, number];
        const error = new TypeError(
          "Cannot pass a value between the member's threads as it is not plain data",
          { cause },
        );
        if (type !== CALL) repaired.push(THROW, id, this.#errors.encode(error));
        else if (id === 0) this.#options.onError(error);
        else this.#finish(id).outcome.reject(error);
      }
    }
    return repaired;
  }

  /** Handles a batch of the other side. */
  receive(batch: readonly unknown[]): void {
    for (let at = 0; at < batch.length && this.#refusal === undefined;) {
      const type = batch[at++] as number, id = batch[at++] as number, value = batch[at++];
      if (type !== CALL) {
        this.#handle(type, id, value);
        continue;
      }
      const references = batch[at++] as readonly Reference[] | undefined,
        count = batch[at++] as number;
      this.#serve(id, value as Target, batch.slice(at, at += count), references);
    }
  }

  /** The signal behind a lease or record that this side has received. */
  signalOf(owner: object): ReceivedSignal {
    return this.#owners.get(owner)!;
  }

  abortLeases(reason: Error): void {
    for (const { id, isLease } of this.#signals.all) if (isLease) this.#signals.abort(id, reason);
  }

  abortAll(reason: Error): void {
    for (const { id } of this.#signals.all) this.#signals.abort(id, reason);
  }

  /** Fails the pending calls with `failure`, and later ones with `refusal`. */
  close(failure: Error, refusal: Error): void {
    this.#refusal = refusal;
    this.#batch = [];
    this.abortAll(refusal);
    for (const id of this.#pending.keys()) this.#finish(id).outcome.reject(failure);
  }

  #send(type: number, id: number, value: unknown): void {
    if (this.#refusal === undefined && this.#batch.push(type, id, value) === 3) {
      this.#options.schedule();
    }
  }

  #call(id: number, target: Target, args: readonly unknown[], call: PendingCall | undefined): void {
    this.#send(CALL, id, target);
    const batch = this.#batch;
    const at = batch.push(undefined, args.length) - 2;
    for (let index = 0; index < args.length; index++) {
      let value = args[index];
      let reference: Reference | undefined;
      if (typeof value === "string") {
        if (call !== undefined) call.bytes += value.length;
      } else if (typeof value === "function") {
        [value, reference] = [undefined, [index, "function"]];
        if (call !== undefined) call.args = args;
      } else if (typeof value === "object" && value !== null) {
        [value, reference] = this.#export(value, index, call);
      }
      if (reference !== undefined) ((batch[at] ??= []) as Reference[]).push(reference);
      batch.push(value);
    }
  }

  #export(value: object, index: number, call: PendingCall | undefined): [unknown, Reference?] {
    if (value instanceof Error) return [this.#errors.encode(value), [index, "error"]];
    // A clone would take the whole buffer, and only when the batch leaves.
    if (value instanceof Uint8Array) return [new Uint8Array(value)];
    if (isLease(value)) {
      const reference: Reference = [index, "lease", this.#reference(value.signal)];
      this.#unsentLeases.push([reference, value.signal]);
      return [value.token, reference];
    }
    if (call !== undefined) {
      for (const field of Object.values(value)) {
        if (typeof field === "string") call.bytes += field.length;
      }
    }
    const { signal } = value as CallOptions;
    if (call === undefined || typeof signal?.addEventListener !== "function") return [value];
    return [{ ...value, signal: undefined }, [
      index,
      "signal",
      this.#reference(call.signal = signal),
    ]];
  }

  #reference(signal: AbortSignal): SignalReference {
    return signal.aborted ? this.#errors.encode(signal.reason) : this.#sentSignals.retain(signal);
  }

  #importSignal(reference: SignalReference): ReceivedSignal {
    if (typeof reference === "number") return this.#signals.retain(reference);
    const copy = this.#signals.retain(0);
    this.#signals.abort(0, this.#errors.decode(reference));
    return copy;
  }

  #importLease(token: number, reference: SignalReference): Held {
    const copy = this.#importSignal(reference);
    const failure = this.#options.leaseFailure?.();
    const lease = new LazyHeld(token, copy);
    copy.isLease = true;
    if (failure !== undefined) this.#signals.abort(copy.id, failure);
    this.#owners.set(lease, copy);
    return lease;
  }

  #handle(type: number, id: number, value: unknown): void {
    if (type === ABORT) return this.#signals.abort(id, this.#errors.decode(value as Thrown));
    if (type === DEFINE) {
      return void (this.#methods[id] = this.#options.find(...value as [string, string]));
    }
    const { outcome, signal } = this.#finish(id);
    if (type === RETURN) outcome.resolve(value);
    else if (type === RETURN_LEASE) {
      outcome.resolve(this.#importLease(...value as [number, SignalReference]));
    } else {
      outcome.reject(
        type === THROW_OWN_REASON && signal!.aborted
          ? signal!.reason
          : this.#errors.decode(value as Thrown),
      );
    }
  }

  #finish(id: number): PendingCall {
    const call = this.#pending.get(id);
    assert(call !== undefined, "a call has one response");
    this.#pending.delete(id);
    this.pendingBytes -= call.bytes;
    if (call.signal !== undefined) this.#sentSignals.release(call.signal);
    return call;
  }

  #serve(
    id: number,
    target: Target,
    args: unknown[],
    references: readonly Reference[] | undefined,
  ): void {
    const signal = references && this.#import(id, args, references);
    try {
      const method = typeof target === "number"
        ? this.#methods[target]
        : this.#pending.get(target[0])?.args?.[target[1]] as Callable | undefined;
      if (method === undefined) throw new StoppedError("call back");
      const result = method(...args);
      if (!(result instanceof Promise)) return this.#return(id, signal, result);
      result.then(
        (value) => this.#return(id, signal, value),
        (error) => this.#throw(id, signal, error),
      );
    } catch (error) {
      this.#throw(id, signal, error);
    }
  }

  /** Resolves the references in `args`, and returns the call's signal. */
  #import(
    id: number,
    args: unknown[],
    references: readonly Reference[],
  ): ReceivedSignal | undefined {
    let copy: ReceivedSignal | undefined;
    for (const [index, kind, signal] of references) {
      const value = args[index];
      if (kind === "function") {
        args[index] = (...inner: unknown[]) => this.request([id, index], inner);
      } else if (kind === "error") args[index] = this.#errors.decode(value as Thrown);
      else if (kind === "lease") args[index] = this.#importLease(value as number, signal!);
      else {
        this.#owners.set(value as object, copy = this.#importSignal(signal!));
        Object.assign(value as object, { signal: copy.signal });
      }
    }
    return copy;
  }

  #return(id: number, signal: ReceivedSignal | undefined, value: unknown): void {
    if (signal !== undefined) this.#signals.release(signal);
    if (id === 0) return;
    if (isLease(value)) this.#send(RETURN_LEASE, id, [value.token, this.#reference(value.signal)]);
    else this.#send(RETURN, id, value);
  }

  #throw(id: number, signal: ReceivedSignal | undefined, error: unknown): void {
    if (signal !== undefined) this.#signals.release(signal);
    if (id === 0) return this.#options.onError(error);
    this.#send(
      error !== undefined && error === signal?.reason ? THROW_OWN_REASON : THROW,
      id,
      this.#errors.encode(error),
    );
  }
}

function isLease(value: unknown): value is Held {
  return typeof value === "object" && value !== null && "token" in value &&
    (value as Held).signal instanceof AbortSignal;
}
