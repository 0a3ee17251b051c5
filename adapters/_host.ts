import type { ClusterClient } from "../cluster/client/client.ts";
import type { Cluster } from "../cluster/cluster.ts";

/**
 * The first argument of every adapter: a member, a client that has the secret, the promise of
 * either, or a function that returns one of these. Calls wait for a promise, and fail if it rejects.
 * If `createClient()` rejects because of an outage, the adapter tries again with the same options.
 *
 * A function is called on first use, so a CLI or a build can import the module without joining.
 * Adapters that get the same function share one call of it.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { secondaryStorage } from "@ck/cluster/adapters/better-auth";
 * import { assertEquals } from "@std/assert";
 *
 * let joining: Promise<Cluster> | undefined;
 * const member = () => joining ??= Cluster.join({ coordination: memory() });
 *
 * const storage = secondaryStorage(member);
 * assertEquals(joining, undefined);
 * await storage.set("code", "1234", 60); // joins
 * await (await member()).close();
 * ```
 */
export type AdapterHost =
  | Cluster
  | ClusterClient
  | PromiseLike<Cluster | ClusterClient>
  | (() => Cluster | ClusterClient | PromiseLike<Cluster | ClusterClient>);

export type ReadyHost = Cluster | ClusterClient;
