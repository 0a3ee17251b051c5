/**
 * Returns the result of a user's method that must be synchronous.
 *
 * @param method Its name, where the error's stack would not reach the user. `shard/` omits it for the size of its bundle.
 * @throws {TypeError} When it is a promise, whose rejection then does not end the process.
 */
export function synchronous<T>(result: T, method: string = "a method"): T {
  if ((result as Partial<Promise<never>> | undefined)?.catch?.(() => {})) {
    throw new TypeError(`${method} must be synchronous`);
  }
  return result;
}
