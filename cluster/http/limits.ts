import { assertInteger } from "../../kit/pure/options.ts";
import { assertBoolean, optionsOf } from "../../kit/pure/arguments.ts";

/** Options of `cluster.metricsRoutes()`, which `cluster.api()` has too. */
export interface ReadAccessOptions {
  /**
   * Whether reading needs the read-only token that `ck-cluster token` prints, an accepted secret, or a verified client
   * certificate. Other requests get 401. The probes and the clients' routing view stay open, and `openStatus` opens the rest.
   * A member without a secret and TLS admits local requests instead, and others get 403.
   *
   * @default {false} everyone who reaches the routes reads the names of stores, queues and jobs
   */
  readonly token?: boolean;
}

/** Options of `cluster.api()`. Each limit is an integer of 1 or more; those for headers and connections are your server's. */
export interface ApiOptions extends ReadAccessOptions {
  /**
   * Whether the dashboard and `/status` show the names of locks and singletons, and what jobs threw. Everyone who reaches
   * these routes then sees them, so put them behind your login or `token`. It has no effect in a cluster without a `secret`.
   *
   * @default {false}
   */
  readonly details?: boolean;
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
  const switches = { details: false, token: false };
  const { details, token, ...limits } = optionsOf(action, options, { ...defaults, ...switches });
  assertBoolean(action, "details", details);
  assertBoolean(action, "token", token);
  for (const [name, value] of Object.entries(limits)) {
    assertInteger(action, name, value, 2 ** 31 - 1);
  }
  return { ...limits, details, token };
}

/** The `token` option of `metricsRoutes()`. @throws {TypeError} When an option is unknown or invalid. */
export function needsToken(options: ReadAccessOptions): boolean {
  const action = "serve the metrics";
  const { token } = optionsOf(action, options, { token: false });
  assertBoolean(action, "token", token);
  return token;
}
