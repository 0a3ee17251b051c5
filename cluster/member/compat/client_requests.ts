/**
 * The requests with which clients have a member execute their calls, below protocol level 7 and up to
 * release 0.6.0.
 *
 * @module
 */
import type { StorePolicyOptions } from "../../store/caller/arguments.ts";
import type { ScanPosition } from "../../store/core/operation.ts";
import type { Store } from "../../store/types.ts";

/**
 * The methods of a store that a member calls with the client's arguments. The others have requests
 * of their own, or are not offered to clients.
 */
export type StoreMethod = Exclude<
  keyof Store<unknown>,
  "update" | "list" | "clear" | "entries" | "getOrSet"
>;

/** A member refuses a `store` request for any other method. */
export const STORE_METHODS: Readonly<Record<StoreMethod, true>> = {
  get: true,
  entry: true,
  set: true,
  add: true,
  delete: true,
  take: true,
  touch: true,
  increment: true,
};

/** `args`, `expected` and `value` are written by `pack`. */
export type OlderRequest =
  | {
    readonly type: "store";
    readonly store: string;
    readonly method: StoreMethod;
    readonly args: readonly string[];
    /** For an adapter's write. Release 0.5.0 ignores it. */
    readonly policy?: StorePolicyOptions | undefined;
    /** For an adapter's read: `AWAIT_PENDING_WRITES`. Release 0.5.0 ignores it. */
    readonly awaitsPendingWrites?: boolean | undefined;
  }
  /** Writes `value` if the key still holds `expected`. */
  | {
    readonly type: "swap";
    readonly store: string;
    readonly key: string;
    readonly expected: string;
    readonly value: string;
    readonly options: object;
  }
  /** One page of a partition, from cursor 0 on. The result is a {@link ClientPage}. */
  | {
    readonly type: "scan" | "clear";
    readonly store: string;
    readonly prefix: string;
    readonly partition: number;
    readonly cursor: number;
    /** Asks for a survey of all partitions instead. Release 0.5.0 ignores it. */
    readonly wantsSurvey?: boolean;
  };

/** The result of `scan` and `clear`. */
export interface ClientPage {
  readonly entries: readonly (readonly [key: string, value: string])[];
  readonly deleted: number;
  /** Absent after the last page. */
  readonly cursor?: number;
  /** After a survey: the only partitions that need further requests. */
  readonly remaining?: readonly ScanPosition[];
}
