import type { DurationStats } from "../../kit/pure/durations.ts";
import type { ScuttlebuttEvent } from "./state/model.ts";
import type { NodeTable } from "./state/table.ts";

/**
 * The result of an outbound stream exchange:
 *
 * - `answered`: a peer responded;
 * - `self`: the address is the node's own;
 * - `overloaded`: the peer rejected it because of load;
 * - `unreachable`: no complete, valid response arrived in time;
 * - `cluster`: the peer belongs to another cluster;
 * - `name`: the peer has the local node's name.
 */
export type ExchangeResult =
  | "answered"
  | "self"
  | "overloaded"
  | "unreachable"
  | "cluster"
  | "name";

/**
 * Counters and gauges specific to Scuttlebutt, read at scrape time. Counters start when the core is
 * created.
 */
export interface ScuttlebuttStats {
  /** Rounds begun. */
  readonly rounds: number;
  /** Packets sent. */
  readonly packetsOutbound: number;
  /** Packets received, refused ones included. */
  readonly packetsInbound: number;
  /** Bytes of packets sent: Kite's `packet_bytes_outbound_total`. */
  readonly packetBytesOutbound: number;
  /** Bytes of packets received: Kite's `packet_bytes_inbound_total`. */
  readonly packetBytesInbound: number;
  /** Outbound stream exchanges: Kite's `connections_outbound_total`. */
  readonly streamsOutbound: number;
  /** Inbound stream exchanges: Kite's `connections_inbound_total`. */
  readonly streamsInbound: number;
  /** Bytes of requests and replies sent: Kite's `stream_bytes_outbound_total`. */
  readonly streamBytesOutbound: number;
  /** Bytes of requests and replies received: Kite's `stream_bytes_inbound_total`. */
  readonly streamBytesInbound: number;
  /** Completed outbound stream exchanges, by result. */
  readonly exchanges: Readonly<Record<ExchangeResult, number>>;
  /** Watcher events, by type. */
  readonly events: Readonly<Record<ScuttlebuttEvent["type"], number>>;
  /** Intervals between consecutive heartbeats of a node, across all peers. */
  readonly heartbeatGaps: DurationStats;
  /** Digest entries sent. */
  readonly digestEntriesOutbound: number;
  /** Digest entries received. */
  readonly digestEntriesInbound: number;
  /** Delta entries sent. */
  readonly deltaEntriesOutbound: number;
  /** Delta entries received. */
  readonly deltaEntriesInbound: number;
  /** Size of a full digest, which is paged above `maxPacketBytes`. */
  readonly digestBytes: number;
  /** Mean fraction of nodes that a peer's digest page covers; 1 with full digests. */
  readonly digestCoverage: number;
  /** Bytes of all entries of all nodes. */
  readonly stateBytes: number;
  /** Stored entries that have a value. */
  readonly liveEntries: number;
  /** Stored key tombstones. */
  readonly tombstones: number;
  /** Stored protocol-internal entries. */
  readonly internalEntries: number;
  /** Nodes that are up, including the local one unless it left. */
  readonly nodesUp: number;
  /** Nodes marked down. */
  readonly nodesDown: number;
  /** Known nodes that left gracefully. */
  readonly nodesLeft: number;
  /** Tombstones of removed nodes. */
  readonly graves: number;
  /** Compactions of the local state. */
  readonly compactions: number;
  /** The largest estimated backlog, in bytes, that a message omitted in the last round. */
  readonly backlogBytes: number;
  /** The greatest score `t/μ` among peers that are up. */
  readonly worstSuspicion: number;
  /** Milliseconds excluded from failure detection because this process was paused. */
  readonly stalledMs: number;
}

/** The mutable counters of {@link ScuttlebuttStats}. */
export type Counts = {
  -readonly [Name in Extract<keyof ScuttlebuttStats, `${string}bound`>]: number;
};

/** Creates zeroed counters. */
export function counts(): Counts {
  return {
    packetsOutbound: 0,
    packetsInbound: 0,
    packetBytesOutbound: 0,
    packetBytesInbound: 0,
    streamsOutbound: 0,
    streamsInbound: 0,
    streamBytesOutbound: 0,
    streamBytesInbound: 0,
    digestEntriesOutbound: 0,
    digestEntriesInbound: 0,
    deltaEntriesOutbound: 0,
    deltaEntriesInbound: 0,
  };
}

/** Counts nodes by liveness. */
export function populationOf(
  records: Iterable<{ readonly left: boolean; readonly down: boolean }>,
): Pick<ScuttlebuttStats, "nodesUp" | "nodesDown" | "nodesLeft"> {
  let nodesUp = 0;
  let nodesDown = 0;
  let nodesLeft = 0;
  for (const { left, down } of records) {
    if (left) nodesLeft++;
    else if (down) nodesDown++;
    else nodesUp++;
  }
  return { nodesUp, nodesDown, nodesLeft };
}

/** Sums the entries of all records, and finds the highest suspicion of a live peer. */
export function totalsOf(
  table: NodeTable,
  clock: number,
): Pick<
  ScuttlebuttStats,
  "stateBytes" | "liveEntries" | "tombstones" | "internalEntries" | "worstSuspicion"
> {
  let stateBytes = 0;
  let liveEntries = 0;
  let tombstones = 0;
  let internalEntries = 0;
  let worstSuspicion = 0;
  for (const record of table.records) {
    stateBytes += record.bytes;
    liveEntries += record.liveKeys;
    tombstones += record.tombstones;
    internalEntries += record.size - record.liveKeys - record.tombstones;
    if (!table.isLive(record)) continue;
    worstSuspicion = Math.max(worstSuspicion, record.detector!.suspicion(clock));
  }
  return { stateBytes, liveEntries, tombstones, internalEntries, worstSuspicion };
}
