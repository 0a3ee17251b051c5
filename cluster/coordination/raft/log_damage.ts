/**
 * Recognizes a Raft log that a starting member must not simply use.
 *
 * @module
 */
import type { RaftNodeStatus } from "../../../raft/mod.ts";
import {
  ForeignStorageError,
  SnapshotCorruptError,
  WalCorruptError,
} from "../../../raft/storage_error.ts";
import type { StateDump } from "../storage/member_storage.ts";

/** What is wrong with a log. */
export interface LogFault {
  readonly message: string;
  /** Whether the member may use the log after all, if no peer has a better one. */
  readonly isUsable: boolean;
}

/** `undefined` if an error of opening the log has another cause than damaged files. */
export function faultOfError(error: unknown): LogFault | undefined {
  const cause = error instanceof WalCorruptError
    ? `${error.file} is damaged (${error.detail})`
    : error instanceof SnapshotCorruptError ||
        (error instanceof ForeignStorageError && error.field !== "version")
    ? `its files do not match (${error.message})`
    : undefined;
  return cause === undefined
    ? undefined
    : { message: `Cannot read the Raft log as ${cause}`, isUsable: false };
}

/**
 * Finds a lost end, which the log itself cannot tell from a torn write. A member that would then be
 * the only voter could elect itself, and continue the cluster from that earlier moment.
 */
export function faultOfEnd(
  { id, lastIndex, config: { voters } }: Pick<RaftNodeStatus, "id" | "lastIndex" | "config">,
  { index, memberCount, storesIndex, logPath }: StateDump,
): LogFault | undefined {
  if (lastIndex >= index) return undefined;
  const electsItself = voters.length === 1 && voters[0] === id;
  return {
    message: `The Raft log in ${logPath} ends at entry ${lastIndex}, but had reached ${index}`,
    // A lone member whose log does not know a partition's store would start that empty.
    isUsable: lastIndex > 0 && (memberCount === 1 ? lastIndex >= storesIndex : !electsItself),
  };
}
