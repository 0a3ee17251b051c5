/**
 * Reads from an uncompared leader whose followers cannot write to their disks. The usual comparison
 * appends a change, so it cannot end. This one writes nothing, and allows reads only.
 *
 * Every acknowledged write is in the log of each in-sync replica whose disk is intact. If the leader
 * has all that a follower knows to be committed, such a write is therefore applied on the leader,
 * or is in the uncommitted tail of one of the two. Keys that neither tail writes are certain.
 *
 * @module
 */
import type { Mark } from "../change.ts";
import { type Now, pageOf } from "../leader/evaluate.ts";
import { isCollectionKey } from "../keys.ts";
import type { LogTail } from "../leader/log_tail.ts";
import { done, type Operation, REFUSED, type Result } from "../operation.ts";
import type { Procedure } from "../procedure.ts";
import type { Replica } from "../replica/replica.ts";
import { findFork, type LeaderHistory, sharedIndexOf } from "./timelines.ts";

/** The keys of one response have at most this many characters. */
export const MAX_TAIL_LENGTH: number = 1024 * 1024;

/** The end of a follower's log. */
export interface TailReport {
  readonly committed: Mark;
  /** The keys that its later changes write, unless the leader knows those to be committed. */
  readonly keys: readonly string[];
}

/** The log of the leader that asks. */
export interface LeaderLog extends LeaderHistory {
  readonly committed: Mark;
}

/** A follower's report; `null` if it has commits on another timeline, or the report would be too large. */
export function reportTail(replica: Replica, leader: LeaderLog): TailReport | null {
  const { log } = replica;
  const { position, epoch } = leader.committed;
  const sharedIndex = sharedIndexOf(findFork(replica, leader));
  if (sharedIndex < log.commitIndex) return null;
  const isShared = position > log.commitIndex && position <= sharedIndex &&
    log.epochAt(position) === epoch;
  const changes = log.after(isShared ? position : log.commitIndex, Infinity);
  const keys = [...new Set(changes.flatMap(({ writes }) => writes.map(([key]) => key)))];
  const length = keys.reduce((sum, key) => sum + key.length, 0);
  return length > MAX_TAIL_LENGTH ? null : { committed: log.markAt(log.commitIndex), keys };
}

/** Whether a log has another's last commit. Epochs never fall, so that of the commit index bounds the trimmed ones. */
export function containsCommit({ log }: Replica, { position, epoch }: Mark): boolean {
  const own = log.epochAt(position);
  if (own !== undefined) return own === epoch;
  return position < log.commitIndex && epoch <= log.epochAt(log.commitIndex)!;
}

/**
 * Serves an operation without appending a change. A result that depends on a tail or on an expiry
 * would need a commit, and so does every write.
 *
 * @param followerKeys The keys of the followers' reports.
 * @param procedure That of the operation's key, if it is loaded.
 */
export function readCompared(
  tail: LogTail,
  followerKeys: ReadonlySet<string>,
  operation: Operation,
  now: Now,
  procedure: Procedure | undefined,
): Result {
  const { replica, replica: { entries } } = tail;
  const { type, key } = operation;
  if (type === "get") {
    const value = entries.get(key);
    const isCertain = !followerKeys.has(key) && tail.pendingIndex(key) === 0;
    return isCertain && value.expiresAtMs > now.expiryMs ? value : REFUSED.diskFailed;
  }
  if (type === "query" && isCollectionKey(key)) {
    if (procedure === undefined) return REFUSED.loading;
    const dependencies = procedure.dependencies!;
    const isCertain = dependencies.lastChangeOf(key) <= replica.log.commitIndex &&
      !dependencies.isAffectedBy(key, followerKeys) && entries.peek(key).expiresAtMs > now.expiryMs;
    return isCertain ? done(procedure.query(operation, now)) : REFUSED.diskFailed;
  }
  if (type !== "scan" || replica.hasDirtyKeys(key)) return REFUSED.diskFailed;
  if (followerKeys.values().some((one) => one.startsWith(key))) return REFUSED.diskFailed;
  const { keys, cursor } = pageOf(tail, operation);
  const values = keys.map((one) => entries.peek(one));
  if (values.some(({ expiresAtMs }) => expiresAtMs <= now.expiryMs)) return REFUSED.diskFailed;
  return { type: "page", entries: keys.map((one, i) => [one, values[i]!.text!]), cursor };
}
