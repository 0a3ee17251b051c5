import type { GossipStrategy } from "../../gossip/strategy.ts";
import type { Algorithm } from "../../shard/placement.ts";

/** Settings that all processes of a world share. */
export interface ProcessSettings {
  readonly strategy: GossipStrategy;
  readonly algorithm: Algorithm;
  readonly rejoinIntervalMs: number;
  readonly maxJoinPeers: number;
  readonly minClusterSize: number;
  /**
   * Maximum packets queued for a paused process, modelling the driver's and transport's buffers.
   */
  readonly maxWaitingPackets: number;
}
