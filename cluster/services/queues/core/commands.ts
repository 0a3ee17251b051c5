/**
 * The commands and queries that a partition's leader evaluates, and their results. Each is encoded
 * as one line of JSON. An add is followed by one line with the data of each task, so that the
 * leader never parses that data.
 *
 * @module
 */
import type { LeaseTerms } from "./records.ts";

/** At most this many queues may have tasks in one partition. */
export const MAX_QUEUES = 1_024;
/** One claim request takes at most this many tasks. */
export const MAX_CLAIM = 256;
/** The text of a task's error is cut to this many characters. */
export const MAX_ERROR_LENGTH = 1_000;
/** The details of an error, such as its stack, are stored only up to this many characters. */
export const MAX_DETAILS_LENGTH = 16_384;
/** The bit of a {@link Backlog}'s `kinds` that stands for ready tasks without a key. */
export const KEYLESS = 1;
/** The bit of a {@link Backlog}'s `kinds` that stands for ready tasks with a key. */
export const KEYED = 2;

/**
 * A worker's statement of how an attempt ended. A `released` task waits again, and the attempt does
 * not count.
 */
export type Report =
  | readonly [name: string, token: number, outcome: "done", result?: string]
  | readonly [name: string, token: number, outcome: "released"]
  | readonly [name: string, token: number, outcome: "failed", error: string, details?: string]
  /** This failure rules out further attempts. */
  | readonly [
    name: string,
    token: number,
    outcome: "failed",
    error: string,
    details: string,
    isFinal: true,
  ];

/** Returns the result in a `done` report, or the error in a `failed` one. */
export function textOfReport(report: Report): string | undefined {
  return report.length > 3 ? report[3] : undefined;
}

/** Returns the details of a report's error, if it has any. */
export function detailsOfReport(report: Report): string | undefined {
  return report.length > 4 ? report[4] : undefined;
}

/** Whether a report rules out further attempts. */
export function isFinalReport(report: Report): boolean {
  return report.length > 5 && report[5] === true;
}

/** Estimates the length of a report as JSON. */
export function lengthOfReport(report: Report): number {
  const rest = (textOfReport(report)?.length ?? 0) + (detailsOfReport(report)?.length ?? 0);
  return report[0].length + 32 + rest;
}

/** The result of an `add` that was refused. */
export type AddRefusal = "tooMany" | "duplicate" | "full" | typeof LEADER_FAILED;

/** The result of an `add`, `retry` or `remove` that has thrown in its leader. */
export const LEADER_FAILED = "leaderFailed";

interface AddSettings {
  readonly queue: string;
  readonly delayMs: number;
  readonly attempts: number;
  readonly backoffMs: number;
  readonly priority?: number | undefined;
}

/** Adds one task. */
export interface Add extends AddSettings {
  readonly type: "add";
  readonly name: string;
  readonly data: string;
  readonly onDuplicate?: "error" | "replace" | undefined;
}

/**
 * Adds several tasks with the same settings. If any is refused, the result
 * lists a refusal or `null` for each.
 */
export interface AddBatch extends AddSettings {
  readonly type: "addBatch";
  readonly names: readonly string[];
  readonly data: readonly string[];
}

/**
 * Selects the tasks that a claim request accepts. With `ordinary` it takes no suspect. With
 * `suspect` it takes one, unless that must run alone. With `alone` the worker's process has
 * drained, and takes any suspect.
 */
export type ClaimScope = "ordinary" | "suspect" | "alone";

/**
 * A request that may change tasks, and so goes through the partition's log. Its result is the JSON
 * of a {@link Claimed}, of an {@link AddRefusal}, or of whether anything changed.
 */
export type Command =
  & { readonly queue: string }
  & (
    | Add
    | AddBatch
    | {
      readonly type: "claim";
      readonly session: number;
      readonly id: number;
      readonly limit: number;
      readonly lease?: LeaseTerms | undefined;
      readonly scope?: ClaimScope | undefined;
      /** These reports are applied before any task is claimed. */
      readonly reports?: readonly Report[] | undefined;
    }
    | { readonly type: "report"; readonly reports: readonly Report[] }
    /** Releases the tasks of a claim request whose response was lost. */
    | { readonly type: "cancel"; readonly session: number; readonly id: number }
    /** Ends the abandoned claims of a session, and treats their attempts as crashed. */
    | { readonly type: "recover"; readonly session: number }
    | { readonly type: "retry" | "remove"; readonly name: string }
    /** Deletes failed tasks whose retention has ended. */
    | { readonly type: "expire" }
  );

/**
 * A request that only reads. Its result is the JSON of {@link TaskCounts}, a {@link FailedPage}, a
 * {@link TaskOutcome}, a {@link FoundTask}, or the names of the tasks with an id.
 */
export type Query =
  & { readonly queue: string }
  & (
    | { readonly type: "stats" }
    | { readonly type: "result"; readonly name: string }
    | { readonly type: "get"; readonly name: string }
    | { readonly type: "failed"; readonly cursor: number }
    | { readonly type: "find"; readonly id: string }
  );

/**
 * Starts the leases on claims again. It writes nothing, so it is sent as a query. The result is the
 * JSON of the tokens whose claims were renewed.
 */
export interface Renewal {
  readonly type: "renew";
  readonly queue: string;
  readonly claims: readonly (readonly [name: string, token: number])[];
}

/**
 * A leader's summary of the ready tasks of one queue in one partition. It describes only those of
 * the highest priority. An absent `priority` is 0, and absent `kinds` are {@link KEYLESS}. The
 * summary leaves suspects out unless there are `only` suspects, which it then describes.
 */
export type Backlog = readonly [
  count: number,
  sinceMs: number,
  priority?: number,
  kinds?: number,
  suspects?: "also" | "only",
];

/** Returns whether a backlog has suspects `also` or `only`, and `undefined` if it has none. */
export function suspectsOf(backlog: Backlog): Backlog[4] {
  return backlog.length > 4 ? backlog[4] : undefined;
}

/**
 * The result of `claim`. The response appends the data of each task after a line break. That text is
 * empty if the response is full, or if a repeated request finds the task deleted.
 */
export type Claimed = readonly [
  tasks: readonly (readonly [name: string, attempt: number, token: number, keepsResult?: true])[],
  remaining: Backlog,
];

/** The number of tasks in each state. */
export type TaskCounts = Readonly<Record<"waiting" | "delayed" | "active" | "failed", number>>;

/** The result of `result`. */
export type TaskOutcome =
  | readonly ["done", result: string]
  | readonly ["failed", error: string, details?: string]
  | readonly ["pending" | "unknown" | "notKept"];

/** The result of `get`. Of a task that has succeeded, only its result is kept. */
export type FoundTask =
  | { readonly name: string; readonly state: "done" }
  | {
    readonly name: string;
    readonly state: keyof TaskCounts;
    readonly data: string;
    readonly attempts: number;
    readonly maxAttempts: number;
    readonly addedMs: number;
    /** The wall time at which a delayed task comes due. */
    readonly dueMs?: number;
    readonly error?: string | undefined;
    readonly details?: string | undefined;
  };

/** The result of `failed`. */
export interface FailedPage {
  readonly tasks: readonly {
    readonly name: string;
    readonly data: string;
    readonly error: string;
    readonly details?: string | undefined;
    readonly attempts: number;
    readonly failedMs: number;
    /** The place that the task had in the line of its key. */
    readonly sequence: number;
  }[];
  readonly cursor: number;
}

export function encodeCommand(command: Command | Query | Renewal): string {
  if (command.type === "addBatch") {
    return `${JSON.stringify({ ...command, data: undefined })}\n${command.data.join("\n")}`;
  }
  if (command.type !== "add") return JSON.stringify(command);
  const { type, queue, name, delayMs, attempts, backoffMs, priority, onDuplicate, data } = command;
  const fields = { type, queue, name, delayMs, attempts, backoffMs };
  if (priority !== undefined || onDuplicate !== undefined) {
    Object.assign(fields, { priority, onDuplicate });
  }
  return `${JSON.stringify(fields)}\n${data}`;
}

/** Returns `undefined` for a command that is malformed, or that only a later release knows. */
export function decodeCommand(text: string): Command | Query | Renewal | undefined {
  const end = text.indexOf("\n");
  try {
    const command = JSON.parse(end < 0 ? text : text.slice(0, end));
    if (end >= 0) command.data = text.slice(end + 1);
    if (command.type === "addBatch") command.data = command.data.split("\n");
    return isText(command.queue) && !command.queue.includes("\0") && hasFields(command)
      ? command
      : undefined;
  } catch {
    return undefined;
  }
}

function hasFields(command: Command | Query | Renewal): boolean {
  switch (command.type) {
    case "add":
      return isText(command.name) && hasSettings(command) && isText(command.data) &&
        !command.data.includes("\n") &&
        (command.onDuplicate === undefined || ["error", "replace"].includes(command.onDuplicate));
    case "addBatch":
      return hasSettings(command) && command.names.every(isText) && command.data.every(isText) &&
        command.names.length === command.data.length;
    case "claim":
      return isCount(command.session) && isCount(command.id) && isCount(command.limit) &&
        (command.lease === undefined || isLease(command.lease)) &&
        (command.reports === undefined || command.reports.every(isReport)) &&
        [undefined, "ordinary", "suspect", "alone"].includes(command.scope);
    case "renew":
      return command.claims.every((claim) =>
        Array.isArray(claim) && isText(claim[0]) && isCount(claim[1])
      );
    case "report":
      return command.reports.every(isReport);
    case "cancel":
      return isCount(command.session) && isCount(command.id);
    case "recover":
      return isCount(command.session);
    case "retry":
    case "remove":
    case "result":
    case "get":
      return isText(command.name);
    case "failed":
      return isCount(command.cursor) && command.cursor < 2 ** 32;
    case "find":
      return isText(command.id);
    default:
      return command.type === "stats" || command.type === "expire";
  }
}

function hasSettings({ delayMs, attempts, backoffMs, priority = 0 }: AddSettings): boolean {
  return isCount(delayMs) && isCount(attempts) && isCount(backoffMs) &&
    Number.isSafeInteger(priority);
}

function isReport(report: Report): boolean {
  const { 0: name, 1: token, 2: outcome } = report;
  const text = textOfReport(report);
  return isText(name) && isCount(token) &&
    (outcome === "failed"
      ? typeof text === "string" && (report.length < 5 || isText(detailsOfReport(report)))
      : (outcome === "done" && (report.length < 4 || isText(text))) ||
        outcome === "released");
}

function isLease(lease: LeaseTerms): boolean {
  return Array.isArray(lease) && isCount(lease[0]) &&
    (lease.length === 1 || (lease.length === 2 && isText(lease[1])));
}

function isText(value: unknown): boolean {
  return typeof value === "string" && value !== "";
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && value as number >= 0;
}
