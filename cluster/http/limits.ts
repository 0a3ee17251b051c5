import { assertInteger, settle } from "../../kit/pure/options.ts";

/** Limits of `cluster.api()`, each an integer of 1 or more. Those for headers and connections are your server's. */
export interface ApiOptions {
  /** A longer body gets 413. @default {1048576} */
  readonly maxBodyBytes?: number;
  /** A body that takes longer gets 408. @default {10000} */
  readonly bodyTimeoutMs?: number;
  /** Open streams of `/v1/watch` and `/v1/events` together; one more gets 503. @default {10000} */
  readonly maxStreams?: number;
}

/** Fills in the defaults. @throws {TypeError | RangeError} When a limit is unknown, or out of range. */
export function limitsOf(options: ApiOptions): Required<ApiOptions> {
  const action = "serve the API";
  const defaults = { maxBodyBytes: 1024 * 1024, bodyTimeoutMs: 10_000, maxStreams: 10_000 };
  const limits = settle(action, options, defaults);
  for (const [name, value] of Object.entries(limits)) {
    assertInteger(action, name, value, 2 ** 31 - 1);
  }
  return limits;
}
