/**
 * The requests that clients send to a partition's leader, and their results.
 *
 * @module
 */
import { blankOf } from "../../../kit/pure/blank.ts";
import type { Mark, RequestId } from "./change.ts";

/** The index is the code on the wire: add new operations at the end. */
export const OPERATIONS = [
  /** `argument` is 0 or {@link AWAIT_COMMIT}. */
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
  /** Adds `argument`. With a `text` it is a hit: see {@link isHit}. */
  "increment",
  /** Reads a page of the keys that begin with `key`, from the cursor `argument` on. */
  "scan",
  /** Deletes such a page. */
  "clear",
  /** Reads a key or, if it is absent, lets the owner `text` compute it for `ttlMs`. A renewal has its token in `argument`. */
  "claim",
  /** Adds a computed value if the token `argument` is valid, and ends the claim. */
  "fill",
  /** Ends the claim of the owner `text`. */
  "unclaim",
  /** Changes nothing but the client's `oldest`, which frees its stored results. */
  "acknowledge",
  /** A change that the leader's `Procedure` evaluates. `argument` is 0, `NEEDS_BUDGET` or `HAS_PAGES`. */
  "call",
  /** A read that the leader's `Procedure` evaluates. */
  "query",
  /** A `get` that is logged like a write, so that a retry does not see the writes pipelined behind it. */
  "read",
  /** A `set` that requires the key to exist. */
  "replace",
  /** Adds `argument` to the window that `text` names. */
  "count",
  /** Reads the keys that begin with `key` in the partitions that `text` names. `argument` is 0 or {@link FOR_CLEAR}. */
  "survey",
  /** A `swap` that also replaces the TTL of an existing key. */
  "swapWithTtl",
] as const;

/** A hundred years. Expiry times must be valid dates. */
export const MAX_TTL_MS: number = 100 * 365 * 86_400_000;

/** Makes a `survey` return no entries, and leave every partition in which a `clear` may have work. */
export const FOR_CLEAR = 1;

/** Makes a `get` wait for its key's uncommitted changes. */
export const AWAIT_COMMIT = 1;

/** The place of an attempt among its member's writes to a partition. */
export class OrderStamp {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly client: string;
  /** The epoch of the leader that may execute it. */
  readonly epoch: number;
  /** Counts the writes on which the client gave up without knowing their outcome. */
  readonly generation: number;
  readonly sequence: number;
  /** The sequence number of the previous unfinished write of the same key, or 0. */
  readonly after: number;

  constructor(client: string, epoch: number, generation: number, sequence: number, after: number) {
    this.client = client;
    this.epoch = epoch;
    this.generation = generation;
    this.sequence = sequence;
    this.after = after;
  }
}

/** One shape serves all operations, which keeps the hot path monomorphic. */
export class Operation {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly type: typeof OPERATIONS[number];
  readonly key: string;
  readonly text: string | null;
  readonly argument: number;
  /** 0: no expiry. A `call` that may wait for room has its age here, which the client sets before each attempt. */
  ttlMs: number;
  /** Whether to acknowledge before the followers have the change. */
  readonly leaderOnly: boolean;
  /** The client sets it before the first attempt of a write. */
  request: RequestId | undefined;
  /** The client sets it before each attempt of an ordered write. */
  stamp: OrderStamp | undefined;
  /** Whether this write has not been sent before. */
  isFirstAttempt: boolean = false;
  /** The leader must have a policy of this store or queue that was declared at this version or later. */
  policyVersion: number = 0;

  constructor(
    type: Operation["type"],
    key: string,
    text: string | null,
    argument: number,
    ttlMs: number,
    leaderOnly: boolean,
  ) {
    this.type = type;
    this.key = key;
    this.text = text;
    this.argument = argument;
    this.ttlMs = ttlMs;
    this.leaderOnly = leaderOnly;
  }
}

/** Whether an operation only reads. */
export function isRead(type: Operation["type"]): boolean {
  return type === "get" || type === "scan" || type === "query" || type === "survey";
}

/** Whether an operation is the write of an update. */
export function isSwap(type: Operation["type"]): boolean {
  return type === "swap" || type === "swapWithTtl";
}

/**
 * Whether it is a rate limiter's increment, with the limit in `text`. If it is leader-only, the leader
 * may count it in memory.
 */
export function isHit({ type, text }: Operation): boolean {
  return type === "increment" && text !== null;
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
  return new Operation(type, key, text, argument, ttlMs, leaderOnly);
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
export class Done implements Mark {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly type = "done";
  readonly position: number;
  readonly epoch: number;
  /** `undefined`: the value of the operation was written. */
  readonly result: string | null | undefined;
  /** The write changed nothing and left no record, so this result says nothing about a retry. */
  declare readonly isUnlogged?: true;

  constructor(result: Done["result"], position: number, epoch: number) {
    this.result = result;
    this.position = position;
    this.epoch = epoch;
  }
}

/** The result of `scan`. */
export interface Page {
  readonly type: "page";
  readonly entries: readonly (readonly [key: string, text: string])[];
  readonly cursor: number;
}

/** The start of a partition's next page. */
export interface ScanPosition {
  readonly partition: number;
  readonly cursor: number;
}

/** The result of `survey`. */
export interface Survey {
  readonly type: "survey";
  readonly entries: Page["entries"];
  /** The partitions that it has not finished. */
  readonly remaining: readonly ScanPosition[];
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
  /** The write that its stamp names as predecessor is not in the log. */
  "outOfOrder",
  /** The leader lacks the policy that `policyVersion` names. The client restores it, and retries. */
  "noPolicy",
  /** The leader's `Procedure` is not loaded yet. The client retries, also one that takes this for `interrupted`. */
  "loading",
  /** The leader has too little memory for a large value. */
  "largeValue",
] as const;

/** The request was not served. */
export interface Refused {
  readonly type: "refused";
  readonly reason: typeof REFUSALS[number];
}

/** What a leader responds. */
export type Result = Value | Done | Page | Survey | Refused;

/** The refusal for each reason. */
export const REFUSED = Object.fromEntries(
  REFUSALS.map((reason) => [reason, { type: "refused", reason }]),
) as Readonly<Record<Refused["reason"], Refused>>;

/** The state of an absent key. */
export const ABSENT: Value = { type: "value", text: null, position: 0, expiresAtMs: Infinity };

/** The result of a `read` that found this value. */
export function readResultOf({ text, expiresAtMs }: Value): string | null {
  return text === null ? null : `${expiresAtMs} ${text}`;
}

/** The inverse of {@link readResultOf}, without the position. */
export function valueOfRead({ result }: Done): Value {
  if (typeof result !== "string") return ABSENT;
  const space = result.indexOf(" ");
  return { ...ABSENT, text: result.slice(space + 1), expiresAtMs: Number(result.slice(0, space)) };
}

/** Creates a {@link Done}. */
export function done(result: Done["result"], position: number = 0, epoch: number = 0): Done {
  return new Done(result, position, epoch);
}

/** Creates the {@link Done} of a write that was not logged. */
export function unlogged(result: Done["result"], position: number = 0, epoch: number = 0): Done {
  return { type: "done", result, position, epoch, isUnlogged: true };
}
