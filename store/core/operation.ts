/**
 * The requests that clients send to a partition's leader, and their results.
 *
 * @module
 */
import type { Mark, RequestId } from "./change.ts";

/** The index is the code on the wire: add new operations at the end. */
export const OPERATIONS = [
  "get",
  /** `text: null` deletes. */
  "set",
  /** Reads for an update, and reserves the key for `argument` ms. */
  "reserve",
  /** Writes if `argument` is still the position of the value, and ends the reservation. */
  "swap",
  /** Ends the reservation without a write. */
  "unreserve",
  "add",
  "take",
  "touch",
  /** Adds `argument`. */
  "increment",
  /** Reads a page of the keys that begin with `key`, from the cursor `argument` on. */
  "scan",
  /** Deletes such a page. */
  "clear",
  /** Reads a key or, if it is absent, lets the owner `text` compute it for `ttlMs`. */
  "claim",
  /** Adds a computed value, and ends the claim. */
  "fill",
  /** Ends the claim of the owner `text`. */
  "unclaim",
  /** Changes nothing but the client's `oldest`, which frees its stored results. */
  "acknowledge",
  /** A change that the leader's `Procedure` evaluates. `argument` is 0 or `NEEDS_BUDGET`. */
  "call",
  /** A read that the leader's `Procedure` evaluates. */
  "query",
] as const;

/** One shape serves all operations, which keeps the hot path monomorphic. */
export interface Operation {
  readonly type: typeof OPERATIONS[number];
  readonly key: string;
  readonly text: string | null;
  readonly argument: number;
  /** 0: no expiry. */
  readonly ttlMs: number;
  /** Whether to acknowledge before the followers have the change. */
  readonly leaderOnly: boolean;
  /** The client sets it before the first attempt of a write. */
  request: RequestId | undefined;
}

/** Whether an operation only reads. */
export function isRead(type: Operation["type"]): boolean {
  return type === "get" || type === "scan" || type === "query";
}

/** Creates an operation. */
export function operation(
  type: Operation["type"],
  key: string,
  text: string | null = null,
  argument: number = 0,
  ttlMs: number = 0,
  leaderOnly: boolean = false,
): Operation {
  return { type, key, text, argument, ttlMs, leaderOnly, request: undefined };
}

/** The state of a key. In response to `swap`: another write came first. */
export interface Value {
  readonly type: "value";
  readonly text: string | null;
  /** Of the change that wrote it; 0 when it is absent. */
  readonly position: number;
  readonly expiresAtMs: number;
}

/** The write is committed, at or before this mark. The mark is zero if it is not known. */
export interface Done extends Mark {
  readonly type: "done";
  /** `undefined`: the value of the operation was written. */
  readonly result: string | null | undefined;
}

/** The result of `scan`. */
export interface Page {
  readonly type: "page";
  readonly entries: readonly (readonly [key: string, text: string])[];
  readonly cursor: number;
}

/** The index is the code on the wire. */
export const REFUSALS = [
  "notLeader",
  /** The leader or the connection was lost. Only after this refusal may the write still happen. */
  "interrupted",
  /** Back-pressure: the client retries. */
  "busy",
  "full",
  /** A follower's last report says that it is full. */
  "followerFull",
  "diskFailed",
  "unsupported",
  "restoring",
] as const;

/** The request was not served. */
export interface Refused {
  readonly type: "refused";
  readonly reason: typeof REFUSALS[number];
}

/** What a leader responds. */
export type Result = Value | Done | Page | Refused;

/** The refusal for each reason. */
export const REFUSED = Object.fromEntries(
  REFUSALS.map((reason) => [reason, { type: "refused", reason }]),
) as Readonly<Record<Refused["reason"], Refused>>;

/** The state of an absent key. */
export const ABSENT: Value = { type: "value", text: null, position: 0, expiresAtMs: Infinity };

/** Creates a {@link Done}. */
export function done(result: Done["result"], position: number = 0, epoch: number = 0): Done {
  return { type: "done", result, position, epoch };
}
