import { tooFewReplicas } from "../../../coordination/core/replicas/min_replicas.ts";
import { traceContext } from "../../../../kit/tracing.ts";
import { tooLarge } from "../../../store/value_limits.ts";
import { hasBinary } from "../../../store/values.ts";
import { chains } from "../chain.ts";
import { type Failure, failureOf, labelOf, unknownMethodMessage } from "../failures.ts";
import { MAX_MESSAGE_BYTES } from "../limits.ts";
import { assertFits, callRule, decodeOptional, encodeOptional } from "../values.ts";
import { decodeError } from "../../../member/relay/errors.ts";
import type { Message } from "../wire/messages.ts";
import type { Channel } from "../wire/bodies.ts";
import type { Engine } from "../../../coordination/engine.ts";

type Readers = Pick<Engine, "state">;

/** The destination of a request. */
export interface Target {
  readonly partition: number;
  readonly kind: string;
  readonly key: string;
}

/** A request at its gateway, until it completes. */
export abstract class PendingRequest<T = unknown> {
  readonly target: Target;
  readonly promise: Promise<T>;
  /** Submission order, in which queued requests are sent. */
  order: number = 0;
  /** Start of the call chain, if a handler makes this request. */
  readonly chainStartMs: number | undefined = chains.getStore()?.chainStartMs;
  /** Identifies the latest attempt. */
  id: number = 0;
  /** When it was first queued. */
  queuedAtMs: number | undefined;
  /** Its size, for the limit of the queue. */
  bytes: number = 0;
  /** Whether it may run twice. */
  isIdempotent: boolean = false;
  mayHaveRun: boolean = false;
  /** Frees a new socket's place in its window, once its `open` waits and has sent nothing. */
  onCredit: (() => void) | undefined;
  readonly #settle: { resolve(value: T | PromiseLike<T>): void; reject(error: unknown): void };

  constructor(target: Target) {
    this.target = target;
    const settle = this.#settle = Promise.withResolvers<T>();
    this.promise = settle.promise;
  }

  abstract send(owner: Channel, ageMs: number): void;
  abstract complete(message: Message<"result" | "head">, owner: Channel): void;
  abstract fail(reason: Failure): void;

  threw(message: Message<"threw">): void {
    this.reject(decodeError(message));
  }

  protected resolve(value: T | PromiseLike<T>): void {
    this.#settle.resolve(value);
  }

  reject(error: unknown): void {
    this.#settle.reject(error);
  }
}

/** The call of a method. */
export class PendingCall extends PendingRequest {
  /** Set for the call of a client. */
  clientOrder: string = "";
  readonly #method: string;
  readonly #args: readonly string[];
  readonly #readers: Readers;
  readonly #trace: string;

  /** @throws {TypeError | ClusterError} When the arguments cannot be encoded, or are too large. */
  constructor(
    target: Target,
    method: string,
    args: readonly unknown[],
    readers: Readers,
    trace: string = traceContext(),
  ) {
    super(target);
    this.#method = method;
    this.#readers = readers;
    this.#trace = trace;
    let bytes = method.length;
    assertFits("call a method", target, "its name", bytes, MAX_MESSAGE_BYTES);
    const rule = callRule(target, method, "arguments");
    const texts: string[] = this.#args = [];
    for (const arg of args) {
      const text = encodeOptional(arg, rule);
      texts.push(text);
      bytes += text.length;
      if (bytes > MAX_MESSAGE_BYTES) throw tooLarge(rule(), bytes, texts.some(hasBinary));
    }
    this.bytes = bytes;
  }

  send({ link }: Channel, ageMs: number): void {
    const { id, target: { partition, kind, key } } = this;
    const method = this.#method;
    link.send({
      type: "call",
      id,
      partition,
      ageMs,
      kind,
      key,
      method,
      args: this.#args,
      trace: this.#trace,
      order: this.clientOrder,
    });
  }

  complete({ value }: Message<"result">): void {
    this.resolve(decodeOptional(value));
  }

  override threw(message: Message<"threw">): void {
    const error = decodeError(message);
    if (error.message === unknownMethodMessage(labelOf(this.target), this.#method)) {
      Object.assign(error, { reason: "unknownMethod", outcome: "not-done" });
    }
    this.reject(error);
  }

  fail(reason: Failure): void {
    const { target, mayHaveRun } = this;
    const cause = reason === "notSaved" || reason === "notStarted"
      ? tooFewReplicas(this.#readers.state, target.partition)
      : undefined;
    this.reject(failureOf(labelOf(target), reason, mayHaveRun, cause));
  }
}
