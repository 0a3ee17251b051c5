/**
 * The stores, objects and queues of a client that has the secret.
 *
 * @module
 */
import type { QueueClient } from "../../jobs/queue/types.ts";
import type { Remote } from "../../objects/types.ts";
import type { Store } from "../../store/types.ts";

/**
 * A `Store` for a program that is not a member. Each call, or page of `list` and `clear`, has the
 * client's `timeoutMs`. `update` calls `change` again whenever another write came first.
 */
export type ClientStore<V> = Omit<Store<V>, "entries" | "getOrSet">;

/** Options of `client.store()`. Eviction and size limits are the members' to set. */
export interface ClientStoreOptions {
  /** The time to live of this handle's writes, in ms. @default {Infinity} */
  readonly ttlMs?: number;
}

/** A queue, for a program that only adds tasks. */
export type ClientQueue<T> = Pick<QueueClient<T>, "name" | "add">;

/** The objects of one kind, whose methods are those of `T`. */
export interface ClientObjects<T> {
  /** A proxy for the object of a key. Sends and activates nothing. */
  get(key: string): Omit<Remote<T>, "fetch">;
}
