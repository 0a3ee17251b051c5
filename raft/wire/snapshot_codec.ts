/**
 * The snapshot transfer protocol.
 *
 * ```txt
 * sender ── begin ─────► receiver      metadata, size and SHA-256
 *        ◄─ continue ──                the offset to start or resume from
 *        ── chunk … ───►
 *        ◄─ continue … ─               acknowledgements, which bound the bytes in flight
 *        ── end ───────►
 *        ◄─ installed ─                the snapshot is durable; `refused` may come at any time
 * ```
 *
 * @module
 */
import type { NodeId } from "../core/entry.ts";
import type { SnapshotMessage } from "../core/message.ts";
import { ByteReader } from "./byte_reader.ts";
import { ByteWriter } from "./byte_writer.ts";
import { DecodeError } from "./decode_error.ts";
import {
  bodyOf,
  EMPTY_BODY,
  type Frame,
  FRAME_HEADER_BYTES,
  FrameType,
  sealFrame,
} from "./frame.ts";
import { readSnapshotMeta, writeSnapshotMeta } from "./meta_codec.ts";
import { flagsOf, type OutgoingFrame } from "./messages_codec.ts";

/** Announces a snapshot. */
export interface SnapshotBegin {
  readonly message: SnapshotMessage;
  /** The size of the snapshot data. */
  readonly sizeBytes: number;
  /** SHA-256 of the state, 32 bytes. */
  readonly sha256: Uint8Array;
}

/** A response from the receiver. */
export type SnapshotReply =
  | { readonly type: "continue"; readonly offset: number }
  | { readonly type: "installed" }
  | { readonly type: "refused"; readonly detail: string };

/** A frame that a sender writes after `begin`. */
export type SnapshotPart = { readonly type: "chunk"; readonly bytes: Uint8Array } | {
  readonly type: "end";
};

/** Encodes a `begin` frame. */
export function encodeSnapshotBegin(begin: SnapshotBegin, version: number): Uint8Array {
  const writer = new ByteWriter(512, FRAME_HEADER_BYTES);
  writer.u64(begin.message.term);
  writer.u64(begin.sizeBytes);
  writer.raw(begin.sha256);
  writeSnapshotMeta(writer, begin.message.meta);
  return finishFrame(writer, FrameType.snapshotBegin, version);
}

/** Decodes a `begin` frame. @throws {DecodeError} When the frame is malformed. */
export function decodeSnapshotBegin(
  frame: Frame,
  { from, to, version }: { from: NodeId; to: NodeId; version: number },
): SnapshotBegin {
  const reader = readerFor(frame, FrameType.snapshotBegin, version);
  const term = reader.u64();
  const sizeBytes = reader.u64();
  const sha256 = reader.raw(32).slice();
  const meta = readSnapshotMeta(reader);
  reader.done();
  return { message: { type: "snapshot", from, to, term, meta }, sizeBytes, sha256 };
}

/** Encodes a `chunk` frame. */
export function encodeSnapshotChunk(bytes: Uint8Array, version: number): OutgoingFrame {
  const head = new Uint8Array(FRAME_HEADER_BYTES);
  const body = bodyOf(bytes);
  sealFrame(head, { version, type: FrameType.snapshotChunk, flags: 0 }, body);
  return { head, body };
}

/** Encodes an `end` frame. */
export function encodeSnapshotEnd(version: number): Uint8Array {
  return finishFrame(
    new ByteWriter(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES),
    FrameType.snapshotEnd,
    version,
  );
}

/** Decodes a `chunk` or `end` frame. @throws {DecodeError} When the frame is neither. */
export function decodeSnapshotPart(frame: Frame, version: number): SnapshotPart {
  if (frame.type === FrameType.snapshotEnd) {
    readerFor(frame, FrameType.snapshotEnd, version).done();
    return { type: "end" };
  }
  checkVersion(frame, version);
  if (frame.type !== FrameType.snapshotChunk || frame.head.length > 0 || frame.body.length === 0) {
    throw new DecodeError("it is not a snapshot chunk", 2, "type");
  }
  flagsOf(frame, 0);
  return { type: "chunk", bytes: frame.body };
}

const REPLIES = ["continue", "installed", "refused"] as const;

/** Encodes the receiver's response. */
export function encodeSnapshotReply(reply: SnapshotReply, version: number): Uint8Array {
  const writer = new ByteWriter(64, FRAME_HEADER_BYTES);
  writer.u8(REPLIES.indexOf(reply.type));
  writer.u64(reply.type === "continue" ? reply.offset : 0);
  writer.string(reply.type === "refused" ? reply.detail.slice(0, 500) : "");
  return finishFrame(writer, FrameType.snapshotReply, version);
}

/** Decodes the receiver's response. @throws {DecodeError} When the frame is malformed. */
export function decodeSnapshotReply(frame: Frame, version: number): SnapshotReply {
  const reader = readerFor(frame, FrameType.snapshotReply, version);
  const type = REPLIES[reader.u8()];
  const offset = reader.u64();
  const detail = reader.string(2048);
  reader.done();
  switch (type) {
    case "continue":
      return { type, offset };
    case "installed":
      return { type };
    case "refused":
      return { type, detail };
    default:
      return reader.fail("its response code is unknown", "type");
  }
}

function finishFrame(writer: ByteWriter, type: number, version: number): Uint8Array {
  const bytes = writer.finish();
  sealFrame(bytes, { version, type, flags: 0 }, EMPTY_BODY);
  return bytes;
}

function readerFor(frame: Frame, type: number, version: number): ByteReader {
  checkVersion(frame, version);
  if (frame.type !== type) throw new DecodeError(`its type must be ${type}`, 2, "type");
  flagsOf(frame, 0);
  if (frame.body.length > 0) throw new DecodeError("it has a body", 8);
  return new ByteReader(frame.head);
}

function checkVersion(frame: Frame, version: number): void {
  if (frame.version !== version) {
    throw new DecodeError(`its version is not ${version}`, 1, "version");
  }
}
