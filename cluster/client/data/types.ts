/**
 * The stores, objects, queues and locks of a client that has the secret.
 *
 * @module
 */
import type { CallOptions } from "../../../kit/calls.ts";
import type { QueueClient, QueueControls } from "../../services/queues/caller/types.ts";
import type { QueueWorker, TaskHandler, WorkOptions } from "../../services/queues/api/types.ts";
import type { Remote } from "../../services/objects/types.ts";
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

/** A queue, for a program that is not a member. */
export type ClientQueue<T, R = unknown> = QueueClient<T> & QueueControls<R> & {
  /**
   * Starts a worker in this process, which holds no data and only dials out. Its tasks keep running
   * when it changes to another member. It takes tasks once the cluster is at protocol level 3.
   *
   * @example Usage
   * ```ts
   * import { Cluster } from "@ck/cluster";
   * import { createClient } from "@ck/cluster/client";
   * import { assertEquals } from "@std/assert";
   *
   * const secret = crypto.randomUUID();
   * await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret });
   * await using client = await createClient({ endpoints: [cluster.self.addr], secret });
   *
   * const mail = client.queue<string>("mail");
   * const sent = Promise.withResolvers<string>();
   * await using _worker = mail.work(({ data }) => sent.resolve(data), { concurrency: 10 });
   * await mail.add("ada@example.com");
   * assertEquals(await sent.promise, "ada@example.com");
   * ```
   *
   * @throws {TypeError | RangeError} When an argument is wrong, or the client has 1,000 workers.
   * @throws {StoppedError} After the client's `close()`.
   */
  work(handler: TaskHandler<T, R>, options?: WorkOptions): QueueWorker;
};

/** Options of `client.exclusive()`. `signal` ends the waiting, not work that has begun. */
export interface ClientExclusiveOptions extends CallOptions {
  /** Resolves to `undefined` without running `work` if another call holds or awaits the lock. @default {false} */
  readonly ifAvailable?: boolean | undefined;
  /**
   * How long the lock outlasts this client's silence, in whole ms from 1,000 to 86,400,000. Its signal
   * aborts after 90 % of that. Keep it well above a failover, and the longest block of the event loop.
   *
   * @default {30000}
   */
  readonly leaseMs?: number | undefined;
}

/** The objects of one kind, whose methods are those of `T`. */
export interface ClientObjects<T> {
  /** A proxy for the object of a key. Sends and activates nothing. */
  get(key: string): Omit<Remote<T>, "fetch">;
}
