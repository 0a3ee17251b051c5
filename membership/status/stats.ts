/**
 * The numbers of a node.
 *
 * @module
 */
import type { Tally } from "../../kit/pure/tally.ts";
import type { GossipCounter, GossipStats } from "../../gossip/strategy.ts";
import type { TransportStats } from "../../transport/transport.ts";
import type { DriverStats } from "../driver/driver.ts";

/** All numbers of a node, at one instant. Frozen. */
export interface NodeStats {
  /** The protocol's gauges. */
  readonly gossip: GossipStats;
  /** The driver's counts. */
  readonly driver: DriverStats;
  /** The transport's counts and gauges. */
  readonly transport: TransportStats;
  /** What the protocol counted, by counter. */
  readonly counted: Readonly<Partial<Record<GossipCounter, number>>>;
  /** How many times something was refused, by reason. */
  readonly refused: Readonly<Record<string, number>>;
  /** How many times an observer threw. */
  readonly observersFailed: number;
}

/** What {@link nodeStats} reads. */
export interface NodeCounts {
  /** The protocol. */
  readonly core: { readonly stats: GossipStats };
  /** What drives it. */
  readonly driver: { readonly stats: DriverStats };
  /** See {@link NodeStats.counted}. */
  readonly counted: Tally;
  /** See {@link NodeStats.refused}. */
  readonly refused: Tally;
  /** See {@link NodeStats.observersFailed}. */
  readonly observersFailed: Tally;
}

/** Reads all numbers, now. */
export function nodeStats(
  { core, driver, counted, refused, observersFailed }: NodeCounts,
  transport: { readonly stats: TransportStats },
): NodeStats {
  return Object.freeze({
    gossip: core.stats,
    driver: driver.stats,
    transport: transport.stats,
    counted: counted.counts,
    refused: refused.counts,
    observersFailed: observersFailed.total,
  });
}
