/**
 * The RPC methods of the data plane. Values travel as opaque strings.
 *
 * @module
 */
import { blankOf } from "../../../kit/pure/blank.ts";
import type { Revoked } from "../../coordination/core/commands.ts";
import type { Codec } from "../../../transport/rpc/encoding.ts";
import { jsonMethod, type Method } from "../../../transport/rpc/method.ts";
import type { ReplicaRequest, ReplicaResponse } from "../core/replication/messages.ts";
import type { Operation, Result } from "../core/operation.ts";
import type { ConsumerPressures } from "../core/memory/consumers.ts";
import type { LeaderHistory } from "../core/replication/timelines.ts";
import { operationCodec, resultCodec } from "./operation_codec.ts";
import { replicaRequestCodec, replicaResponseCodec } from "./replication_codec.ts";

/** A request about one partition. */
export class Envelope<T> {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly partition: number;
  /** The assignment version that the sender knows. A receiver that lags waits briefly for it. */
  readonly version: number;
  readonly body: T;
  /** The tag of the sender's generation. A request without one is refused. */
  readonly generation?: number | undefined;

  constructor(partition: number, version: number, body: T, generation: number | undefined) {
    this.partition = partition;
    this.version = version;
    this.body = body;
    this.generation = generation;
  }
}

function enveloped<T>(codec: Codec<T>): Codec<Envelope<T>> {
  return {
    write(writer, { partition, version, body, generation }) {
      writer.uint(partition);
      writer.float(version);
      codec.write(writer, body);
      if (generation !== undefined) writer.uint(generation);
    },
    read(reader) {
      const partition = reader.uint();
      const version = reader.float();
      const body = codec.read(reader);
      const generation = body !== undefined && reader.hasMore ? reader.uint() : undefined;
      return new Envelope(partition, version, body, generation);
    },
  };
}

/** From a client to a leader. An operation of a later release decodes as `undefined`. */
export const EXECUTE: Method<Envelope<Operation | undefined>, Result> = {
  name: "store.execute",
  lane: "data",
  request: enveloped(operationCodec),
  response: resultCodec,
};

/** From a leader to a follower. */
export const REPLICATE: Method<Envelope<ReplicaRequest>, ReplicaResponse> = {
  name: "store.replicate",
  lane: "data",
  request: enveloped(replicaRequestCodec),
  response: replicaResponseCodec,
};

/**
 * A member's memory pressure. Namespaces name stores; the empty one stands for all data. The field of
 * a managed consumer replaces `large`, which counts its queues as one.
 */
export interface Pressure extends Readonly<ConsumerPressures> {
  readonly full: readonly string[];
  /** Eviction has fallen behind the writes. */
  readonly throttled: readonly string[];
  /** While a full member has a reserve left: the consumers that may not use it. */
  readonly large?: readonly string[] | undefined;
  /** Replicas are about to move to other zones, so writes can wait for room. */
  readonly expectsRelief?: true | undefined;
}

/** From a member to all leaders, when its pressure changes and for as long as it lasts. */
export const REPORT_PRESSURE: Method<Pressure & { readonly member: string }, null> = jsonMethod(
  "store.pressure",
  "data",
);

/** Asks a leader to evict until its partitions hold `targetBytes`. A target, unlike an amount, can be repeated by all replicas. */
export interface Eviction {
  readonly partitions: readonly number[];
  /** Empty: all evictable stores. */
  readonly namespace: string;
  readonly targetBytes: number;
  /** See {@link Envelope.generation}. */
  readonly generation?: number;
}

/** From a member above its budget to the leaders of its replicas. */
export const EVICT: Method<Eviction, null> = jsonMethod("store.evict", "data");

/** Tells a leader which keys were read from a follower. */
export const MARK_USED: Method<readonly (readonly [key: string, partition: number])[], null> =
  jsonMethod("store.used", "data");

/** From a member to the leaders of the replicas that it has stopped reading. */
export const REVOKED: Method<Revoked, null> = jsonMethod("store.revoked", "data");

/** Asks a leader for the histories of partitions, as of their assignment versions or later ones. */
export interface HistoryQuery {
  /** See {@link Envelope.generation}. */
  readonly generation: number;
  readonly versions: readonly (readonly [partition: number, version: number])[];
}

/** `null`: the receiver does not lead that partition, or awaits a comparison. */
export const HISTORIES: Method<HistoryQuery, readonly (LeaderHistory | null)[]> = jsonMethod(
  "store.histories",
  "data",
);

/** Reads a member's wall clock. */
export const WALL_TIME: Method<null, number> = jsonMethod("store.time", "control");

/** Reads a member's session number; 0 while it has none. */
export const SESSION: Method<null, number> = jsonMethod("session", "control");
