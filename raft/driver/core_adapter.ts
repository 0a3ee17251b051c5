/**
 * From a node's options to its core.
 *
 * @module
 */
import { bootstrapState } from "../core/bootstrap.ts";
import { RaftCore } from "../core/core.ts";
import type { Entry } from "../core/entry.ts";
import { decodeConfig } from "../core/group/config.ts";
import { AlreadyBootstrappedError } from "../errors.ts";
import type { OpenedLog } from "../log_store.ts";
import { addressesFault } from "../member_address.ts";
import type { Founder, ResolvedRaftNodeOptions } from "../node/node_options.ts";
import { crc32 } from "../../kit/machine_crc32.ts";

/** Bytes that a command's session may add to it. */
export const COMMAND_OVERHEAD_BYTES = 512;

/** Creates the core of a node. @throws {RecoveredStateError} When what was recovered contradicts itself. */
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
    electionTimeoutMs: options.electionTimeoutMs,
    leaseReads: options.leaseReads,
    maxClockDrift: options.maxClockDrift,
    maxEntryBytes: options.maxCommandBytes + COMMAND_OVERHEAD_BYTES,
    maxAppendBytes: options.maxBatchBytes,
    maxAppendEntries: options.maxBatchCommands,
    // The node's own bound holds proposals back before the core has to refuse them.
    maxUncommittedBytes: finite(options.maxUnappliedBytes * 2),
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
export async function foundation(
  { log, bootstrap }: Pick<ResolvedRaftNodeOptions<never>, "log" | "bootstrap">,
  opened: OpenedLog,
): Promise<OpenedLog> {
  if (bootstrap === undefined) return opened;
  const { hardState, entries } = bootstrapState(bootstrap);
  if (isEmpty(opened)) {
    const fault = addressesFault(bootstrap.map(({ id, address }) => [id, address]));
    if (fault !== undefined) throw new RangeError(`Cannot bootstrap a Raft group as ${fault}`);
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

/** Checksum of the first entry, the same on all members of a group; 0 when the log does not hold it. */
export function foundingOf({ entries }: OpenedLog): number {
  const first = entries[0];
  return first?.index === 1 ? crc32(first.data) : 0;
}

function isEmpty({ hardState, entries, snapshot }: OpenedLog): boolean {
  return entries.length === 0 && snapshot === undefined && hardState.term === 0;
}

function hasSameVoters(first: Entry, founding: Entry): boolean {
  if (first.term !== founding.term || first.kind !== founding.kind) return false;
  const { voters, learners } = decodeConfig(first.data);
  return learners.length === 0 &&
    JSON.stringify(voters) === JSON.stringify(decodeConfig(founding.data).voters);
}

function names(founders: readonly Founder[]): string {
  return founders.map(({ id }) => id).join(", ");
}
