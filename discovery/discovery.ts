/**
 * The interface of all sources of peer addresses.
 *
 * @module
 */

/** The failure of a source, or of a part of one. Frozen. */
export interface DiscoveryFailure {
  /** The host name, path or source that failed. */
  readonly source: string;
  /** The cause. */
  readonly error: unknown;
  /** The source has answered with something invalid, so that waiting does not help. A `Cluster` then does not bootstrap. */
  readonly isInvalid?: true;
}

/** Options of {@link Discovery.discover}. */
export interface DiscoverOptions {
  /** Aborts the search; `discover` then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Called for each part that fails, even if `discover` resolves. Must not throw. */
  readonly onFailure?: (failure: DiscoveryFailure) => void;
}

/**
 * A source of peer addresses. A node queries it before every attempt to join, and caches neither
 * results nor failures.
 */
export interface Discovery {
  /** One line for logs and the status page: `dns A/AAAA peers.example:8080`. */
  readonly source: string;
  /**
   * Looks for peers now.
   *
   * @returns Distinct `ip:port` strings, with IPv6 in brackets. They may include the local address.
   * An empty list is normal for the first node.
   * @throws {AggregateError} When every part failed. It holds all failures.
   */
  discover(options?: DiscoverOptions): Promise<readonly string[]>;
}
