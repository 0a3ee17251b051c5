import type { CallOptions } from "../../../../kit/calls.ts";

/** Options of {@link Channel.subscribe}. `signal` cancels the call; only `close()` ends a subscription. */
export interface SubscribeOptions extends CallOptions {
  /**
   * Called when messages may have been missed: a member crashed or was unreachable, the listener
   * fell too far behind, or a hot reload is ending the subscription. Reload what the messages keep up
   * to date. Errors are logged.
   */
  readonly onGap?: () => unknown;
}

/** A listener's registration. It ends with `close()`, or when its member or client closes. */
export interface Subscription extends Disposable, AsyncDisposable {
  /** Stops all calls of the listener and of `onGap` at once. Idempotent. */
  close(): void;
}

/** A named publish/subscribe topic. Delivery is at most once, in each publishing member's order. */
export interface Channel<T> {
  /** The name, which refers to the same channel on every member. */
  readonly name: string;
  /**
   * Sends a message to all subscribers, including this member's. Resolves once it is handed to the sockets of
   * the connected members, so the process may exit. That does not mean that it has arrived. Waits up to 1 s for a member that lags.
   *
   * @param message JSON data, `Uint8Array`, `Buffer`, `Date`, `Map`, `Set` or `bigint`: at most 4 MiB as JSON.
   * A class instance arrives as the result of its `toJSON()`, or else as a plain object.
   * @throws {TypeError} When the message contains any other type, such as a promise or `NaN`.
   * @throws {ClusterError} `tooLarge`; `overloaded` beyond 16 MiB in one turn of the event loop.
   * @throws {Error} Before the member has started; `StoppedError` from `close()` on.
   */
  publish(message: T, options?: CallOptions): Promise<void>;
  /**
   * Calls `listener` with each message. Resolves when later publishes on any member will reach it,
   * or else cause `onGap`. An unreachable member delays that by at most two leases. Messages that
   * arrive meanwhile are delivered too, so `listener` can run before the subscription is returned.
   *
   * Objects and arrays arrive frozen. If the listener returns a promise, the next message waits for
   * it, and may be overtaken by those of other subscriptions. Its errors are logged.
   *
   * @throws {ClusterError} `overloaded` beyond 100,000 subscriptions on this member.
   * @throws {Error} Before the member has started; `StoppedError` from `close()` on.
   */
  subscribe(listener: (message: T) => unknown, options?: SubscribeOptions): Promise<Subscription>;
  /**
   * Counts the subscriptions on all reachable members, including this one, from local knowledge.
   *
   * @throws As {@link subscribe} does, except `overloaded`.
   */
  subscriberCount(options?: CallOptions): Promise<number>;
}
