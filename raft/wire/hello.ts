/**
 * The stream handshake: sender, receiver, cluster and versions. Its layout never changes.
 *
 * @module
 */
import type { Index, NodeId } from "../core/entry.ts";
import { ByteReader } from "./byte_reader.ts";
import { ByteWriter } from "./byte_writer.ts";
import { DecodeError } from "./decode_error.ts";
import {
  EMPTY_BODY,
  type Frame,
  FRAME_HEADER_BYTES,
  FrameType,
  MAX_VERSION,
  MIN_VERSION,
  sealFrame,
} from "./frame.ts";
import { flagsOf } from "./messages_codec.ts";

/** The frame version of the handshake, regardless of the versions offered. */
const HELLO_VERSION = 1;

/**
 * A stream's purpose: latency-sensitive `control` messages, `append` for entries and proposals, or
 * one `snapshot`.
 */
export type Lane = "control" | "append" | "snapshot";
const LANES: readonly Lane[] = ["control", "append", "snapshot"];

/** The first frame on a stream. */
export interface Hello {
  /** The range of wire versions that the sender supports. */
  readonly versions: readonly [min: number, max: number];
  /** The stream's purpose. */
  readonly lane: Lane;
  /** The sender's cluster. */
  readonly cluster: string;
  /** The sender's ID, which is unauthenticated without TLS. */
  readonly from: NodeId;
  /** The intended receiver. */
  readonly to: NodeId;
  /** The sender's advertised address. */
  readonly address: string;
  /** The sender's storage ID, or empty if it has none. */
  readonly storage: string;
  /** The checksum of the sender's bootstrap configuration, or 0 if unknown. */
  readonly bootstrapChecksum: number;
  /** The sender's latest configuration index if it considers itself a member, otherwise 0. */
  readonly memberAsOf: Index;
}

/** The maximum size of a storage ID. */
const MAX_STORAGE_BYTES = 64;

/** The reason a handshake was rejected. */
export type HelloRefusal = "version" | "cluster" | "wrongNode" | "busy" | "storage" | "removed";
const CODES: readonly ("" | HelloRefusal)[] = [
  "",
  "version",
  "cluster",
  "wrongNode",
  "busy",
  "storage",
  "removed",
];

/** The handshake response. */
export type HelloReply =
  /** The negotiated version and the receiver's storage ID. */
  | { readonly ok: true; readonly version: number; readonly storage: string }
  /** The stream is rejected. */
  | { readonly ok: false; readonly reason: HelloRefusal; readonly detail: string };

/** Encodes a hello. */
export function encodeHello(hello: Hello): Uint8Array {
  const writer = new ByteWriter(256, FRAME_HEADER_BYTES);
  writer.u8(hello.versions[0]);
  writer.u8(hello.versions[1]);
  writer.u8(LANES.indexOf(hello.lane));
  writer.string(hello.cluster);
  writer.string(hello.from);
  writer.string(hello.to);
  writer.string(hello.address);
  writer.string(hello.storage);
  writer.u32(hello.bootstrapChecksum);
  writer.u64(hello.memberAsOf);
  return finishFrame(writer, FrameType.hello);
}

/** Decodes a hello. @throws {DecodeError} When the frame is malformed. */
export function decodeHello(frame: Frame): Hello {
  const reader = readerFor(frame, FrameType.hello);
  const min = reader.u8();
  const max = reader.u8();
  if (min > max) reader.fail("its version range is empty", "version");
  const lane = LANES[reader.u8()];
  if (lane === undefined) return reader.fail("there is no such lane", "type");
  const cluster = reader.string(1024);
  const from = reader.nodeId();
  const to = reader.nodeId();
  const address = reader.string(1024);
  const storage = reader.string(MAX_STORAGE_BYTES);
  const bootstrapChecksum = reader.u32();
  const memberAsOf = reader.u64();
  reader.done();
  return {
    versions: [min, max],
    lane,
    cluster,
    from,
    to,
    address,
    storage,
    bootstrapChecksum,
    memberAsOf,
  };
}

/** Encodes a handshake response. */
export function encodeHelloReply(reply: HelloReply): Uint8Array {
  const writer = new ByteWriter(128, FRAME_HEADER_BYTES);
  writer.u8(reply.ok ? 0 : CODES.indexOf(reply.reason));
  writer.u8(reply.ok ? reply.version : 0);
  writer.string(reply.ok ? reply.storage : reply.detail.slice(0, 500));
  return finishFrame(writer, FrameType.helloReply);
}

/** Decodes a handshake response. @throws {DecodeError} When the frame is malformed. */
export function decodeHelloReply(frame: Frame): HelloReply {
  const reader = readerFor(frame, FrameType.helloReply);
  const reason = CODES[reader.u8()];
  const version = reader.u8();
  const detail = reader.string(2048);
  reader.done();
  if (reason === undefined) return reader.fail("its response code is unknown", "type");
  if (reason !== "") return { ok: false, reason, detail };
  if (detail.length > MAX_STORAGE_BYTES) return reader.fail("its storage ID is too long", "limit");
  if (version < MIN_VERSION || version > MAX_VERSION) {
    reader.fail(`its version was not offered: current value is ${version}`, "version");
  }
  return { ok: true, version, storage: detail };
}

/** The receiver's identity. */
export interface HelloReceiver {
  readonly cluster: string;
  readonly id: NodeId;
  readonly storage: string;
  readonly bootstrapChecksum: number;
}

/** Validates a hello's cluster, receiver, versions and bootstrap checksum, in that order. */
export function replyToHello(hello: Hello, self: HelloReceiver): HelloReply {
  const refuse = (reason: HelloRefusal, detail: string): HelloReply => ({
    ok: false,
    reason,
    detail,
  });
  if (hello.cluster !== self.cluster) {
    return refuse("cluster", `This is cluster '${self.cluster}', not '${hello.cluster}'`);
  }
  if (hello.to !== self.id) {
    return refuse("wrongNode", `This is node '${self.id}', not '${hello.to}'`);
  }
  if (hello.from === self.id) {
    return refuse("wrongNode", `Another node uses the ID '${self.id}'`);
  }
  const [min, max] = hello.versions;
  const version = Math.min(max, MAX_VERSION);
  if (version < min || version < MIN_VERSION) {
    return refuse(
      "version",
      `Versions ${MIN_VERSION} to ${MAX_VERSION} are supported, not ${min} to ${max}`,
    );
  }
  // Separately bootstrapped logs may match in every index and term, so Raft cannot detect this.
  if (
    hello.bootstrapChecksum !== self.bootstrapChecksum && hello.bootstrapChecksum !== 0 &&
    self.bootstrapChecksum !== 0
  ) {
    return refuse(
      "cluster",
      `'${hello.from}' and '${self.id}' were bootstrapped with other members, as two groups: one of them had another 'bootstrap' list. Remedy: wipe that one and add it under a new id`,
    );
  }
  return { ok: true, version, storage: self.storage };
}

function finishFrame(writer: ByteWriter, type: number): Uint8Array {
  const bytes = writer.finish();
  sealFrame(bytes, { version: HELLO_VERSION, type, flags: 0 }, EMPTY_BODY);
  return bytes;
}

function readerFor(frame: Frame, type: number): ByteReader {
  if (frame.type !== type) throw new DecodeError(`its type must be ${type}`, 2, "type");
  if (frame.version !== HELLO_VERSION) throw new DecodeError("its version is not 1", 1, "version");
  flagsOf(frame, 0);
  if (frame.body.length > 0) throw new DecodeError("it has a body", 8);
  return new ByteReader(frame.head);
}
