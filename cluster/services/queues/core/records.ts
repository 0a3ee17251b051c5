/**
 * The stored form of tasks. Each task has an entry with its header and data. From its first claim
 * on it also has a small entry with its state, so that no attempt replicates the data again. Kept
 * results, and the recent claims of keys with a rate limit, are entries that expire.
 *
 * @module
 */
import { groupOf, TASK_RATES, TASK_RESULTS, TASK_STATES, TASKS } from "../../../store/core/keys.ts";

/** The key of the last fencing token that the partition has issued. */
export const LAST_TOKEN: string = `${groupOf("queues")}token`;

/**
 * Marks a result that could not be stored, and is followed by the cause. No JSON begins with it.
 */
export const NOT_STORED = "!";

/**
 * The settings that an add stores in front of a task's data. `addedMs` is the leader's wall time.
 */
export type TaskHeader = readonly [
  sequence: number,
  addedMs: number,
  delayMs: number,
  maxAttempts: number,
  backoffMs: number,
  priority?: number,
];

/**
 * The lease of a claim, from protocol level 3: how long the claim outlasts its worker's silence. A
 * member adds its address, at which leaders check whether its process still exists.
 */
export type LeaseTerms = readonly [leaseMs?: number, addr?: string];

/**
 * The stored claim on an active task. `session` names the holder, and `id` numbers the claim
 * requests of a member, or of one worker of a client.
 */
export type Claim = readonly [session: number, id: number, token: number, ...lease: LeaseTerms];

/** The fencing token of the attempt that holds a claim. */
export function tokenOf(claim: Claim): number {
  return claim[2];
}

/** The address of a claim's worker, if that is a member and the claim has a lease. */
export function workerAddrOf(claim: Claim): string | undefined {
  return claim[4];
}

/**
 * Records that a task's latest attempts have ended in crashes. After one crash the task is `noted`,
 * and runs as usual. After another it is a `suspect`, of which a process runs one at a time. If a
 * crash leaves it one attempt, it is a suspect that runs `alone`. A reported failure clears the
 * suspicion.
 */
export type Suspicion = "noted" | "suspect" | "alone";

/**
 * The stored state of a task. It is active with a `claim`, failed with an `error`, and otherwise
 * waiting or delayed.
 */
export interface TaskState {
  /** The number of attempts so far, including a running one. */
  readonly attempt: number;
  /** The task's place in the line of its key. */
  readonly sequence: number;
  /** The wall time at which the task became or becomes ready, or at which it failed permanently. */
  readonly timeMs: number;
  readonly isDelayed?: true | undefined;
  readonly claim?: Claim | undefined;
  readonly error?: string | undefined;
  readonly details?: string | undefined;
  /** Set if a task with a key was claimed before although `attempt` is 0, as after a release. */
  readonly isStarted?: true | undefined;
  /** Set if an active task has got new data. It then runs again, from `timeMs` on. */
  readonly isReplaced?: true | undefined;
  readonly suspicion?: Suspicion | undefined;
}

/** Returns the name that identifies a task within its queue. An id contains no NUL. */
export function taskName(id: string, key: string | undefined): string {
  return key === undefined ? id : `${id}\0${key}`;
}

/** Splits a {@link taskName} into its id and key. */
export function parseTaskName(name: string): { id: string; key: string | undefined } {
  const end = name.indexOf("\0");
  return end < 0
    ? { id: name, key: undefined }
    : { id: name.slice(0, end), key: name.slice(end + 1) };
}

export function taskKey(queue: string, name: string): string {
  return `${TASKS}${queue}\0${name}`;
}

export function stateKey(queue: string, name: string): string {
  return `${TASK_STATES}${queue}\0${name}`;
}

export function resultKey(queue: string, name: string): string {
  return `${TASK_RESULTS}${queue}\0${name}`;
}

/**
 * Returns the storage key of a key's recent claims. It looks like that of a task with an empty id,
 * so that it is placed in the same partition as the key's tasks.
 */
export function rateKey(queue: string, key: string): string {
  return `${TASK_RATES}${queue}\0\0${key}`;
}

/** Returns the queue and the task's name in any of these storage keys. */
export function parseKey(key: string): { queue: string; name: string } {
  const start = key.indexOf("\0", 1) + 1;
  const end = key.indexOf("\0", start);
  return { queue: key.slice(start, end), name: key.slice(end + 1) };
}

/**
 * Returns the string whose hash decides a task's partition. That is its key if it has one.
 * Otherwise it is its id, of which a generated one counts only up to its batch
 * (`caller/task_ids.ts`).
 */
export function placementOf(name: string): string {
  const keyStart = name.indexOf("\0") + 1;
  if (keyStart > 0) return name.slice(keyStart);
  return /^[0-9a-z]{11}-\d+\.\d+$/.test(name) ? name.slice(0, name.indexOf(".")) : name;
}

/** No encoded {@link TaskHeader} is longer than this. */
export const MAX_HEADER_BYTES = 128;

export function encodeTask(header: TaskHeader, data: string): string {
  return JSON.stringify(header) + data;
}

export function headerLengthOf(text: string): number {
  return text.indexOf("]") + 1;
}

export function headerOf(text: string): TaskHeader {
  return JSON.parse(text.slice(0, headerLengthOf(text)));
}

export function dataOf(text: string): string {
  return text.slice(headerLengthOf(text));
}

/**
 * Converts an encoded state for a backup. No worker of the restored cluster holds its claim, so an
 * active task waits again, and its interrupted attempt does not count.
 */
export function withoutClaim(text: string): string {
  const { claim, isReplaced, ...state } = JSON.parse(text) as TaskState;
  if (isReplaced) return JSON.stringify({ ...state, attempt: 0, isDelayed: true });
  return claim === undefined ? text : JSON.stringify({ ...state, attempt: state.attempt - 1 });
}
