/**
 * Lets adapters take the promise of `Cluster.join()`, for frameworks without top-level `await`.
 *
 * @module
 */
import process from "node:process";
import { internalsOf } from "../cluster/internals.ts";
import type { Cluster } from "../cluster/mod.ts";

/** A member, or the promise that `Cluster.join()` returned. */
export type ClusterOrPromise = Cluster | PromiseLike<Cluster>;

export function isPromise(cluster: ClusterOrPromise): cluster is PromiseLike<Cluster> {
  return typeof (cluster as PromiseLike<Cluster> | undefined)?.then === "function";
}

/**
 * Calls `attach` with the member, synchronously unless it is a promise. With a promise, errors go to
 * `fail` and become a process warning, since there is no logger and perhaps no caller to tell.
 *
 * @throws {TypeError} When `cluster` is neither a member nor a promise.
 */
export function whenJoined(
  cluster: ClusterOrPromise,
  action: string,
  attach: (member: Cluster) => void,
  fail: (error: Error) => void,
): void {
  const checked = (member: Cluster): void => {
    internalsOf(member, action);
    attach(member);
  };
  if (!isPromise(cluster)) return checked(cluster);
  Promise.resolve(cluster).then(checked, (cause) => {
    const detail = cause?.message ?? cause;
    throw new Error(`Cannot ${action} as Cluster.join() failed: ${detail}`, { cause });
  }).catch((error) => {
    process.emitWarning(error.message);
    fail(error);
  });
}
