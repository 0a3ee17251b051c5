import type { Cluster } from "../../../cluster.ts";
import type { ClusterClient } from "../../../client/client.ts";
import { isClient } from "../../../member/handles/is_client.ts";
import { type AcquiredLock, ACTION } from "../lock_handle.ts";
import type { ExclusiveOptions } from "./exclusive.ts";
import { locksOf } from "./session_tickets.ts";

/**
 * Takes the cluster-wide lock of this name, in the same queue as `exclusive`, and holds it until it is
 * released or this member loses its lease. It has no TTL and is not reentrant. `close()` aborts its
 * `closing`, waits for its release for up to `drainTimeoutMs`, and then logs its name.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { acquire } from "@ck/cluster/jobs";
 * import { assert } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const first = await acquire(cluster, "migration");
 * await first.release();
 *
 * await using second = await acquire(cluster, "migration");
 * assert(second.token > first.token);
 * ```
 *
 * @param cluster A member, or a client with the secret.
 * @param name 1 to 512 characters.
 * @param options `signal` ends the waiting, and does not release the lock.
 * @throws {ClusterError} The lock was not taken. `noMajority`: no place in the queue was stored for 30 s. `overloaded`: 10,000 calls of this
 * member wait. `full`: a member is at its storage limit. `noAgreement` with `gossip()`.
 * @throws {TypeError} When an argument is wrong.
 */
export function acquire(
  cluster: Cluster | ClusterClient,
  name: string,
  options?: ExclusiveOptions & { readonly ifAvailable?: false },
): Promise<AcquiredLock>;
/**
 * With `ifAvailable: true`, resolves to `undefined` if another call holds or awaits the lock.
 *
 * @example Try a lock
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { acquire } from "@ck/cluster/jobs";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * await using _lock = await acquire(cluster, "reindex");
 *
 * assertEquals(await acquire(cluster, "reindex", { ifAvailable: true }), undefined);
 * ```
 *
 * @throws {ClusterError} As without the option.
 */
export function acquire(
  cluster: Cluster | ClusterClient,
  name: string,
  options: ExclusiveOptions,
): Promise<AcquiredLock | undefined>;
export async function acquire(
  cluster: Cluster | ClusterClient,
  name: string,
  options?: ExclusiveOptions,
): Promise<AcquiredLock | undefined> {
  if (isClient(cluster, ACTION)) return await cluster.acquire(name, options ?? {});
  return await locksOf(cluster).acquire(name, options);
}
