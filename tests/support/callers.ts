/**
 * The services of a member or, if `through_clients.ts` is loaded, of the client beside it.
 *
 * @module
 */
import type { ClusterClient } from "../../cluster/client/mod.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { engineInternalsOf } from "../../cluster/member/internals.ts";
import * as collections from "../../cluster/services/collections/mod.ts";
import * as jobs from "../../cluster/services/jobs/mod.ts";
import * as messaging from "../../cluster/services/messaging.ts";

/** All that a client does differently. */
const DIFFERENCES = {
  replicas: "it has no replicas, so it has no entries() and no local reads",
  leases: "its tasks and locks have leases of their own, and no member's session or shutdown",
  majority: "it looks for a member with a majority until its timeout",
  delivery: "its own subscribers get a message after publish() has resolved",
  bounds: "a member keeps half of its subscriptions for itself",
  start: "it does not exist before it has connected",
  policies: "it does not see the policies that others have declared",
  internals: "the test inspects or patches the calling member itself",
};

export const clients: { of?: WeakMap<Cluster, ClusterClient> } = {};

/** The options of a test that cannot pass through a client. */
export function memberOnly(difference: keyof typeof DIFFERENCES): { skip?: string } {
  return clients.of ? { skip: `not on a client: ${DIFFERENCES[difference]}` } : {};
}

/** Lets the member's virtual time pass until a promise settles. */
export function during<T>(member: Cluster, promise: Promise<T>): Promise<T> {
  return engineInternalsOf(member, "test").waiting(promise);
}

export function lists(
  member: Cluster,
  name: string,
  options?: collections.CollectionOptions,
): collections.Lists<unknown> {
  return collections.lists(clients.of?.get(member) ?? member, name, options);
}

export function sets(
  member: Cluster,
  name: string,
  options?: collections.CollectionOptions,
): collections.Sets {
  return collections.sets(clients.of?.get(member) ?? member, name, options);
}

export function channel(member: Cluster, name: string): messaging.Channel<unknown> {
  return clients.of?.get(member)?.channel(name) ?? messaging.channel(member, name);
}

export function queue(
  member: Cluster,
  name: string,
  policy?: messaging.QueueOptions,
): messaging.Queue<unknown> {
  const handle = clients.of?.get(member)?.queue(name, policy);
  if (handle === undefined) return messaging.queue(member, name, policy);
  return Object.freeze<messaging.Queue<unknown>>({
    ...handle,
    work(...args) {
      const worker = handle.work(...args);
      const close: typeof worker.close = (options) => during(member, worker.close(options));
      return { close, [Symbol.asyncDispose]: close };
    },
  });
}

type AfterHost<F> = F extends (host: never, ...rest: infer Rest) => unknown ? Rest : never;

export function exclusive(
  member: Cluster,
  ...rest: AfterHost<typeof jobs.exclusive>
): Promise<unknown> {
  const client = clients.of?.get(member);
  return client ? during(member, client.exclusive(...rest)) : jobs.exclusive(member, ...rest);
}

export function acquire(
  member: Cluster,
  ...rest: AfterHost<typeof jobs.acquire>
): Promise<jobs.AcquiredLock | undefined> {
  const client = clients.of?.get(member);
  return client ? during(member, client.acquire(...rest)) : jobs.acquire(member, ...rest);
}
