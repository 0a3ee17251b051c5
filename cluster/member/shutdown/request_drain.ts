import type { CallOptions } from "../../../kit/calls.ts";
import type { Logger } from "../../../kit/logger.ts";

/** Objects have this long to begin closing their sockets before `drain`, which then waits for the close frames. */
export const SOCKETS_CLOSE_MS = 10;

/** The argument of {@link CloseOptions.drain}. */
export interface DrainContext {
  /**
   * Whether other members still depend on this one, as when all stop together. A server in which
   * the member is mounted must then listen until `close()` has resolved.
   */
  readonly needsServer: boolean;
}

/**
 * Options of `close()` and `leave()`.
 *
 * @example Usage
 * ```ts
 * import { Cluster } from "@ck/cluster";
 * import { assertEquals } from "@std/assert";
 *
 * const cluster = await Cluster.join({ listen: "127.0.0.1:0" });
 * let visits = 0;
 * await cluster.close({
 *   drain: async () => visits = (await cluster.store<number>("visits").increment("all")).value,
 * });
 * assertEquals(visits, 1);
 * ```
 */
export interface CloseOptions extends CallOptions {
  /**
   * Waits for the application's requests. It is called once, after the handoff, and the member serves calls until it
   * settles or `drainTimeoutMs` runs out. An error that it throws is logged. It must not await `close()`.
   */
  readonly drain?: ((context: DrainContext) => unknown) | undefined;
}

type Drain = NonNullable<CloseOptions["drain"]>;

/** The `drain` callbacks of all calls of `close()` on one member. */
export class RequestDrain {
  readonly #logger: Logger;
  readonly #added = new WeakSet<Drain>();
  readonly #context = Promise.withResolvers<DrainContext>();
  #pending = 0;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Whether a callback has yet to begin or to settle. */
  get isPending(): boolean {
    return this.#pending > 0;
  }

  add(drain: Drain): void {
    if (this.#added.has(drain)) return;
    this.#added.add(drain);
    this.#pending++;
    this.#context.promise.then(drain)
      .catch((error) => this.#logger.error("the 'drain' callback of close() failed", { error }))
      .finally(() => this.#pending--);
  }

  /** Calls the callbacks, and from now on each as it is added. Idempotent. */
  begin(context: DrainContext): void {
    this.#context.resolve(Object.freeze(context));
  }
}
