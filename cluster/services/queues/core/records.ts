/**
 * How tasks are stored. Each has an entry with its data, and from its first claim on a small one
 * with its state. Results, and the recent claims of rate-limited keys, are entries that expire.
 *
 * @module
 */
import { groupOf, TASK_RATES, TASK_RESULTS, TASK_STATES, TASKS } from "../../../store/core/keys.ts";

/** The last token that the partition has issued. */
export const LAST_TOKEN: string = `${groupOf("queues")}token`;

/** In place of a result, followed by the cause. No JSON begins with it. */
export const NOT_STORED = "!";

/** What `add` fixes. Times are the leader's wall times. */
export type TaskHeader = readonly [
  sequence: number,
  addedMs: number,
  delayMs: number,
  maxAttempts: number,
  backoffMs: number,
  priority?: number,
];

/** How long a claim outlasts its worker's silence, and the address of a worker that is a member. From protocol level 3. */
export type LeaseTerms = readonly [leaseMs?: number, addr?: string];

/** Who runs a task. `id` numbers the claim requests of a member, or of a client's worker. */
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
 * Set while a task's latest attempts have ended in crashes. After one it is `noted`, and runs as usual.
 * After more it is a `suspect`, of which a process runs one at a time. Its last attempt runs `alone`.
 */
export type Suspicion = "noted" | "suspect" | "alone";

/** What has happened to a task. With neither `claim` nor `error`, it waits. */
export interface TaskState {
  /** Attempts so far, including a current one. */
  readonly attempt: number;
  /** Its place in the line of its key. */
  readonly sequence: number;
  /** When it became or becomes ready, or when it failed for good. */
  readonly timeMs: number;
  readonly isDelayed?: true | undefined;
  readonly claim?: Claim | undefined;
  readonly error?: string | undefined;
  readonly details?: string | undefined;
  /** A task with a key was claimed before, although no attempt counts. */
  readonly isStarted?: true | undefined;
  /** An active task has new data, and runs again at `timeMs`. */
  readonly isReplaced?: true | undefined;
  readonly suspicion?: Suspicion | undefined;
}

/** Identifies a task within its queue. An id contains no NUL. */
export function taskName(id: string, key: string | undefined): string {
  return key === undefined ? id : `${id}\0${key}`;
}

/** The reverse of {@link taskName}. */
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

/** Shaped like the key of a task without an id, so that it is placed with the key's tasks. */
export function rateKey(queue: string, key: string): string {
  return `${TASK_RATES}${queue}\0\0${key}`;
}

/** The queue and the task of any of these keys. */
export function parseKey(key: string): { queue: string; name: string } {
  const start = key.indexOf("\0", 1) + 1;
  const end = key.indexOf("\0", start);
  return { queue: key.slice(start, end), name: key.slice(end + 1) };
}

/** What decides a task's partition: its key, or else the batch of a generated id, or else its id. */
export function placementOf(name: string): string {
  const keyStart = name.indexOf("\0") + 1;
  if (keyStart > 0) return name.slice(keyStart);
  return /^[0-9a-z]{11}-\d+\.\d+$/.test(name) ? name.slice(0, name.indexOf(".")) : name;
}

/** The longest encoded {@link TaskHeader}. */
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

/** An encoded state for another cluster: an active task waits again, and keeps its attempt. */
export function withoutClaim(text: string): string {
  const { claim, isReplaced, ...state } = JSON.parse(text) as TaskState;
  if (isReplaced) return JSON.stringify({ ...state, attempt: 0, isDelayed: true });
  return claim === undefined ? text : JSON.stringify({ ...state, attempt: state.attempt - 1 });
}
