/**
 * Bootstraps the log and creates the core from a node's options.
 *
 * @module
 */
import { bootstrapState } from "../core/bootstrap.ts";
import { RaftCore } from "../core/core.ts";
import type { Entry } from "../core/entry.ts";
import { decodeConfig } from "../core/group/config.ts";
import { AlreadyBootstrappedError } from "../errors.ts";
import type { OpenedLog } from "../log_store.ts";
import { addressListProblem } from "../member_address.ts";
import type { Founder, ResolvedRaftNodeOptions } from "../node/node_options.ts";
import { crc32 } from "../../kit/machine_crc32.ts";
import { CONTROL_PLANE } from "./control_plane.ts";

/** The maximum bytes that a session adds to a command. */
export const COMMAND_OVERHEAD_BYTES = 512;

/**
 * Creates a node's core.
 * @throws {RecoveredStateError} When the recovered state is inconsistent.
 */
export function createCore<Result>(
  options: ResolvedRaftNodeOptions<Result>,
  recovered: OpenedLog,
): RaftCore {
  return new RaftCore({
    id: options.id,
    recovered,
    random: options.random,
    now: options.clock.now(),
    heartbeatMs: options.heartbeatIntervalMs,
    learnerHeartbeatMs: options.learnerHeartbeatIntervalMs,
    minTerm: options.minTerm,
    ...(Reflect.get(options, CONTROL_PLANE)
      ? { breaksTies: true, learnersMayCampaign: true, quorumGraceMs: options.electionTimeoutMs }
      // A round trip fits in a tenth of the timeout, so rarer heartbeats need not slow an election.
      : { maxCampaignSlotMs: options.electionTimeoutMs / 10 }),
    electionTimeoutMs: options.electionTimeoutMs,
    leaseReads: options.leaseReads,
    maxClockDrift: options.maxClockDrift,
    maxEntryBytes: options.maxCommandBytes + COMMAND_OVERHEAD_BYTES,
    maxAppendBytes: options.maxBatchBytes,
    maxAppendEntries: options.maxBatchCommands,
    // The driver applies backpressure before the core reaches this limit and rejects proposals.
    maxUncommittedBytes: finite(options.maxUnappliedBytes * 2),
    maxBacklogBytes: finite(options.maxUnappliedBytes),
    maxPendingReads: finite(options.maxPendingReads),
    trailingEntries: finite(options.trailingEntries),
  });
}

/** Converts `Infinity` to the integer limit that the core requires. */
function finite(count: number): number {
  return Math.min(count, Number.MAX_SAFE_INTEGER);
}

/**
 * Bootstraps an empty store, or verifies that a non-empty one had the same initial voters.
 *
 * @throws {AlreadyBootstrappedError} When they differ.
 */
export async function bootstrapLog(
  { log, bootstrap }: Pick<ResolvedRaftNodeOptions<never>, "log" | "bootstrap">,
  opened: OpenedLog,
): Promise<OpenedLog> {
  if (bootstrap === undefined) return opened;
  const { hardState, entries } = bootstrapState(bootstrap);
  if (isEmpty(opened)) {
    const problem = addressListProblem(bootstrap.map(({ id, address }) => [id, address]));
    if (problem !== undefined) throw new RangeError(`Cannot bootstrap a Raft group as ${problem}`);
    await log.persist({ type: "persist", token: 0, entries, hardState, sync: true });
    return { ...opened, hardState, entries };
  }
  const first = opened.entries[0];
  if (first === undefined && opened.snapshot === undefined) {
    throw new AlreadyBootstrappedError(
      `Cannot bootstrap a Raft group of ${
        names(bootstrap)
      } as the log has taken part in another group's elections: it waits to be added there`,
    );
  }
  // Comparison is impossible once entry 1 is compacted. Addresses may change, so compare only IDs.
  if (first?.index === 1 && !hasSameVoters(first, entries[0]!)) {
    throw new AlreadyBootstrappedError(
      `Cannot bootstrap a Raft group of ${
        names(bootstrap)
      } as the log was bootstrapped with other members, or joined another group`,
    );
  }
  return opened;
}

/** Returns the checksum of entry 1, which identifies the group, or 0 if the log lacks it. */
export function bootstrapChecksumOf({ entries }: OpenedLog): number {
  const first = entries[0];
  return first?.index === 1 ? crc32(first.data) : 0;
}

function isEmpty({ hardState, entries, snapshot }: OpenedLog): boolean {
  return entries.length === 0 && snapshot === undefined && hardState.term === 0;
}

function hasSameVoters(first: Entry, bootstrapEntry: Entry): boolean {
  if (first.term !== bootstrapEntry.term || first.kind !== bootstrapEntry.kind) return false;
  const { voters, learners } = decodeConfig(first.data);
  return learners.length === 0 &&
    JSON.stringify(voters) === JSON.stringify(decodeConfig(bootstrapEntry.data).voters);
}

function names(initialVoters: readonly Founder[]): string {
  return initialVoters.map(({ id }) => id).join(", ");
}
