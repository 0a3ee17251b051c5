/**
 * Several sources of peers as one.
 *
 * @module
 */
import { systemClock } from "../kit/clock.ts";
import { logCallbackError } from "../kit/logger.ts";
import { DISCOVERY_TIMEOUT_MS, partDeadlineOf, withDeadline } from "./deadline.ts";
import { misuse } from "./_options.ts";
import { allFailed, discovered } from "./_outcome.ts";
import type { Discovery } from "./discovery.ts";

/**
 * Combines the distinct addresses of several sources, in the sources' order. It queries them
 * concurrently, and reports a failed one to `onFailure`.
 *
 * `discover` rejects with an `AggregateError` only if every source failed. Without sources the
 * result is empty.
 *
 * @throws {TypeError} When an argument is not a `Discovery`, such as an array of them.
 *
 * @example Usage
 * ```ts
 * import { joinedPeers, staticPeers } from "@ck/cluster/discovery";
 * import { assertEquals } from "@std/assert";
 *
 * const peers = joinedPeers(
 *   staticPeers(["10.0.0.1:8080", "10.0.0.2:8080"]),
 *   staticPeers(["10.0.0.2:8080", "10.0.0.3:8080"]),
 * );
 * assertEquals(await peers.discover(), ["10.0.0.1:8080", "10.0.0.2:8080", "10.0.0.3:8080"]);
 * ```
 */
export function joinedPeers(...sources: readonly Discovery[]): Discovery {
  for (const source of sources) {
    if (typeof source?.discover !== "function") {
      throw misuse(TypeError, "each source must have the method discover", source);
    }
  }
  return Object.freeze<Discovery>({
    source: sources.map(({ source }) => source).join(" + "),
    async discover(given = {}) {
      const { signal, onFailure } = given;
      signal?.throwIfAborted();
      const deadline = partDeadlineOf(signal) ?? {
        clock: systemClock(),
        // A caller may have wrapped the signal of its own deadline.
        timeoutMs: DISCOVERY_TIMEOUT_MS - 2_000,
        signal,
        onListenerError: (error) => logCallbackError("an abort listener", error),
      };
      const pending = sources.map(async (source) => {
        // A source that has reported its parts is not reported again when it throws.
        let reports = 0;
        const report = onFailure === undefined ? {} : {
          onFailure: (failure: Parameters<typeof onFailure>[0]) => {
            reports++;
            onFailure(failure);
          },
        };
        try {
          return await withDeadline(
            (signal) => discovered(source, { ...given, ...report, signal }),
            deadline,
          );
        } catch (error) {
          if (reports === 0 && !signal?.aborted) {
            onFailure?.(Object.freeze({ source: source.source, error }));
          }
          throw error;
        }
      });
      const results = await Promise.allSettled(pending);
      signal?.throwIfAborted();
      const errors = results.flatMap((result) =>
        result.status === "rejected" ? [result.reason as unknown] : []
      );
      if (sources.length > 0 && errors.length === sources.length) {
        throw allFailed(errors, "Cannot discover peers by any source");
      }
      const found = results.flatMap((result) => result.status === "fulfilled" ? result.value : []);
      return Object.freeze([...new Set(found)]);
    },
  });
}
