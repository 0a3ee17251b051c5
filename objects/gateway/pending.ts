import { chains } from "../chain.ts";
import { type Failure, failureOf, labelOf } from "../failures.ts";
import { MOST_MESSAGE_BYTES } from "../limits.ts";
import { assertFits, packed, unpacked } from "../values.ts";
import { decodeError } from "../wire/errors.ts";
import type { Message } from "../wire/messages.ts";
import type { OwnerEnd } from "./owner_connection.ts";
import type { Route } from "./route.ts";

/** An object, and the way to it. */
export interface Target {
  readonly route: Route;
  readonly kind: string;
  readonly key: string;
}

/** A request at its gate, until it is answered. */
export abstract class Pending<T = unknown> {
  readonly target: Target;
  readonly promise: Promise<T>;
  /** Requests that wait leave in this order. */
  readonly order: number;
  /** When the request began whose handler asks; `undefined`: no handler asks. */
  readonly beganMs: number | undefined = chains.getStore()?.beganMs;
  /** Names the latest attempt. */
  id: number = 0;
  /** Since when it has had to wait. */
  sinceMs: number | undefined;
  /** What it takes while it waits. */
  bytes: number = 0;
  /** Whether it may run twice. */
  isRepeatable: boolean = false;
  mayHaveRun: boolean = false;
  readonly #settle: { resolve(value: T | PromiseLike<T>): void; reject(error: unknown): void };

  constructor(target: Target) {
    this.target = target;
    this.order = target.route.gate.nextId();
    const settle = this.#settle = Promise.withResolvers<T>();
    this.promise = settle.promise;
  }

  abstract send(owner: OwnerEnd, ageMs: number): void;
  abstract answer(message: Message<"result" | "head">, owner: OwnerEnd): void;
  abstract fail(reason: Failure): void;

  threw(message: Message<"threw">): void {
    this.reject(decodeError(message));
  }

  protected resolve(value: T | PromiseLike<T>): void {
    this.#settle.resolve(value);
  }

  protected reject(error: unknown): void {
    this.#settle.reject(error);
  }
}

/** The call of a method. */
export class PendingCall extends Pending {
  readonly #method: string;
  readonly #args: readonly string[];

  /** @throws {TypeError | ClusterError} When the arguments cannot travel. */
  constructor(target: Target, method: string, args: readonly unknown[]) {
    super(target);
    this.#method = method;
    this.#args = args.map(packed);
    this.bytes = this.#args.reduce((sum, { length }) => sum + length, method.length);
    assertFits("call a method", "its arguments", this.bytes, MOST_MESSAGE_BYTES);
  }

  send({ link }: OwnerEnd, ageMs: number): void {
    const { id, target: { route: { partition }, kind, key } } = this;
    const method = this.#method;
    link.send({ type: "call", id, partition, ageMs, kind, key, method, args: this.#args });
  }

  answer({ value }: Message<"result">): void {
    this.resolve(unpacked(value));
  }

  fail(reason: Failure): void {
    this.reject(failureOf(labelOf(this.target), reason, this.mayHaveRun));
  }
}
