/**
 * Checks what the methods of a user's state machine are, and what they return.
 *
 * @module
 */
import type { StateMachine } from "../state_machine.ts";

/** A failed `snapshot()` has changed no state, so it fails only the reading of its chunks. */
export function chunksOf(
  stateMachine: Pick<StateMachine, "snapshot">,
): ReturnType<StateMachine["snapshot"]> {
  try {
    const chunks = stateMachine.snapshot();
    if (isPromise(chunks)) chunks.then(undefined, () => {}); // reading it reports the mistake
    return chunks;
  } catch (error) {
    return { [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(error) }) };
  }
}

/** Only asynchronous code can read the chunks, so a `restore()` without a promise has not used them. */
export async function assertEmpty(chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const { length } of chunks) {
    if (length === 0) continue;
    throw new TypeError(
      "Cannot restore a snapshot as 'restore()' must return a promise that resolves once the state is replaced",
    );
  }
}

/** Whether a function's body first runs when its result is iterated. Works across realms. */
export function isGeneratorFunction(method: unknown): boolean {
  return Object.prototype.toString.call(method).endsWith("GeneratorFunction]");
}

export function isPromise<T>(value: T | Promise<T>): value is Promise<T> {
  return typeof (value as Promise<T> | undefined)?.then === "function";
}
