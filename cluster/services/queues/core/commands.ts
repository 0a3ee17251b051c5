/**
 * What members ask of the leader of a partition's tasks. A command is a line of JSON. An add is
 * followed by a line with each task's data.
 *
 * @module
 */
import type { LeaseTerms } from "./records.ts";

/** Queues with tasks in one partition. */
export const MAX_QUEUES = 1_024;
/** Tasks in one claim. */
export const MAX_CLAIM = 256;
/** The stored part of an error's text. */
export const MAX_ERROR_LENGTH = 1_000;
/** The stored details of an error. */
export const MAX_DETAILS_LENGTH = 16_384;
/** In a {@link Backlog}: there are tasks without a key. */
export const KEYLESS = 1;
/** In a {@link Backlog}: there are tasks with a key. */
export const KEYED = 2;

/** How an attempt ended. `released` does not count as an attempt. Protocol 2 ignores `result` and `details`. */
export type Report =
  | readonly [name: string, token: number, outcome: "done", result?: string]
  | readonly [name: string, token: number, outcome: "released"]
  | readonly [name: string, token: number, outcome: "failed", error: string, details?: string]
  /** No attempt follows. Below protocol 5 it is an ordinary failure. */
  | readonly [
    name: string,
    token: number,
    outcome: "failed",
    error: string,
    details: string,
    isFinal: true,
  ];

/** The result of a report that is `done`, or the error of one that has `failed`. */
export function textOfReport(report: Report): string | undefined {
  return report.length > 3 ? report[3] : undefined;
}

/** The details of a report's error. */
export function detailsOfReport(report: Report): string | undefined {
  return report.length > 4 ? report[4] : undefined;
}

/** Whether a report rules out further attempts. */
export function isFinalReport(report: Report): boolean {
  return report.length > 5 && report[5] === true;
}

/** Roughly the length of a report as JSON. */
export function lengthOfReport(report: Report): number {
  const rest = (textOfReport(report)?.length ?? 0) + (detailsOfReport(report)?.length ?? 0);
  return report[0].length + 32 + rest;
}

/** The result of an `add` that was refused. */
export type AddRefusal = "tooMany" | "duplicate" | "full" | typeof LEADER_FAILED;

/** From protocol level 7, this is the result of an `add`, `retry` or `remove` that has thrown in its leader. */
export const LEADER_FAILED = "leaderFailed";

interface AddSettings {
  readonly queue: string;
  readonly delayMs: number;
  readonly attempts: number;
  readonly backoffMs: number;
  /** Needs protocol level 3. */
  readonly priority?: number | undefined;
}

/** Adds one task. */
export interface Add extends AddSettings {
  readonly type: "add";
  readonly name: string;
  readonly data: string;
  /** Needs protocol level 3. */
  readonly onDuplicate?: "error" | "replace" | undefined;
}

/** Adds new tasks, from protocol level 3. If any is refused, the result has a refusal or `null` for each. */
export interface AddBatch extends AddSettings {
  readonly type: "addBatch";
  readonly names: readonly string[];
  readonly data: readonly string[];
}

/**
 * The tasks that a claim accepts: no suspects; one suspect, unless it must run alone; or any one suspect.
 * The claim of an older worker has no scope, and accepts all tasks.
 */
export type ClaimScope = "ordinary" | "suspect" | "alone";

/** A change. Results are JSON: a {@link Claimed}, an {@link AddRefusal}, or whether anything changed. */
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
      /** Applied first. Needs protocol level 6. */
      readonly reports?: readonly Report[] | undefined;
    }
    | { readonly type: "report"; readonly reports: readonly Report[] }
    /** Releases the tasks of a claim whose response was lost. */
    | { readonly type: "cancel"; readonly session: number; readonly id: number }
    /** Fails those attempts of a session that the leader considers abandoned. */
    | { readonly type: "recover"; readonly session: number }
    | { readonly type: "retry" | "remove"; readonly name: string }
    /** Deletes failed tasks whose retention has ended. */
    | { readonly type: "expire" }
  );

/** A read. Results are JSON: {@link TaskCounts}, a {@link FailedPage}, a {@link TaskOutcome}, a {@link FoundTask}, or the names of the tasks with an id. */
export type Query =
  & { readonly queue: string }
  & (
    | { readonly type: "stats" }
    | { readonly type: "result"; readonly name: string }
    /** Needs protocol level 5. */
    | { readonly type: "get"; readonly name: string }
    | { readonly type: "failed"; readonly cursor: number }
    | { readonly type: "find"; readonly id: string }
  );

/** Extends the leases on claims. It writes nothing. The result is the JSON of the tokens that are still valid. */
export interface Renewal {
  readonly type: "renew";
  readonly queue: string;
  readonly claims: readonly (readonly [name: string, token: number])[];
}

/**
 * The tasks of a partition that can be claimed now, of the highest priority only. The defaults are 0 and
 * {@link KEYLESS}. If there are `only` suspects, the other fields describe those, for older workers.
 */
export type Backlog = readonly [
  count: number,
  sinceMs: number,
  priority?: number,
  kinds?: number,
  suspects?: "also" | "only",
];

/** Whether a backlog has suspects, and whether it has nothing else. */
export function suspectsOf(backlog: Backlog): Backlog[4] {
  return backlog.length > 4 ? backlog[4] : undefined;
}

/** The result of `claim`. In the response, a line with each task's data follows; it is empty if the task is gone. */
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
    /** Present while it is delayed, from protocol level 7. */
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
    /** Its former place in the line of its key. */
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

/** `undefined`: malformed, or of a later release. */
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
