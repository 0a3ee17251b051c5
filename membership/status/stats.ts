/**
 * Node statistics.
 *
 * @module
 */
import type { Tally } from "../../kit/pure/tally.ts";
import type { GossipCounter, GossipStats } from "../../gossip/strategy.ts";
import type { TransportStats } from "../../transport/transport.ts";
import type { DriverStats } from "../driver/driver.ts";

/** A frozen snapshot of a node's counters and gauges. */
export interface NodeStats {
  /** The protocol's gauges. */
  readonly gossip: GossipStats;
  /** The driver's counts. */
  readonly driver: DriverStats;
  /** The transport's counts and gauges. */
  readonly transport: TransportStats;
  /** The protocol's counters, by name. */
  readonly counted: Readonly<Partial<Record<GossipCounter, number>>>;
  /** Refusals, by reason. */
  readonly refused: Readonly<Record<string, number>>;
  /** The number of errors thrown by observers. */
  readonly observersFailed: number;
}

/** The inputs of {@link nodeStats}. */
export interface NodeCounts {
  /** The protocol. */
  readonly core: { readonly current: { readonly stats: GossipStats } };
  readonly driver: { readonly stats: DriverStats };
  /** See {@link NodeStats.counted}. */
  readonly counted: Tally;
  /** See {@link NodeStats.refused}. */
  readonly refused: Tally;
  /** See {@link NodeStats.observersFailed}. */
  readonly observersFailed: Tally;
}

/** Takes a snapshot of the statistics. */
export function nodeStats(
  { core, driver, counted, refused, observersFailed }: NodeCounts,
  transport: { readonly stats: TransportStats },
): NodeStats {
  return Object.freeze({
    gossip: core.current.stats,
    driver: driver.stats,
    transport: transport.stats,
    counted: counted.counts,
    refused: refused.counts,
    observersFailed: observersFailed.total,
  });
}
