/**
 * Chooses the `AsyncLocalStorage` context of user code. The library batches work from many callers,
 * so the ambient context at the time of a callback may belong to an unrelated request.
 *
 * @module
 */
import { AsyncResource } from "node:async_hooks";

/** Jest's `--detectOpenHandles` reports each resource that is still reachable, unless `hasRef()` is false. */
class Scope extends AsyncResource {
  constructor() {
    super("ck-cluster");
  }

  hasRef(): boolean {
    return false;
  }
}

/** Runs a function in one fixed context, and returns its result. */
export type RunInContext = <T>(code: () => T) => T;

/** Captures the caller's context, for code that runs later on that caller's behalf. */
export function captureContext(): RunInContext {
  const scope = new Scope();
  return (code) => scope.runInAsyncScope(code);
}

/** Runs a function in the context in which the library was loaded, outside any request. */
export const detached: RunInContext = captureContext();
