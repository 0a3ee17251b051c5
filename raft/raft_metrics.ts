/**
 * The metrics of one member of a Raft group.
 *
 * @module
 */
import type { AnswerTimes } from "./core/group/round_trip_timer.ts";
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
import { assertOptions } from "../kit/pure/arguments.ts";

/** The parts of a node that {@link raftMetrics} reads. */
export interface RaftReading {
  /** The node's current status. */
  readonly status: RaftNodeStatus;
  /** Counters and gauges. */
  readonly stats: RaftNodeStats;
  /** Ends when the node closes, which unregisters the metrics. If absent, they stay registered. */
  watch?(): AsyncIterator<unknown>;
}

/** Options of {@link raftMetrics}. */
export interface RaftMetricsOptions {
  /** The registry, which serves one member at a time. Defaults to a new one. */
  readonly registry?: Registry;
  /** The group's name, used as the `cluster_name` label. */
  readonly clusterName: string;
  /**
   * The node, which is read on every scrape. A read that throws omits only the affected metrics.
   */
  readonly node: RaftReading;
  /**
   * Called on each metric's first failed read. Every failure increments
   * `cluster_metrics_failed_reads_total`.
   *
   * @default {a warning in LogTape's category `["@ck/cluster"]`}
   */
  readonly readFailed?: ReadFailed;
}

const ROLES = ["follower", "preCandidate", "candidate", "leader", "halted", "closed"] as const;
const PEER_STATES = ["probe", "replicate", "snapshot"] as const;

/**
 * Registers a node's metrics, which are read from its status and statistics on each scrape. Closing
 * the node unregisters them, so another node can reuse the registry.
 *
 * @example Usage
 * ```ts ignore
 * const registry = raftMetrics({ clusterName: "orders", node });
 * app.route("/", metricsRoutes(registry)); // GET /metrics
 * ```
 *
 * @throws {Error} When a member or metric name is already registered. The registry is unchanged.
 * @returns The registry.
 */
export function raftMetrics(options: RaftMetricsOptions): Registry {
  assertOptions("register Raft's metrics", options, [
    "registry",
    "clusterName",
    "node",
    "readFailed",
  ]);
  const { node, clusterName } = options;
  // Use a separate registry first, so a name conflict leaves no partial registration.
  const staging = new OwnRegistry();
  const registry = options.registry ?? new OwnRegistry();
  const failures = new FailedReads(registry, options.readFailed);
  const to: Destination = { registry: staging, failures };
  const cluster = { cluster_name: clusterName };
  const scalar = (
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
  const labeled = (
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

  labeled(
    "gauge",
    "role",
    "1 for the node's current role, 0 for the others",
    "role",
    ({ status }) => ROLES.map((role) => [role, status.role === role ? 1 : 0]),
  );
  scalar("gauge", "term", "Current term", ({ status }) => status.term);
  scalar(
    "gauge",
    "has_leader",
    "Whether a leader is known",
    ({ status }) => status.role === "leader" || status.leader !== undefined ? 1 : 0,
  );
  scalar("gauge", "last_index", "Last index of the log", ({ status }) => status.lastIndex);
  scalar(
    "gauge",
    "durable_index",
    "Last locally durable index",
    ({ status }) => status.durableIndex,
  );
  scalar("gauge", "commit_index", "Last index committed", ({ status }) => status.commitIndex);
  scalar(
    "gauge",
    "applied_index",
    "Last index applied to the state machine",
    ({ status }) => status.appliedIndex,
  );
  scalar(
    "gauge",
    "snapshot_index",
    "Index of the newest snapshot",
    ({ status }) => status.snapshot?.index ?? 0,
  );
  scalar(
    "gauge",
    "snapshot_failing",
    "1 from a failed snapshot until one succeeds",
    ({ status }) => Number(status.snapshotError !== undefined),
  );
  scalar("gauge", "voters", "Voting members", ({ status }) => status.config.voters.length);
  scalar("gauge", "learners", "Non-voting members", ({ status }) => status.config.learners.length);
  labeled(
    "gauge",
    "peer_match_index",
    "Highest index replicated to a peer (leader only)",
    "peer",
    ({ status }) => status.peers.map(({ id, match }) => [id, match]),
  );
  labeled(
    "gauge",
    "peer_inflight_bytes",
    "Unacknowledged append bytes for a peer (leader only)",
    "peer",
    ({ status }) => status.peers.map(({ id, inflightBytes }) => [id, inflightBytes]),
  );
  labeled(
    "gauge",
    "peer_silent_seconds",
    "Seconds since the last contact with a peer (leader only)",
    "peer",
    ({ status }) => status.peers.map(({ id, silentMs }) => [id, silentMs / 1_000]),
  );
  const roundTrip = (name: string, help: string, of: "appendTimes" | "heartbeatTimes") =>
    pulledSummary(`raft_${name}`, {
      ...to,
      help,
      read: () =>
        node.status.peers.map((peer) => {
          const { count, sumMs }: AnswerTimes = peer[of];
          return [{ ...cluster, peer: peer.id }, { count, sum: sumMs / 1_000 }];
        }),
    });
  roundTrip(
    "peer_append_seconds",
    "Append round-trip time, including the peer's disk write (leader only)",
    "appendTimes",
  );
  roundTrip(
    "peer_heartbeat_seconds",
    "Heartbeat round-trip time (leader only)",
    "heartbeatTimes",
  );
  labeled(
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

  labeled(
    "counter",
    "role_changes_total",
    "Role transitions, by new role",
    "role",
    ({ stats }) => Object.entries(stats.roles),
  );
  scalar(
    "counter",
    "quorums_lost_total",
    "Leader step-downs after losing quorum contact",
    ({ stats }) => stats.quorumsLost,
  );
  labeled(
    "counter",
    "pre_votes_refused_total",
    "Rejected pre-votes, by reason",
    "reason",
    ({ stats }) => Object.entries(stats.preVotesRefused),
  );
  scalar(
    "counter",
    "proposals_committed_total",
    "Local proposals committed and applied",
    ({ stats }) => stats.proposalsCommitted,
  );
  labeled(
    "counter",
    "proposals_failed_total",
    "Failed local proposals, by reason",
    "reason",
    ({ stats }) => Object.entries(stats.proposalsFailed),
  );
  scalar(
    "gauge",
    "proposals_queued",
    "Proposals waiting to be appended",
    ({ stats }) => stats.proposalsQueued,
  );
  scalar(
    "gauge",
    "unapplied_bytes",
    "Bytes of local proposals appended and not yet applied",
    ({ stats }) => stats.unappliedBytes,
  );
  scalar("gauge", "reads_pending", "Pending linearizable reads", ({ stats }) => stats.readsPending);
  scalar("counter", "applied_total", "Entries applied", ({ stats }) => stats.entriesApplied);
  scalar(
    "gauge",
    "apply_waiting",
    "Committed entries waiting to be applied",
    ({ stats }) => stats.entriesWaiting,
  );
  scalar("gauge", "sessions", "Active client sessions", ({ stats }) => stats.sessions);
  scalar(
    "gauge",
    "oldest_entry_age_seconds",
    "Seconds since the oldest entry not in a snapshot was applied",
    ({ stats }) => stats.oldestEntryAgeMs / 1_000,
  );
  labeled(
    "counter",
    "snapshots_total",
    "Snapshots, by outcome",
    "outcome",
    ({ stats }) => Object.entries(stats.snapshots),
  );
  labeled(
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

  scalar(
    "counter",
    "log_batches_total",
    "Batches written to the log",
    ({ stats }) => stats.log.batches,
  );
  scalar(
    "counter",
    "log_entries_total",
    "Entries written to the log",
    ({ stats }) => stats.log.entries,
  );
  scalar(
    "counter",
    "log_bytes_total",
    "Bytes written to the log",
    ({ stats }) => stats.log.bytesWritten,
  );
  scalar(
    "counter",
    "log_syncs_total",
    "Log syncs; entries / syncs measures group commit",
    ({ stats }) => stats.log.syncs,
  );
  scalar(
    "gauge",
    "log_last_sync_seconds",
    "Duration of the last log sync",
    ({ stats }) => stats.log.lastSyncMs / 1_000,
  );
  scalar(
    "gauge",
    "log_pending_bytes",
    "Bytes waiting to be written to the log",
    ({ stats }) => stats.log.pendingBytes,
  );
  scalar("gauge", "log_segments", "Log segment files", ({ stats }) => stats.log.segments);

  scalar(
    "counter",
    "steps_total",
    "Inputs processed by the core",
    ({ stats }) => stats.driver.steps,
  );
  scalar(
    "counter",
    "late_timers_total",
    "Timers more than 20 ms late: the event loop was blocked",
    ({ stats }) => stats.driver.lateTimers,
  );
  scalar(
    "gauge",
    "worst_timer_lateness_seconds",
    "Maximum timer delay since startup",
    ({ stats }) => stats.driver.worstTimerLatenessMs / 1_000,
  );

  scalar(
    "counter",
    "frames_sent_total",
    "Frames sent to members",
    ({ stats }) => stats.transport.framesSent,
  );
  scalar(
    "counter",
    "bytes_sent_total",
    "Frame bytes sent",
    ({ stats }) => stats.transport.bytesSent,
  );
  scalar(
    "counter",
    "frames_received_total",
    "Frames received",
    ({ stats }) => stats.transport.framesReceived,
  );
  scalar(
    "counter",
    "appends_dropped_total",
    "Appends dropped because of the local write backlog",
    ({ stats }) => stats.transport.appendsDropped,
  );
  scalar(
    "counter",
    "frames_dropped_total",
    "Frames dropped: member unreachable, or queue full",
    ({ stats }) => stats.transport.framesDropped,
  );
  scalar(
    "counter",
    "streams_opened_total",
    "Streams opened to members",
    ({ stats }) => stats.transport.streamsOpened,
  );
  scalar(
    "counter",
    "streams_failed_total",
    "Streams that broke, or could not be opened",
    ({ stats }) => stats.transport.streamsFailed,
  );
  scalar(
    "counter",
    "snapshot_bytes_sent_total",
    "Bytes of snapshots sent",
    ({ stats }) => stats.transport.snapshotBytesSent,
  );
  scalar(
    "counter",
    "snapshot_bytes_received_total",
    "Bytes of snapshots received",
    ({ stats }) => stats.transport.snapshotBytesReceived,
  );
  scalar(
    "gauge",
    "send_queue_bytes",
    "Bytes queued for sending",
    ({ stats }) => stats.transport.queuedBytes,
  );
  const unregister = staging.registerIn(registry, "a member of a Raft group");
  if (node.watch !== undefined) void ended(node.watch()).then(unregister, unregister);
  return registry;
}

async function ended(changes: AsyncIterator<unknown>): Promise<void> {
  while (!(await changes.next()).done);
}
