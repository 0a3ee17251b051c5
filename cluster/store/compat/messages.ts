/**
 * Translates the data plane's messages to and from the JSON of protocol 1.
 *
 * @module
 */
import { assert } from "../../../kit/pure/assert.ts";
import type { RequestId } from "../../store/core/change.ts";
import type {
  ReplicaRequest,
  ReplicaResponse,
  SnapshotChunk,
  SnapshotId,
} from "../../store/core/messages.ts";
import {
  done,
  type Operation,
  operation,
  REFUSED,
  type Result,
} from "../../store/core/operation.ts";
import { packChange, type PackedChange, unpackChange } from "../../store/core/records.ts";

type NamedRequest =
  | { type: "get"; key: string }
  | { type: "look"; key: string; by: RequestId }
  | {
    type: "fill";
    to: string;
    reign: number;
    attempt: SnapshotId;
    from: { position: number; reign: number };
    timeMs: number;
  }
  | { type: "piece"; attempt: SnapshotId; till: number; writers: SnapshotChunk["clients"] }
    & Pick<SnapshotChunk, "to" | "index" | "isLast" | "entries">;

/** A request of protocol 1. */
export type RequestV1 =
  | [
    "w",
    writes: [[string, string | null]],
    request: RequestId,
    ifPosition: number | null,
    leaderOnly: boolean,
  ]
  | [
    "a",
    to: string,
    inSync: boolean,
    epoch: number,
    previousPosition: number,
    previousEpoch: number,
    changes: PackedChange[],
    commitIndex: number,
  ]
  | ["-", NamedRequest];

/** A leader's response in protocol 1. 0: written. */
export type ResultV1 =
  | 0
  | { type: "value"; text: string | null; position: number }
  | { type: "done"; text: string | null }
  | { type: "elsewhere"; heard?: true }
  | { type: "diskFailed" | "overloaded" };

/** A follower's response in protocol 1. */
export type ResponseV1 =
  | [matchIndex: number, commitIndex: number, snapshot: SnapshotId]
  | {
    type: "has";
    match: number | undefined;
    have: number;
    whole: boolean;
    attempt: SnapshotId;
    carried: number | undefined;
    full: boolean;
  }
  | { type: "gone"; number: number }
  | { type: "deposed"; reign: number };

export function encodeRequest(request: Operation | ReplicaRequest): RequestV1 {
  switch (request.type) {
    case "append": {
      const { to, inSync, epoch, previous, changes, commitIndex } = request;
      return [
        "a",
        to,
        inSync,
        epoch,
        previous.position,
        previous.epoch,
        changes.map(packChange),
        commitIndex,
      ];
    }
    case "snapshot": {
      const { to, epoch, snapshot, timeMs } = request;
      const from = { position: request.from.position, reign: request.from.epoch };
      return ["-", { type: "fill", to, reign: epoch, attempt: snapshot, from, timeMs }];
    }
    case "chunk": {
      const { snapshot, commitIndex, clients, ...rest } = request;
      return ["-", {
        ...rest,
        type: "piece",
        attempt: snapshot,
        till: commitIndex,
        writers: clients,
      }];
    }
    case "get":
      return ["-", { type: "get", key: request.key }];
    case "reserve":
      return ["-", { type: "look", key: request.key, by: request.request! }];
    default: {
      const { type, key, text, argument, leaderOnly } = request;
      assert(type === "set" || type === "swap", "an old member gets no new operation");
      return ["w", [[key, text]], request.request!, type === "swap" ? argument : null, leaderOnly];
    }
  }
}

/** @throws {TypeError} When it is no request of protocol 1. */
export function decodeRequest(encoded: RequestV1): Operation | ReplicaRequest {
  if (encoded[0] === "w") {
    const [, [[key, text]], request, position, leaderOnly] = encoded;
    return {
      ...operation(position === null ? "set" : "swap", key, text, position ?? 0, 0, leaderOnly),
      request,
    };
  }
  if (encoded[0] === "a") {
    const [, to, inSync, epoch, position, previousEpoch, changes, commitIndex] = encoded;
    const previous = { position, epoch: previousEpoch };
    return {
      type: "append",
      to,
      inSync,
      epoch,
      previous,
      changes: changes.map(unpackChange),
      commitIndex,
    };
  }
  const named = encoded[1];
  switch (named.type) {
    case "get":
      return operation("get", named.key);
    case "look":
      return { ...operation("reserve", named.key), request: named.by };
    case "fill": {
      const { to, reign, attempt, timeMs } = named;
      const from = { position: named.from.position, epoch: named.from.reign };
      return { type: "snapshot", to, epoch: reign, snapshot: attempt, from, timeMs, bytes: 0 };
    }
    case "piece": {
      const { attempt, till, writers, ...rest } = named;
      return { ...rest, type: "chunk", snapshot: attempt, commitIndex: till, clients: writers };
    }
    default:
      throw new TypeError("Cannot read a store request as its type is unknown");
  }
}

export function encodeResult(result: Result): ResultV1 {
  assert(result.type !== "page" && result.type !== "survey", "an old member asks for no page");
  if (result.type === "value") {
    return { type: "value", text: result.text, position: result.position };
  }
  if (result.type === "done") {
    return result.result === undefined ? 0 : { type: "done", text: result.result };
  }
  const { reason } = result;
  if (reason === "diskFailed") return { type: reason };
  if (reason === "full" || reason === "followerFull") return { type: "overloaded" };
  return reason === "interrupted" ? { type: "elsewhere", heard: true } : { type: "elsewhere" };
}

export function decodeResult(result: ResultV1): Result {
  if (result === 0) return done(undefined);
  if (result.type === "value") return { ...result, expiresAtMs: Infinity };
  if (result.type === "done") return done(result.text);
  if (result.type === "elsewhere") return result.heard ? REFUSED.interrupted : REFUSED.notLeader;
  return result.type === "diskFailed" ? REFUSED.diskFailed : REFUSED.busy;
}

export function encodeResponse(response: ReplicaResponse, full: boolean): ResponseV1 {
  if (response.type === "missing") return { type: "gone", number: response.version };
  // Protocol 1 cannot say which side is ahead, so the follower is always rebuilt.
  if (response.type === "diverged" || response.type === "ahead") {
    return { type: "gone", number: Number.MAX_SAFE_INTEGER };
  }
  // The leader has yet to learn of the level, and repeats its append.
  if (response.type === "needsHistory") return { type: "gone", number: 0 };
  if (response.type === "fenced") return { type: "deposed", reign: response.epoch };
  const {
    matchIndex: match,
    commitIndex: have,
    isComplete: whole,
    snapshot: attempt,
    handoffVersion: carried,
  } = response;
  if (match !== undefined && whole && carried === undefined && !full) return [match, have, attempt];
  return { type: "has", match, have, whole, attempt, carried, full };
}

export function decodeResponse(response: ResponseV1): ReplicaResponse {
  if (Array.isArray(response)) {
    const [matchIndex, commitIndex, snapshot] = response;
    return {
      type: "ack",
      matchIndex,
      commitIndex,
      isComplete: true,
      snapshot,
      handoffVersion: undefined,
    };
  }
  if (response.type === "gone") return { type: "missing", version: response.number };
  if (response.type === "deposed") return { type: "fenced", epoch: response.reign };
  const { match, have, whole, attempt, carried } = response;
  return {
    type: "ack",
    matchIndex: match,
    commitIndex: have,
    isComplete: whole,
    snapshot: attempt,
    handoffVersion: carried,
  };
}
