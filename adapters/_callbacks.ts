/**
 * Methods that take a callback, and return a promise without one.
 *
 * @module
 */
import process from "node:process";
import { callGuarded } from "../kit/guard.ts";
import { nextTurn } from "../kit/scheduling/next_turn.ts";

export type Callback<T> = (error: unknown, result?: T) => void;

/** Reports an error that no caller takes. */
export function warn(error: unknown): void {
  process.emitWarning(error instanceof Error ? error : String(error));
}

/**
 * Calls back once, or returns a promise if there is no callback. An error that the callback throws,
 * or that nobody awaits, becomes a process warning.
 *
 * @param work Returns `undefined` to call back synchronously.
 */
export function settle<T>(
  callback: Callback<T> | undefined,
  work: () => Promise<T> | undefined,
): Promise<T> | undefined {
  if (typeof callback !== "function") return watched(work);
  const succeed = (result?: T) => callGuarded(() => callback(null, result), warn);
  const fail = (error: unknown) => callGuarded(() => callback(error), warn);
  callGuarded(() => work()?.then(succeed) ?? succeed(), fail);
  return undefined;
}

/** `await` calls the `then` of a subclass, but not that of a plain promise. */
class WatchedPromise<T> extends Promise<T> {
  isHandled: boolean = false;

  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isHandled = true;
    return super.then(onValue, onError);
  }
}

function watched<T>(work: () => Promise<T> | undefined): Promise<T> {
  const promise = new WatchedPromise<T>((resolve) => resolve(work() as Promise<T>));
  promise.catch((error) => nextTurn(() => promise.isHandled || warn(error)));
  promise.isHandled = false;
  return promise;
}
