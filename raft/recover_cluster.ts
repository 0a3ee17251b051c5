/**
 * Disaster recovery after the permanent loss of a majority.
 *
 * @module
 */
import process from "node:process";
import { harmless, type LogFields, type Logger, logtape } from "../kit/logger.ts";
import { decodeConfig, encodeConfig, membersOf } from "./core/group/config.ts";
import { fencedRecord } from "./driver/member_storages.ts";
import type { ClusterConfig, Entry, Index, NodeId, Term } from "./core/entry.ts";
import type { LogStore, SnapshotStore } from "./log_store.ts";
import { addressProblem } from "./member_address.ts";

/** Options of {@link recoverCluster}. */
export interface RecoverClusterOptions {
  /** The surviving member's ID. */
  readonly id: NodeId;
  /** The survivor's advertised `host:port`. */
  readonly address: string;
  /** The survivor's log store. The call opens and closes it. */
  readonly log: LogStore;
  /** The survivor's snapshot store. The call opens and closes it. */
  readonly snapshots: SnapshotStore;
  /** Acknowledges the risk of data loss. It must be this exact sentence. */
  readonly iAcceptThat: "acknowledged writes may be lost and the other members never come back";
  /** Receives the warning. Defaults to LogTape and a process warning, which needs no setup. */
  readonly logger?: Logger;
}

/** The result of {@link recoverCluster}. */
export interface RecoveredCluster {
  /** The sole remaining voter. */
  readonly voter: NodeId;
  /** The removed members, including former members still recorded in the log. */
  readonly given: readonly NodeId[];
  /** The new configuration's index. All earlier entries count as committed. */
  readonly index: Index;
  /** The new configuration's term. */
  readonly term: Term;
}

/**
 * Makes a stopped survivor the sole voter, so that a group can continue after losing its majority.
 *
 * **This breaks Raft's guarantees.** Every entry in the survivor's log becomes committed, even if
 * its proposal failed. Every entry it lacks is lost, even if acknowledged. Choose the survivor with
 * the highest last log term, then the longest log. Wipe all other members first: with their old
 * disks they could continue as the old group and serve clients. The survivor rejects their IDs.
 * Then start it and add members under new IDs.
 *
 * @throws {TypeError} When `iAcceptThat` is not the exact sentence.
 * @throws {RangeError} When the address cannot be dialed.
 * @throws {Error} When the survivor has no configuration or a store fails. The stores are unchanged
 * unless a write failed, in which case the recovery must be repeated.
 */
export async function recoverCluster(options: RecoverClusterOptions): Promise<RecoveredCluster> {
  const { id, address, log, snapshots, logger } = options;
  if (
    options.iAcceptThat !==
    "acknowledged writes may be lost and the other members never come back"
  ) {
    throw new TypeError(
      "Cannot recover a cluster as 'iAcceptThat' must be the exact sentence that acknowledges data loss",
    );
  }
  const problem = addressProblem(address);
  if (problem !== undefined) throw new RangeError(`Cannot recover a cluster as ${problem}`);
  try {
    const { hardState, entries, snapshot, knownStorages } = await log.open(() => snapshots.open());
    const configs: ClusterConfig[] = snapshot === undefined ? [] : [snapshot.config];
    for (const { kind, data } of entries) if (kind === "config") configs.push(decodeConfig(data));
    if (configs.length === 0) {
      throw new Error(
        `Cannot recover a cluster as ${id} holds no configuration: it never was a member`,
      );
    }
    const index = (entries.at(-1)?.index ?? snapshot?.index ?? 0) + 1;
    const term = Math.max(hardState.term, entries.at(-1)?.term ?? 0, snapshot?.term ?? 0) + 1;
    // A removed member may not know of its removal, which may not even have committed.
    const given = [...new Set(configs.flatMap(membersOf))].filter((member) => member !== id).sort();
    warn(
      logger,
      "RECOVERING A CLUSTER BY HAND: acknowledged writes that only the lost members held are gone; wipe every other member before this one starts",
      { id, index, term, given },
    );
    // Fence the old members first, in case one was not wiped.
    const others = knownStorages.filter((known) => !given.includes(known.id)); // may include earlier fences
    await log.remember([...others, ...given.map(fencedRecord)]);
    const entry: Entry = {
      index,
      term,
      kind: "config",
      data: encodeConfig({
        voters: [id],
        votersOutgoing: [],
        learners: [],
        learnersNext: [],
        autoLeave: false,
        addresses: [[id, address]],
      }),
    };
    await log.persist({
      type: "persist",
      token: 1,
      entries: [entry],
      hardState: { term, votedFor: undefined, commit: index },
      sync: true,
    });
    return Object.freeze({ voter: id, given, index, term });
  } finally {
    await snapshots.close().finally(() => log.close()); // the log's lock covers both
  }
}

/** Without a custom logger, also warns on stderr, since unconfigured LogTape prints nothing. */
function warn(logger: Logger | undefined, message: string, fields: LogFields): void {
  harmless(logger ?? logtape()).warn(message, fields);
  if (logger === undefined) process.emitWarning(`${message}: ${JSON.stringify(fields)}`);
}
