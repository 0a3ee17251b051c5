/**
 * Notifies members that were removed while offline. The leader replicates to them only briefly,
 * after which they would campaign forever. The handshake reports their configuration index, and its
 * rejection tells them of the removal.
 *
 * Rejection is safe: a node with no configuration newer than a committed one that excludes it has
 * no vote and no entries that the group needs. A re-added node is admitted by every peer with the
 * entry that adds it, and needs no others.
 *
 * @module
 */
import { isMember } from "../core/group/config.ts";
import type { ClusterConfig, Index, NodeId } from "../core/entry.ts";

/** A configuration and its log index. */
export interface KnownConfig {
  readonly config: ClusterConfig;
  readonly configIndex: Index;
}

/** The configurations known to a node. */
export interface KnownConfigs {
  /** The active configuration, which may be uncommitted. */
  readonly latest: KnownConfig;
  /** The configuration at the applied index, which is committed. */
  readonly applied: KnownConfig;
}

/** Returns the node's latest configuration index if it considers itself a member, otherwise 0. */
export function memberAsOf(id: NodeId, { latest, applied }: KnownConfigs): Index {
  return isMember(latest.config, id) || isMember(applied.config, id) ? latest.configIndex : 0;
}

/** Returns a rejection message if the peer is known to have been removed. */
export function removalOf(
  id: NodeId,
  asOf: Index,
  { latest, applied }: KnownConfigs,
): string | undefined {
  if (asOf === 0 || asOf > applied.configIndex) return undefined;
  if (isMember(latest.config, id) || isMember(applied.config, id)) return undefined;
  return [
    `Member '${id}' was removed from the group: the configuration at ${applied.configIndex} excludes it, and its latest is at ${asOf}.`,
    `Remedy: stop it and delete its directory, or add '${id}' again`,
  ].join(" ");
}
