/**
 * The requests of `@ck/cluster/client` to a member, on a stream that has passed the members'
 * handshake. Any member serves any key.
 *
 * @module
 */
import type { RequestOrder } from "../../../kit/pure/request_order.ts";
import { RELEASE } from "../../../kit/release.ts";
import type { Cause } from "../../store/caller/failures.ts";
import type { DeclaredPolicy } from "../../store/caller/declarations.ts";
import type { Operation, Result } from "../../store/core/operation.ts";
import { operationCodec, resultCodec } from "../../store/wire/operation_codec.ts";
import { decodeValue, encodeValue } from "../../store/values.ts";
import type { SizeRule } from "../../store/value_limits.ts";
import { jsonMethod, type Method } from "../../../transport/rpc/method.ts";

/** The name of the stream's protocol. */
export const CLIENT_PROTOCOL = "client";

/** In the `argument` of a `get`: the member may serve it from its own replica, if that is current. */
export const ANY_REPLICA = 2;
/** The number of stalled partitions that a member explains at a time. */
export const MAX_STALLED = 64;

/** One attempt of a call. An operation of a later release decodes as `undefined`. */
export interface OperationRequest {
  readonly partition: number;
  readonly operation: Operation | undefined;
}

/** What a client needs of the cluster's state to send operations. */
export interface Routing {
  /** It is above 0, and has a meaning only at the member that sent it. */
  readonly version: number;
  readonly level: number;
  readonly hash: string;
  readonly leaseMs: number;
  readonly failoverMs: number;
  /** Each partition's leader. Equal numbers mean the same member. */
  readonly leaders: readonly (readonly [member: number, epoch: number] | null)[];
}

/** Asks for a {@link MemberStatus}, and for {@link CHANGED} once that is outdated. */
export interface Follow {
  /** The version of the routing that this stream has, or 0. Without it, no routing is sent. */
  readonly version?: number;
  readonly stalled?: readonly number[];
  /** That of the roster which this stream has, or 0. Without it, no roster is sent. */
  readonly newestSession?: number;
}

/** The members that a client could use. */
export interface Roster {
  /** The name of the member that sent it. */
  readonly self: string;
  readonly names: readonly string[];
  /** The number of the newest session among them, which changes when a member arrives. */
  readonly newestSession: number;
}

export interface MemberStatus {
  /** It is absent if the stream has this version. */
  readonly routing: Routing | undefined;
  /** It is absent if no member has arrived since the one that the stream has. */
  readonly roster?: Roster | undefined;
  /** Whether the client should move. The member serves it meanwhile. */
  readonly isClosing: boolean;
  readonly causes: readonly (readonly [stalledPartition: number, cause: Cause])[];
}

/** A request other than an operation. The member executes it as its own call. Each service declares its own. */
export interface ServiceRequest {
  readonly type: string;
  /** A request that changes anything has one. */
  readonly order?: RequestOrder | undefined;
}

/** The requests that the member serves itself. */
export type ClientRequest = RequestBody & ServiceRequest;

type RequestBody =
  /** The result is the cluster's id. */
  | { readonly type: "ready"; readonly follow?: Follow | undefined }
  /** Responds with the declaration's version once it is committed. With `ifAbsent`, a later policy stays. */
  | {
    readonly type: "storePolicy";
    readonly store: string;
    readonly policy: DeclaredPolicy;
    readonly ifAbsent: boolean;
    /** See `PolicyOrigin`. */
    readonly isFirst?: boolean;
    readonly declaredVersion?: number;
  }
  /** The result is `true` if the store's policy is to evict. */
  | { readonly type: "evicts"; readonly store: string }
  /** Reports a call's timeout to the member's health. */
  | { readonly type: "timedOut"; readonly message: string };

/** The error for a request of another release. It is a `TypeError`, which no release of the client retries. */
export function unknownRequest(): TypeError {
  return new TypeError(
    `Cannot serve the client's request as this member's release, ${RELEASE}, does not know it: upgrade @ck/cluster on the client, or on the members if they are older`,
  );
}

export type ClientResponse =
  | { readonly type: "result"; readonly value: string; readonly status?: MemberStatus | undefined }
  /** An object's owner has had a call with a higher order, so this one did not run. */
  | { readonly type: "late"; readonly value: "" }
  /** As `cluster/member/relay/errors.ts` encodes it. `outcome` is that of a `ClusterError`. */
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

/** A response to a request that was executed. */
export type Served = ClientResponse & { readonly type: "result" | "late" };

/** Why a member refuses a request, or a client refuses a member. */
export const REFUSALS = {
  noSecret: "it belongs to a cluster without a secret",
  closing: "it is closing",
  noMajority: "it cannot reach a majority",
  noObjects: "it has not called objects()",
  /** It may pass, since every cluster of release 0.9.0 begins at level 1. */
  lowLevel:
    "its cluster uses a protocol version that is too old for this client: upgrade all members to 0.9.0, without 'maxProtocol'",
  oldRelease:
    "its release is too old for this client: upgrade all members to 0.9.0, without 'maxProtocol'",
} as const;

export const REQUEST: Method<ClientRequest | ServiceRequest, ClientResponse> = jsonMethod(
  "client.request",
  "data",
);
/** The response is the cluster's name. */
export const PING: Method<null, string> = jsonMethod("client.ping", "data");
/** From a member to a client that follows it, which then asks for the status again. */
export const CHANGED: Method<null, null> = jsonMethod("client.changed", "data");
/** Operations and results have the encoding that members use. */
export const EXECUTE: Method<OperationRequest, Result> = {
  name: "client.execute",
  lane: "data",
  request: {
    write(writer, { partition, operation }) {
      writer.uint(partition);
      operationCodec.write(writer, operation);
    },
    read: (reader) => ({ partition: reader.uint(), operation: operationCodec.read(reader) }),
  },
  response: resultCodec,
};

/** Above the limits of stores and objects, which the member enforces. */
export const MAX_LENGTH = 32 * 1024 * 1024;

/** Encodes a value or `undefined`. @throws {TypeError | ClusterError} As `encodeValue` does. */
export function pack(value: unknown): string {
  return value === undefined ? "" : encodeValue(value, MAX_LENGTH);
}

/** Encodes the arguments of one call, which share the limit. */
export function packAll(values: readonly unknown[], rule?: SizeRule): readonly string[] {
  let remaining = MAX_LENGTH;
  return values.map((value) => {
    const text = value === undefined ? "" : encodeValue(value, remaining, undefined, rule);
    remaining -= text.length;
    return text;
  });
}

/** Reads what {@link pack} wrote. */
export function unpack(text: string): unknown {
  return text === "" ? undefined : decodeValue(text);
}
