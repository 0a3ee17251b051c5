import type { Peer } from "../../../shard/peer.ts";
import type { Address } from "../../strategy.ts";

/** Below this size, round robin reaches the seed as often. */
const MIN_PEERS = 4;

/**
 * Returns the name of the only seed, if the local node is to give it every second probe.
 *
 * A seed that restarts before its crash is detected learns of the cluster from the first probe that
 * reaches it. Round robin leaves a node unprobed for two intervals with a probability of e⁻². The
 * first other peer by name therefore watches the seed, which adds no traffic.
 */
export function watchedSeed(peers: readonly Peer[], seed: Address | undefined): string | undefined {
  if (seed === undefined || peers.length < MIN_PEERS) return undefined;
  if (!peers.find(({ addr }) => addr !== seed)?.self) return undefined;
  return peers.find(({ addr }) => addr === seed)?.name;
}
