import type { Chain } from "../chain.ts";
import type { Failure } from "../failures.ts";
import type { LogFields } from "../../../../kit/logger.ts";
import type { Handlers } from "../types.ts";

/** Sends something out of an object. Called once, with whether the writes before it are committed. */
export type Output = (isCommitted: boolean) => void;

/** An activation, as events and sockets see it. */
export interface ActiveObject {
  /** The result of `make`. */
  readonly handlers: Handlers;
  readonly isGone: boolean;
  /** @throws {ClusterError} `gone` */
  assertActive(action: string): void;
  /** Releases an output once all earlier writes are committed, if the lease still holds. */
  output(output: Output): void;
  /** Registers a streaming body. Returns the function to call at its end. */
  stream(ended: (isPlanned: boolean) => void): () => void;
  /** Writes an alarm; `undefined` deletes it. */
  writeAlarm(name: string, dueMs: number | undefined): void;
}

/** Takes the events of one object, and activates it if necessary. */
export interface EventSink {
  dispatch(event: ObjectEvent): void;
  /** Logs a warning with the object's kind and key. */
  warn(message: string, fields?: LogFields): void;
}

/** The kinds of events that wait while their object has no room for them. */
export const LANES = ["socket", "open", "call", "nested"] as const;
export type Lane = typeof LANES[number];

/** An event that waits. */
export interface QueuedEvent {
  readonly event: ObjectEvent;
  readonly sinceMs: number;
}

/**
 * A call, request, message or alarm. It either runs or is refused. Once it has run, it completes
 * when all earlier writes are committed, or is lost with its activation.
 */
export interface ObjectEvent extends Chain {
  /** Whether it can be refused and retried by its sender. Other events wait without a timeout. */
  readonly isRequest: boolean;
  /** Whether a handler waits for it. */
  readonly isNested?: boolean;
  /** Without one, it never waits for room. */
  readonly lane?: Lane | undefined;
  /** Whether it is the end of a socket, which waits only behind the other events of its lane. */
  readonly isClose?: boolean;
  /** Whether only this owner can run it, so that a move does not refuse it. */
  readonly isLocal?: boolean;
  /** The approximate size of a gateway's request. Other events have none. */
  readonly bytes?: number;
  /** Calls the handler. */
  run(activation: ActiveObject): unknown;
  /** The handler has returned; returns the value for `complete`. What this throws counts as thrown by the handler. */
  returned?(value: unknown, activation: ActiveObject): unknown;
  complete(value: unknown, activation: ActiveObject): void;
  /** The handler threw, or `make` did. */
  threw(error: unknown): void;
  /** It did not run. `moving`: it is for the next owner. */
  refuse(reason: Failure | "moving"): void;
  /** It ran, and the outcome of its writes is unknown. */
  lose(reason: Failure): void;
}

/** Whether a handler's result has to be waited for. */
export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | undefined)?.then === "function";
}
