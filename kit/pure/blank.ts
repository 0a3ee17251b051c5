/**
 * Keeps compiled code alive while a process is idle.
 *
 * V8 frees the hidden class of a class that has no instance left, and discards all optimized code
 * that checks for it. The objects of a call are gone once it has ended, so the first burst after a
 * quiet period would run in the interpreter. Each short-lived class on a hot path therefore keeps
 * one instance in its static field `blank`, which nothing reads. That instance is made while the
 * module loads, and so holds no user's data. `tests/shapes/` compares it with real ones.
 *
 * @module
 */

/**
 * Makes the blank instance of a class. Mark the call as pure, so that bundlers can drop the class.
 *
 * A private number field that may hold a fraction or a time must not start as a small integer, since
 * V8 replaces the hidden class at the first such value. Assign it in the constructor instead.
 *
 * @param args Only as much of the constructor's arguments as it reads.
 */
export function blankOf(type: new (...args: never[]) => object, ...args: unknown[]): object {
  const blank = new type(...args as never[]) as Record<string, unknown>;
  // A field that has held something else takes any number without a new hidden class.
  for (const key of Object.keys(blank)) if (typeof blank[key] === "number") blank[key] = undefined;
  return blank;
}
