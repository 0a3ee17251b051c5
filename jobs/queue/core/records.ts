/**
 * How tasks are stored. Each has an entry that never changes, with its data, and from its first
 * claim on a small one with its state.
 *
 * @module
 */
import { groupOf, TASK_STATES, TASKS } from "../../../store/core/keys.ts";

/** The last token that the partition has issued. */
export const LAST_TOKEN: string = `${groupOf("queues")}token`;

/** What `add` fixes. Times are the leader's wall times. */
export type TaskHeader = readonly [
  sequence: number,
  addedMs: number,
  delayMs: number,
  maxAttempts: number,
  backoffMs: number,
];

/** Who runs a task. `id` numbers the claim requests of a member. */
export type Claim = readonly [session: number, id: number, token: number];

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

/** The queue and the task of either key. */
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
  const { claim, ...state } = JSON.parse(text) as TaskState;
  return claim === undefined ? text : JSON.stringify({ ...state, attempt: state.attempt - 1 });
}
