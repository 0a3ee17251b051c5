import type { Cluster } from "../../../cluster.ts";
import type { ClusterClient } from "../../../client/client.ts";
import { isClient } from "../../../member/handles/is_client.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import type { HeldLock } from "../../../coordination/leaderships.ts";
import { ACTION } from "../lock_handle.ts";
import { locksOf } from "./session_tickets.ts";

/** Options of {@link exclusive} and `acquire`. */
export interface ExclusiveOptions extends CallOptions {
  /** Resolves to `undefined` without running `work` if the lock is taken. @default {false} */
  readonly ifAvailable?: boolean;
  /**
   * On a client: how long the lock outlasts its silence, in whole ms from 1,000 to 86,400,000. A member
   * ignores this option, since its locks end with its own lease.
   *
   * @default {30000}
   */
  readonly leaseMs?: number | undefined;
}

/**
 * Runs `work` under the cluster-wide lock of this name. Callers acquire it in arrival order. The lock ends when `work` does, or when this
 * member loses its lease: then `lock.signal` aborts, and the call rejects once `work` has ended. It is not reentrant: a nested call waits forever,
 * with a warning after 5 s. `work` runs in the async context of the caller. `close()` aborts `lock.closing`, and waits for work in progress.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { exclusive } from "@ck/cluster/jobs";
 * import { assertEquals } from "@std/assert";
 *
 * const coordination = memory();
 * await using cluster = await Cluster.join({ coordination });
 * const steps: string[] = [];
 * await Promise.all(["a", "b"].map((who) =>
 *   exclusive(cluster, "migration", async () => {
 *     steps.push(`${who} begins`);
 *     steps.push(await Promise.resolve(`${who} ends`));
 *   })
 * ));
 *
 * assertEquals(steps, ["a begins", "a ends", "b begins", "b ends"]);
 * ```
 *
 * @param cluster A member, or a client with the secret.
 * @param name 1 to 512 characters.
 * @param options `signal` ends the waiting, not work that has begun.
 * @returns What `work` returns; rejects with what it throws.
 * @throws {ClusterError} `gone`, with the outcome `unknown`: the lock was lost while `work` ran, and the error's `result` is what that returned.
 * @throws {ClusterError} `work` did not run. `noMajority`: no place in the queue was stored for 30 s. `overloaded`: 10,000 calls of this
 * member wait. `full`: a member is at its storage limit. `noAgreement` with `gossip()`.
 * @throws {TypeError} When an argument is wrong.
 */
export function exclusive<R>(
  cluster: Cluster | ClusterClient,
  name: string,
  work: (lock: HeldLock) => R,
  options?: ExclusiveOptions & { readonly ifAvailable?: false },
): Promise<Awaited<R>>;
/**
 * With `ifAvailable: true`, runs `work` only if no other call holds or awaits the lock, and otherwise
 * resolves to `undefined`. An unreachable holder keeps its lock until its lease expires.
 *
 * @example Skip work that is already running
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { exclusive } from "@ck/cluster/jobs";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const tryReindex = () => exclusive(cluster, "reindex", () => "ran", { ifAvailable: true });
 *
 * assertEquals(await tryReindex(), "ran");
 * assertEquals(await exclusive(cluster, "reindex", tryReindex), undefined);
 * ```
 *
 * @throws {ClusterError} As without the option.
 */
export function exclusive<R>(
  cluster: Cluster | ClusterClient,
  name: string,
  work: (lock: HeldLock) => R,
  options: ExclusiveOptions,
): Promise<Awaited<R> | undefined>;
export async function exclusive<R>(
  cluster: Cluster | ClusterClient,
  name: string,
  work: (lock: HeldLock) => R,
  options: ExclusiveOptions = {},
): Promise<Awaited<R> | undefined> {
  if (isClient(cluster, ACTION)) return await cluster.exclusive(name, work, options);
  return await locksOf(cluster).exclusive(name, work, options);
}
