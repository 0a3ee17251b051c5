import type { CallOptions } from "../../../../kit/calls.ts";

/** Options of `client.exclusive()` and `client.acquire()`. `signal` ends the waiting, not work that has begun. */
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
