/**
 * Maps the methods of an endpoint to the calls of a {@link Bridge}, and back.
 *
 * @module
 */
import type { Endpoint } from "../../coordination/engine.ts";
import type { Bridge, Callable } from "./bridge.ts";
import { type Emit, emitAll, emitted } from "./streams.ts";

/** The part of an endpoint that both sides know. */
export type Interface<T> = Pick<Endpoint<T>, "name" | "methods">;

/** The caller's side. @param refusal Returns an error while no more requests may wait. */
export function stubOf<T>(
  bridge: Bridge,
  { name, methods }: Interface<T>,
  refusal?: () => Error | undefined,
): T {
  return Object.fromEntries(
    Object.entries(methods).map(([method, kind]): [string, Callable] => {
      const target = bridge.define(name, method);
      const request = (...args: unknown[]): Promise<unknown> => {
        const error = refusal?.();
        return error === undefined ? bridge.request(target, args) : Promise.reject(error);
      };
      if (kind === "request") return [method, request];
      if (kind === "essential") return [method, (...args) => bridge.request(target, args)];
      if (kind === "stream") {
        return [method, (...args) => emitted((emit) => request(emit, ...args))];
      }
      return [method, (...args) => bridge.notify(target, args)];
    }),
  ) as T;
}

/** The callee's side of one method. */
export function methodOf<T>({ methods }: Interface<T>, instance: T, name: string): Callable {
  const method = (instance[name as keyof T] as Callable).bind(instance);
  if (methods[name as keyof T] !== "stream") return method;
  return (emit, ...args) =>
    emitAll(method(...args) as AsyncIterable<unknown>, emit as Emit<unknown>);
}

/** Sends a batch. A value that cannot be cloned fails only its own call. */
export function post(bridge: Bridge, batch: unknown[], send: (batch: unknown[]) => void): void {
  try {
    send(batch);
  } catch {
    send(bridge.repair(batch));
  }
}
