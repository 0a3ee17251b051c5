/**
 * The metrics of one member of a Raft group.
 *
 * @module
 */
import type { AnswerTimes } from "./core/group/answer_timer.ts";
import type { RaftNodeDurations, RaftNodeStats, RaftNodeStatus } from "./node/node_status.ts";
import { FailedReads, type ReadFailed } from "../metrics/_failed_reads.ts";
import { OwnRegistry } from "../metrics/_own_registry.ts";
import {
  type Destination,
  inSeconds,
  pulled,
  pulledHistogram,
  pulledSummary,
  type Sample,
} from "../metrics/_pulled.ts";
import type { Registry } from "../metrics/registry.ts";

/** The parts of a node that {@link raftMetrics} reads. */
export interface RaftReading {
  /** The node as it is now. */
  readonly status: RaftNodeStatus;
  /** Counts and gauges. */
  readonly stats: RaftNodeStats;
  /** Ends when the node closes, which unregisters the metrics. If absent, they stay registered. */
  watch?(): AsyncIterator<unknown>;
}

/** Options of {@link raftMetrics}. */
export interface RaftMetricsOptions {
  /** Where the metrics go; a registry holds one member at a time. A new one when absent. */
  readonly registry?: Registry;
  /** The name of the group, the label `cluster_name`. */
  readonly clusterName: string;
  /** The node. Read at every scrape. While that throws, the metrics concerned are missing; all others are served. */
  readonly node: RaftReading;
  /**
   * Told once of each metric that could not be read; every time counts in `cluster_metrics_failed_reads_total`.
   *
   * @default {a warning in LogTape's category `["@ck/cluster"]`}
   */
  readonly readFailed?: ReadFailed;
}

const ROLES = ["follower", "preCandidate", "candidate", "leader", "halted", "closed"] as const;
const PEER_STATES = ["probe", "replicate", "snapshot"] as const;

/**
 * Registers the metrics of a node. All are read when scraped; nothing is counted beside what the node counts itself. Once the node is closed
 * they are gone, and the registry can take those of another one.
 *
 * @example Usage
 * ```ts ignore
 * const registry = raftMetrics({ clusterName: "orders", node });
 * app.route("/", metricsRoutes(registry)); // GET /metrics
 * ```
 *
 * @throws {Error} When the registry holds a member, or something else has one of the names. It is then unchanged.
 * @returns The registry.
 */
export function raftMetrics(options: RaftMetricsOptions): Registry {
  const { node, clusterName } = options;
  // Use a separate registry first, so a name conflict leaves no partial registration.
  const own = new OwnRegistry();
  const registry = options.registry ?? new OwnRegistry();
  const failures = new FailedReads(registry, options.readFailed);
  const to: Destination = { registry: own, failures };
  const cluster = { cluster_name: clusterName };
  const one = (
    kind: "counter" | "gauge",
    name: string,
    help: string,
    read: (reading: RaftReading) => number,
  ) =>
    pulled(kind, `raft_${name}`, {
      ...to,
      help,
      read: () => [[cluster, read(node)]],
    });
  const many = (
    kind: "counter" | "gauge",
    name: string,
    help: string,
    label: string,
    read: (reading: RaftReading) => Iterable<readonly [string, number]>,
  ) =>
    pulled(kind, `raft_${name}`, {
      ...to,
      help,
      read: () =>
        [...read(node)].map(([value, count]): Sample => [{ ...cluster, [label]: value }, count]),
    });

  many(
    "gauge",
    "role",
    "1 for the node's current role, 0 for the others",
    "role",
    ({ status }) => ROLES.map((role) => [role, status.role === role ? 1 : 0]),
  );
  one("gauge", "term", "The latest term that the node knows of", ({ status }) => status.term);
  one(
    "gauge",
    "has_leader",
    "Whether a leader is known",
    ({ status }) => status.role === "leader" || status.leader !== undefined ? 1 : 0,
  );
  one("gauge", "last_index", "Last index of the log", ({ status }) => status.lastIndex);
  one(
    "gauge",
    "durable_index",
    "Last locally durable index",
    ({ status }) => status.durableIndex,
  );
  one("gauge", "commit_index", "Last index committed", ({ status }) => status.commitIndex);
  one(
    "gauge",
    "applied_index",
    "Last index that the state machine holds",
    ({ status }) => status.appliedIndex,
  );
  one(
    "gauge",
    "snapshot_index",
    "Index of the newest snapshot",
    ({ status }) => status.snapshot?.index ?? 0,
  );
  one("gauge", "voters", "Members with a vote", ({ status }) => status.config.voters.length);
  one("gauge", "learners", "Non-voting members", ({ status }) => status.config.learners.length);
  many(
    "gauge",
    "peer_match_index",
    "Highest index replicated to a peer (leader only)",
    "peer",
    ({ status }) => status.peers.map(({ id, match }) => [id, match]),
  );
  many(
    "gauge",
    "peer_inflight_bytes",
    "Unacknowledged append bytes for a peer (leader only)",
    "peer",
    ({ status }) => status.peers.map(({ id, inflightBytes }) => [id, inflightBytes]),
  );
  many(
    "gauge",
    "peer_silent_seconds",
    "Seconds since the last contact with a peer (leader only)",
    "peer",
    ({ status }) => status.peers.map(({ id, silentMs }) => [id, silentMs / 1_000]),
  );
  const answered = (name: string, help: string, of: "appendTimes" | "heartbeatTimes") =>
    pulledSummary(`raft_${name}`, {
      ...to,
      help,
      read: () =>
        node.status.peers.map((peer) => {
          const { count, sumMs }: AnswerTimes = peer[of];
          return [{ ...cluster, peer: peer.id }, { count, sum: sumMs / 1_000 }];
        }),
    });
  answered(
    "peer_append_seconds",
    "Append round-trip time, including the peer's disk write (leader only)",
    "appendTimes",
  );
  answered(
    "peer_heartbeat_seconds",
    "Heartbeat round-trip time (leader only)",
    "heartbeatTimes",
  );
  many(
    "gauge",
    "peers",
    "Peers by replication state (leader only)",
    "state",
    ({ status }) =>
      PEER_STATES.map((state) => [
        state,
        status.peers.filter((peer) => peer.state === state).length,
      ]),
  );

  many(
    "counter",
    "role_changes_total",
    "Role transitions, by new role",
    "role",
    ({ stats }) => Object.entries(stats.roles),
  );
  one(
    "counter",
    "quorums_lost_total",
    "Leader step-downs after losing quorum contact",
    ({ stats }) => stats.quorumsLost,
  );
  many(
    "counter",
    "pre_votes_refused_total",
    "Rejected pre-votes, by reason",
    "reason",
    ({ stats }) => Object.entries(stats.preVotesRefused),
  );
  one(
    "counter",
    "proposals_committed_total",
    "Proposals that were committed and answered here",
    ({ stats }) => stats.proposalsCommitted,
  );
  many(
    "counter",
    "proposals_failed_total",
    "Proposals that failed here, by reason",
    "reason",
    ({ stats }) => Object.entries(stats.proposalsFailed),
  );
  one(
    "gauge",
    "proposals_queued",
    "Proposals that wait to be appended",
    ({ stats }) => stats.proposalsQueued,
  );
  one(
    "gauge",
    "unapplied_bytes",
    "Bytes of local proposals appended and not yet applied",
    ({ stats }) => stats.unappliedBytes,
  );
  one("gauge", "reads_pending", "Pending linearizable reads", ({ stats }) => stats.readsPending);
  one("counter", "applied_total", "Entries applied", ({ stats }) => stats.entriesApplied);
  one(
    "gauge",
    "apply_waiting",
    "Entries committed that wait for the state machine",
    ({ stats }) => stats.entriesWaiting,
  );
  one("gauge", "sessions", "Clients with sessions", ({ stats }) => stats.sessions);
  one(
    "gauge",
    "oldest_entry_age_seconds",
    "Seconds since the oldest entry not in a snapshot was applied",
    ({ stats }) => stats.oldestEntryAgeMs / 1_000,
  );
  many(
    "counter",
    "snapshots_total",
    "Snapshots, by outcome",
    "outcome",
    ({ stats }) => Object.entries(stats.snapshots),
  );
  many(
    "counter",
    "refused_total",
    "Rejected inputs and non-fatal errors, by reason",
    "reason",
    ({ stats }) => Object.entries(stats.refused),
  );

  const timed = (name: string, help: string, of: keyof RaftNodeDurations) =>
    pulledHistogram(`raft_${name}`, {
      ...to,
      help,
      labels: cluster,
      read: () => inSeconds(node.stats.durations[of]),
    });
  timed("commit_seconds", "Time from append to apply for a batch of local proposals", "commit");
  timed("persist_seconds", "Time for a log write to become durable", "persist");
  timed("apply_seconds", "Time to apply a batch to the state machine", "apply");
  timed("snapshot_seconds", "Time to store a snapshot", "snapshot");
  timed("snapshot_send_seconds", "Time to send a snapshot to a peer", "snapshotSend");
  timed("restore_seconds", "Time to restore the state machine from a snapshot", "restore");

  one("counter", "log_batches_total", "Writes of the log", ({ stats }) => stats.log.batches);
  one(
    "counter",
    "log_entries_total",
    "Entries written to the log",
    ({ stats }) => stats.log.entries,
  );
  one(
    "counter",
    "log_bytes_total",
    "Bytes written to the log",
    ({ stats }) => stats.log.bytesWritten,
  );
  one(
    "counter",
    "log_syncs_total",
    "Log syncs; entries / syncs measures group commit",
    ({ stats }) => stats.log.syncs,
  );
  one(
    "gauge",
    "log_last_sync_seconds",
    "Duration of the last log sync",
    ({ stats }) => stats.log.lastSyncMs / 1_000,
  );
  one(
    "gauge",
    "log_pending_bytes",
    "Bytes waiting to be written to the log",
    ({ stats }) => stats.log.pendingBytes,
  );
  one("gauge", "log_segments", "Files of the log", ({ stats }) => stats.log.segments);

  one("counter", "steps_total", "Inputs processed by the core", ({ stats }) => stats.driver.steps);
  one(
    "counter",
    "late_timers_total",
    "Timers more than 20 ms late: the event loop was blocked",
    ({ stats }) => stats.driver.lateTimers,
  );
  one(
    "gauge",
    "worst_timer_lateness_seconds",
    "Maximum timer delay since startup",
    ({ stats }) => stats.driver.worstTimerLatenessMs / 1_000,
  );

  one(
    "counter",
    "frames_sent_total",
    "Frames sent to members",
    ({ stats }) => stats.transport.framesSent,
  );
  one("counter", "bytes_sent_total", "Frame bytes sent", ({ stats }) => stats.transport.bytesSent);
  one(
    "counter",
    "frames_received_total",
    "Frames received",
    ({ stats }) => stats.transport.framesReceived,
  );
  one(
    "counter",
    "appends_dropped_total",
    "Appends dropped because of the local write backlog",
    ({ stats }) => stats.transport.appendsDropped,
  );
  one(
    "counter",
    "frames_dropped_total",
    "Frames dropped: member unreachable, or queue full",
    ({ stats }) => stats.transport.framesDropped,
  );
  one(
    "counter",
    "streams_opened_total",
    "Streams opened to members",
    ({ stats }) => stats.transport.streamsOpened,
  );
  one(
    "counter",
    "streams_failed_total",
    "Streams that broke, or could not be opened",
    ({ stats }) => stats.transport.streamsFailed,
  );
  one(
    "counter",
    "snapshot_bytes_sent_total",
    "Bytes of snapshots sent",
    ({ stats }) => stats.transport.snapshotBytesSent,
  );
  one(
    "counter",
    "snapshot_bytes_received_total",
    "Bytes of snapshots received",
    ({ stats }) => stats.transport.snapshotBytesReceived,
  );
  one(
    "gauge",
    "send_queue_bytes",
    "Bytes that wait to be sent",
    ({ stats }) => stats.transport.queuedBytes,
  );
  const unregister = own.registerIn(registry, "a member of a Raft group");
  if (node.watch !== undefined) void ended(node.watch()).then(unregister, unregister);
  return registry;
}

async function ended(changes: AsyncIterator<unknown>): Promise<void> {
  while (!(await changes.next()).done);
}
