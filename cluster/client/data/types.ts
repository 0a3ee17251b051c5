/**
 * The stores of a client that has the secret.
 *
 * @module
 */
import type { Store, StoreOptions } from "../../store/types.ts";

/**
 * A `Store` for a program that is not a member. Each call, or page of `list` and `clear`, has the
 * client's `timeoutMs`.
 */
export type ClientStore<V> = Omit<Store<V>, "entries">;

/** Options of `client.store()`, which are those of a member's store. */
export interface ClientStoreOptions extends StoreOptions {
  /** The time to live of this handle's writes, in ms. @default {Infinity} */
  readonly ttlMs?: number;
}
