/**
 * The status report that members exchange.
 *
 * @module
 */
import { type EventStatus, MAX_EVENTS, type MoveStatus, type SelfReport } from "../status.ts";
import { flag, number, optional, record, text } from "../../kit/pure/shapes.ts";
import { date, list } from "./checks.ts";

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

const REPORT = record({
  name: text,
  says: record({
    release: text,
    runtime: text,
    version: optional(number),
    viewHash: text,
    health: record({
      status: text,
      ready: flag,
      reasons: list(text),
      failureTolerance: optional(number),
    }),
    votes: optional(flag),
    hearsMajority: optional(flag),
    encryption: optional(text),
    unencryptedConnections: optional(number),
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
