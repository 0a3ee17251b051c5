/**
 * The status report that members exchange.
 *
 * @module
 */
import { type EventStatus, MAX_EVENTS, type MoveStatus, type SelfReport } from "../status.ts";

/** Enough of a view to say how it differs from another. */
export interface Outline {
  readonly members: readonly (readonly [name: string, state: string])[];
  /** For each partition the index of its leader in `members`, or -1. */
  readonly leaders: readonly number[];
}

/** The response of one member. */
export interface Report {
  readonly name: string;
  readonly says: SelfReport;
  /** A lower bound on the age of the view. */
  readonly viewAgeMs: number;
  /** Left out when the requester has the same view. */
  readonly outline?: Outline | undefined;
  readonly moves: readonly MoveStatus[];
  /** The requested events. */
  readonly events: readonly EventStatus[];
}

type Check = (value: unknown) => boolean;

const text: Check = (value) => typeof value === "string";
const flag: Check = (value) => typeof value === "boolean";
const number: Check = Number.isFinite;
const date: Check = (value) => number(value) && Math.abs(value as number) <= 8.64e15;
const optional = (check: Check): Check => (value) => value === undefined || check(value);
const list = (check: Check, max = 100_000): Check => (value) =>
  Array.isArray(value) && value.length <= max && value.every(check);
const record = (fields: Readonly<Record<string, Check>>): Check => (value) =>
  typeof value === "object" && value !== null &&
  Object.entries(fields).every(([name, check]) => check(Reflect.get(value, name)));

const REPORT = record({
  name: text,
  says: record({
    release: text,
    runtime: text,
    version: optional(number),
    viewHash: text,
    health: record({ status: text, ready: flag, reasons: list(text) }),
    votes: optional(flag),
    hearsMajority: optional(flag),
    position: optional(list(number)),
  }),
  viewAgeMs: number,
  outline: optional(record({ members: list(list(text, 2)), leaders: list(number) })),
  moves: list(
    record({ partition: number, to: text, bytes: optional(number), progress: optional(number) }),
  ),
  events: list(record({ atMs: date, type: text, text }), MAX_EVENTS),
});

/** Whether what came from another member is a report. */
export function isReport(value: unknown): value is Report {
  return REPORT(value);
}
