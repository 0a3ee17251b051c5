/**
 * What members say about data, as it travels. What is said with every write goes without the names of its fields.
 *
 * @module
 */
import type { Answer, Append, Attempt, Change, CopyId, Fill, Piece, RequestId } from "./change.ts";
import type { Operation, Result } from "./operation.ts";
import { packChange, type PackedChange, unpackChange } from "./steps.ts";

/** To a copy, or to a leader. */
export type Message = Append | Fill | Piece | Operation;
/** From a copy, or from a leader. */
export type Reply = Answer | Result;

/** A {@link Message} on its way. */
export type PackedMessage =
  | readonly ["w", sets: Change["sets"], by: RequestId, on: number | null, hurry: boolean]
  | readonly [
    "a",
    to: CopyId,
    synced: boolean,
    reign: number,
    beforePosition: number,
    beforeReign: number,
    changes: readonly PackedChange[],
    confirmed: number,
  ]
  | readonly ["-", Message];

/** A {@link Reply} on its way. */
export type PackedReply =
  | 0
  | readonly [match: number, have: number, attempt: Attempt]
  | Reply;

/** The answer to nearly every write. */
export const WRITTEN: Result = Object.freeze({ type: "written" });

export function packMessage(message: Message): PackedMessage {
  if (message.type === "write") {
    return ["w", message.sets, message.by, message.on ?? null, message.hurry];
  }
  if (message.type !== "append") return ["-", message];
  const { to, synced, reign, before, changes, confirmed } = message;
  return [
    "a",
    to,
    synced,
    reign,
    before.position,
    before.reign,
    changes.map(packChange),
    confirmed,
  ];
}

export function unpackMessage(packed: PackedMessage): Message {
  if (packed[0] === "-") return packed[1];
  if (packed[0] === "w") {
    const [, sets, by, on, hurry] = packed;
    return { type: "write", sets, by, on: on ?? undefined, hurry };
  }
  const [, to, synced, reign, position, beforeReign, changes, confirmed] = packed;
  const before = { position, reign: beforeReign };
  return {
    type: "append",
    to,
    synced,
    reign,
    before,
    changes: changes.map(unpackChange),
    confirmed,
  };
}

export function packReply(reply: Reply): PackedReply {
  if (reply.type === "written") return 0;
  if (reply.type !== "has" || reply.match === undefined) return reply;
  return reply.whole && reply.carried === undefined && !reply.full
    ? [reply.match, reply.have, reply.attempt]
    : reply;
}

export function unpackReply(packed: PackedReply): Reply {
  if (packed === 0) return WRITTEN;
  if ("type" in packed) return packed;
  return { type: "has", match: packed[0], have: packed[1], whole: true, attempt: packed[2] };
}
