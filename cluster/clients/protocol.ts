/**
 * The requests of `@ck/cluster/client` to a member, on a stream that has passed the members'
 * handshake. The member executes them as its own calls, so any member serves any key.
 *
 * @module
 */
import type { BullmqRequest } from "../../adapters/bullmq/engine/method.ts";
import { levelFor } from "../../coordination/core/features.ts";
import { NO_STATE, type QueuePolicy } from "../../coordination/core/state.ts";
import type { LeaseRequest } from "../../jobs/engine/messages.ts";
import type { ChannelRequest } from "../../messaging/channel/engine/relay.ts";
import type { FailedPage } from "../../messaging/queue/core/commands.ts";
import type { RelayRequest } from "../../messaging/queue/engine/relay.ts";
import type { StorePolicyOptions } from "../../store/client/arguments.ts";
import type { ScanPosition } from "../../store/core/operation.ts";
import type { Store } from "../../store/types.ts";
import { decodeValue, encodeStored, encodeValue, type Readers } from "../../store/values.ts";
import { jsonMethod, type Method } from "../../transport/rpc/method.ts";

/** The name of the stream's protocol. */
export const CLIENT_PROTOCOL = "client";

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

/** Calls a method of an object. */
export interface ObjectRequest {
  readonly type: "object";
  readonly kind: string;
  readonly key: string;
  readonly method: string;
  readonly args: readonly string[];
  readonly trace: string;
}

/** A call of a queue, other than `add`. */
export type QueueCall =
  | { readonly method: "stats" | "pause" | "resume" | "isPaused" }
  | {
    readonly method: "get" | "retry" | "remove";
    readonly id: string;
    readonly key: string | undefined;
  }
  /** The result is a `TaskOutcome`, which is `pending` if the task has not ended within `waitMs`. */
  | {
    readonly method: "result";
    readonly id: string;
    readonly key: string | undefined;
    readonly waitMs: number;
  }
  | { readonly method: "configure" | "configureUnordered"; readonly policy: QueuePolicy }
  /** Keeps any policy that the queue has. Members know it if they respond to `ready` with an id. */
  | { readonly method: "configureIfAbsent"; readonly policy: QueuePolicy }
  | { readonly method: "failed"; readonly partition: number; readonly cursor: number };

/** The result of `failed`. */
export interface ClientFailedPage extends Pick<FailedPage, "tasks"> {
  /** Absent after the last page of the last partition. */
  readonly next?: { readonly partition: number; readonly cursor: number };
}

/** `args`, `expected` and `value` are written by {@link pack}. */
export type ClientRequest =
  /** The result is the cluster's id. It is empty up to release 0.6.0. */
  | { readonly type: "ready" }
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
  }
  /** `args` are those of a queue's `add`. */
  | { readonly type: "addTask"; readonly queue: string; readonly args: readonly string[] }
  /** The result is JSON, or empty. */
  | { readonly type: "queue"; readonly queue: string; readonly call: QueueCall }
  | { readonly type: "channel"; readonly request: ChannelRequest }
  /** The result is the JSON of a `LeaseResponse`. The member looks for the leader for `timeoutMs`. */
  | { readonly type: "lock"; readonly request: LeaseRequest; readonly timeoutMs: number }
  | ObjectRequest
  | { readonly type: "bullmq"; readonly partition: number; readonly request: BullmqRequest }
  | { readonly type: "worker"; readonly request: RelayRequest };

/** The result of `scan` and `clear`. */
export interface ClientPage {
  readonly entries: readonly (readonly [key: string, value: string])[];
  readonly deleted: number;
  /** Absent after the last page. */
  readonly cursor?: number;
  /** After a survey: the only partitions that need further requests. */
  readonly remaining?: readonly ScanPosition[];
}

export type ClientResponse =
  | { readonly type: "result"; readonly value: string }
  /** `swap` found this value. */
  | { readonly type: "conflict"; readonly value: string }
  /** As `objects/wire/errors.ts` encodes it. `outcome` is that of a `ClusterError`. */
  | {
    readonly type: "threw";
    readonly error: readonly string[];
    readonly details: string;
    readonly outcome?: "not-done" | "unknown" | undefined;
  }
  /** Nothing was done, and another member may serve it. */
  | { readonly type: "refused"; readonly why: keyof typeof REFUSALS }
  /** The member closed during the call. */
  | { readonly type: "interrupted" };

/** Why a member refuses a request. */
export const REFUSALS = {
  noSecret: "it belongs to a cluster without a secret",
  closing: "it is closing",
  noMajority: "it cannot reach a majority",
  noObjects: "it has not called objects()",
} as const;

export const REQUEST: Method<ClientRequest, ClientResponse> = jsonMethod("client.request", "data");
/** The response is the cluster's name. */
export const PING: Method<null, string> = jsonMethod("client.ping", "data");

/** Both ends read all types. The member checks them against its peers when it writes. */
const READERS: Readers = { state: { ...NO_STATE, level: levelFor("extendedValues") } };
/** Above the limits of stores and objects, which the member enforces. */
const MAX_LENGTH = 32 * 1024 * 1024;

/** Encodes a value or `undefined`. @throws {TypeError | ClusterError} As `encodeValue` does. */
export function pack(value: unknown): string {
  return value === undefined ? "" : encodeValue(value, READERS, MAX_LENGTH);
}

/** Like {@link pack} for a store's value, which may contain class instances. */
export function packStored(value: unknown): string {
  return value === undefined ? "" : encodeStored(value, READERS, MAX_LENGTH);
}

/** Encodes a channel's message, as a member does. */
export function encodeSent(message: unknown, maxLength: number): string {
  return encodeStored(message, READERS, maxLength);
}

/** Encodes the arguments of one call, which share the limit. */
export function packAll(values: readonly unknown[]): readonly string[] {
  let remaining = MAX_LENGTH;
  return values.map((value) => {
    const text = value === undefined ? "" : encodeValue(value, READERS, remaining);
    remaining -= text.length;
    return text;
  });
}

/** Reads what {@link pack} wrote. */
export function unpack(text: string): unknown {
  return text === "" ? undefined : decodeValue(text);
}
