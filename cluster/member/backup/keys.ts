/**
 * Which entries of a partition belong in a backup, and by which of the user's keys each is placed.
 * These are the stored formats of `cluster/store/`, `cluster/services/jobs/`, `cluster/services/queues/`, `cluster/services/bullmq/` and `cluster/services/objects/`.
 *
 * @module
 */
import * as bullmq from "../../services/bullmq/core/records.ts";
import {
  LAST_TOKEN,
  parseKey,
  placementOf,
  withoutClaim,
} from "../../services/queues/core/records.ts";
import {
  BULLMQ,
  BULLMQ_NAMESPACE,
  groupOf,
  isGrouped,
  namespaceOf,
  QUEUE_NAMESPACES,
  TASK_STATES,
} from "../../store/core/keys.ts";
import type { BackupEntry } from "./format.ts";

const JOBS = groupOf("jobs");
const JOB_RECORDS = `${JOBS}job `;
const TOKEN_COUNTERS: readonly string[] = [`${JOBS}locks`, `${JOBS}duties`, LAST_TOKEN];

/** The user's key that decides the entry's partition; `undefined` for what ends with its cluster, such as locks. */
export function placementKeyOf(key: string): string | undefined {
  const end = key.indexOf("\0", 1);
  if (end < 0) return undefined;
  if (!isGrouped(key)) return key.slice(end + 1);
  if (key.startsWith(JOB_RECORDS)) return key.slice(JOB_RECORDS.length);
  if (QUEUE_NAMESPACES.includes(namespaceOf(key))) return placementOf(parseKey(key).name);
  if (key.startsWith(BULLMQ)) return bullmq.placementOf(bullmq.parseEntryKey(key).queue);
  const [module, , objectKey] = JSON.parse(key.slice(1, end));
  if (module === "object") return objectKey;
  return module === "alarms" ? JSON.parse(key.slice(end + 1))[1] : undefined;
}

/** Whether a namespace's entries are the application's data, which a restore must not mix with its own. */
export function isUserData(namespace: string): boolean {
  return !isGrouped(namespace) || /^\0\["(object|alarms)"$/.test(namespace) ||
    QUEUE_NAMESPACES.includes(namespace) || namespace === BULLMQ_NAMESPACE;
}

/** The largest fencing token that an entry has issued, or 0. */
export function tokenOf([key, text]: BackupEntry): number {
  if (key.startsWith(JOB_RECORDS)) return JSON.parse(text).token;
  return TOKEN_COUNTERS.includes(key) ? Number(text) : 0;
}

/** Whether an entry is the state of a job. */
export function isJob(key: string): boolean {
  return key.startsWith(JOB_RECORDS);
}

/** A job's state from a backup, without repeating or forgetting the runs that this cluster has granted. */
export function mergedJob(restored: string, own: string): string {
  const [theirs, ours] = [JSON.parse(restored), JSON.parse(own)];
  const { turn, again } = ours.turn ?? ours.again ? ours : theirs;
  return JSON.stringify({
    ...theirs,
    handledMs: Math.max(theirs.handledMs, ours.handledMs),
    token: Math.max(theirs.token, ours.token),
    turn,
    again,
    disposal: ours.disposal,
  });
}

/** Detaches a job or task from this cluster's sessions. A run in progress then counts as lost, or is retried. */
export function portable(entry: BackupEntry): BackupEntry {
  if (entry[0].startsWith(TASK_STATES)) return [entry[0], withoutClaim(entry[1])];
  if (entry[0].startsWith(BULLMQ) && entry[1].startsWith("active ")) {
    return [entry[0], bullmq.withoutLock(entry[0], entry[1])];
  }
  if (!entry[0].startsWith(JOB_RECORDS)) return entry;
  const { turn, disposal, ...record } = JSON.parse(entry[1]);
  return [
    entry[0],
    JSON.stringify({
      ...record,
      turn: turn && { ...turn, session: 0 },
      disposal: disposal?.isFinal ? { ...disposal, session: 0 } : undefined,
    }),
  ];
}

/** Names the owner of a namespace of user data, for a message. */
export function describeNamespace(namespace: string): string {
  if (!isGrouped(namespace)) return `the store ${JSON.stringify(namespace.slice(0, -1))}`;
  if (namespace === BULLMQ_NAMESPACE) return "BullMQ's queues";
  return QUEUE_NAMESPACES.includes(namespace) ? "queues" : "objects";
}
