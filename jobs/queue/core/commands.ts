/**
 * What members ask of the leader of a partition's tasks. A command is a line of JSON; `add` is
 * followed by a line with the data.
 *
 * @module
 */

/** Queues with tasks in one partition. */
export const MAX_QUEUES = 1_024;
/** Tasks in one claim. */
export const MAX_CLAIM = 256;
/** The stored part of an error's text. */
export const MAX_ERROR_LENGTH = 1_000;

/** How an attempt ended. `released` does not count as an attempt. */
export type Report =
  | readonly [name: string, token: number, outcome: "done" | "released"]
  | readonly [name: string, token: number, outcome: "failed", error: string];

/** A change. Results are JSON: a {@link Claimed}, `"tooMany"` for `add`, or whether anything changed. */
export type Command =
  & { readonly queue: string }
  & (
    | {
      readonly type: "add";
      readonly name: string;
      readonly delayMs: number;
      readonly attempts: number;
      readonly backoffMs: number;
      readonly data: string;
    }
    | {
      readonly type: "claim";
      readonly session: number;
      readonly id: number;
      readonly limit: number;
    }
    | { readonly type: "report"; readonly reports: readonly Report[] }
    /** Releases the tasks of a claim whose response was lost. */
    | { readonly type: "cancel"; readonly session: number; readonly id: number }
    /** Fails the attempts of a session that has ended. */
    | { readonly type: "recover"; readonly session: number }
    | { readonly type: "retry" | "remove"; readonly name: string }
  );

/** A read. Results are JSON: {@link TaskCounts}, a {@link FailedPage}, or the names of the tasks with an id. */
export type Query =
  & { readonly queue: string }
  & (
    | { readonly type: "stats" }
    | { readonly type: "failed"; readonly cursor: number }
    | { readonly type: "find"; readonly id: string }
  );

/** The tasks of a partition that can be claimed now: how many, and since when the oldest can. */
export type Backlog = readonly [count: number, sinceMs: number];

/** The result of `claim`. In the response, a line with each task's data follows; it is empty if the task is gone. */
export type Claimed = readonly [
  tasks: readonly (readonly [name: string, attempt: number, token: number])[],
  remaining: Backlog,
];

/** The number of tasks in each state. */
export type TaskCounts = Readonly<Record<"waiting" | "delayed" | "active" | "failed", number>>;

/** The result of `failed`. */
export interface FailedPage {
  readonly tasks: readonly {
    readonly name: string;
    readonly data: string;
    readonly error: string;
    readonly attempts: number;
    readonly failedMs: number;
    /** Its former place in the line of its key. */
    readonly sequence: number;
  }[];
  readonly cursor: number;
}

export function encodeCommand(command: Command | Query): string {
  if (command.type !== "add") return JSON.stringify(command);
  const { type, queue, name, delayMs, attempts, backoffMs, data } = command;
  return `${JSON.stringify({ type, queue, name, delayMs, attempts, backoffMs })}\n${data}`;
}

/** `undefined`: malformed, or of a later release. */
export function decodeCommand(text: string): Command | Query | undefined {
  const end = text.indexOf("\n");
  try {
    const command = JSON.parse(end < 0 ? text : text.slice(0, end));
    if (end >= 0) command.data = text.slice(end + 1);
    return isText(command.queue) && !command.queue.includes("\0") && hasFields(command)
      ? command
      : undefined;
  } catch {
    return undefined;
  }
}

function hasFields(command: Command | Query): boolean {
  switch (command.type) {
    case "add":
      return isText(command.name) && isCount(command.delayMs) && isCount(command.attempts) &&
        isCount(command.backoffMs) && isText(command.data) && !command.data.includes("\n");
    case "claim":
      return isCount(command.session) && isCount(command.id) && isCount(command.limit);
    case "report":
      return command.reports.every(isReport);
    case "cancel":
      return isCount(command.session) && isCount(command.id);
    case "recover":
      return isCount(command.session);
    case "retry":
    case "remove":
      return isText(command.name);
    case "failed":
      return isCount(command.cursor) && command.cursor < 2 ** 32;
    case "find":
      return isText(command.id);
    default:
      return command.type === "stats";
  }
}

function isReport(report: Report): boolean {
  return isText(report[0]) && isCount(report[1]) &&
    (report[2] === "failed"
      ? typeof report[3] === "string"
      : report[2] === "done" || report[2] === "released");
}

function isText(value: unknown): boolean {
  return typeof value === "string" && value !== "";
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && value as number >= 0;
}
