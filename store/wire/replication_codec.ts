/**
 * Appends, acknowledgements and the entries of snapshots are binary. Rare messages are JSON.
 *
 * @module
 */
import type { Codec, Reader, Writer } from "../../transport/rpc/encoding.ts";
import { type Change, KEEP_VALUE, type Write } from "../core/change.ts";
import type { Append, ReplicaRequest, ReplicaResponse, SnapshotEntry } from "../core/messages.ts";
import { requestIdCodec } from "./operation_codec.ts";

const JSON_MESSAGE = 0, CHUNK = 1, APPEND = 2, APPEND_IN_SYNC = 3;
const ACK = 1;

export const replicaRequestCodec: Codec<ReplicaRequest> = {
  write(writer, request) {
    if (request.type === "append") return writeAppend(writer, request);
    writer.uint(request.type === "chunk" ? CHUNK : JSON_MESSAGE);
    writer.string(JSON.stringify({ ...request, entries: undefined }));
    if (request.type !== "chunk") return;
    writer.uint(request.entries.length);
    for (const entry of request.entries) {
      writer.string(entry[0]);
      writer.string(entry[1]);
      writer.uint(entry[2]);
      writer.uint(entry[3] ?? 0);
    }
  },
  read(reader) {
    const tag = reader.uint();
    if (tag >= APPEND) return readAppend(reader, tag === APPEND_IN_SYNC);
    const request = JSON.parse(reader.string());
    if (tag === JSON_MESSAGE) return request;
    const entries = Array.from({ length: reader.count() }, (): SnapshotEntry => {
      const entry = [reader.string(), reader.string(), reader.uint()] as const;
      const expiresAtMs = reader.uint();
      return expiresAtMs === 0 ? entry : [...entry, expiresAtMs];
    });
    return { ...request, entries };
  },
};

export const replicaResponseCodec: Codec<ReplicaResponse> = {
  write(writer, response) {
    if (response.type !== "ack") {
      writer.uint(JSON_MESSAGE);
      return writer.string(JSON.stringify(response));
    }
    writer.uint(ACK);
    writer.uint((response.matchIndex ?? -1) + 1);
    writer.uint(response.commitIndex);
    writer.uint(response.isComplete ? 1 : 0);
    writer.float(response.snapshot[0]);
    writer.uint(response.snapshot[1]);
    writer.uint((response.handoffVersion ?? -1) + 1);
  },
  read(reader) {
    if (reader.uint() === JSON_MESSAGE) return JSON.parse(reader.string());
    return {
      type: "ack",
      matchIndex: readOptional(reader),
      commitIndex: reader.uint(),
      isComplete: reader.uint() === 1,
      snapshot: [reader.float(), reader.uint()],
      handoffVersion: readOptional(reader),
    };
  },
};

function readOptional(reader: Reader): number | undefined {
  const number = reader.uint();
  return number === 0 ? undefined : number - 1;
}

/** Positions are implied, and epochs are relative to the leader's. */
function writeAppend(
  writer: Writer,
  { to, inSync, epoch, previous, changes, commitIndex }: Append,
): void {
  writer.uint(inSync ? APPEND_IN_SYNC : APPEND);
  writer.symbol(to);
  writer.float(epoch);
  writer.uint(previous.position);
  writer.uint(epoch - previous.epoch);
  writer.uint(changes.length);
  for (const change of changes) {
    writer.uint(epoch - change.epoch);
    writer.uint(change.timeMs);
    writer.uint(change.writes.length);
    for (const write of change.writes) {
      writer.string(write[0]);
      writer.string(write[1] === KEEP_VALUE ? undefined : write[1]);
      writer.uint(write.length > 2 ? write[2]! : 0);
    }
    requestIdCodec.write(writer, change.request);
    writer.string(change.result);
  }
  writer.uint(commitIndex);
}

function readAppend(reader: Reader, inSync: boolean): Append {
  const to = reader.symbol();
  const epoch = reader.float();
  const previous = { position: reader.uint(), epoch: epoch - reader.uint() };
  const changes = new Array<Change>(reader.count());
  for (let i = 0; i < changes.length; i++) {
    changes[i] = {
      position: previous.position + i + 1,
      epoch: epoch - reader.uint(),
      timeMs: reader.uint(),
      writes: readWrites(reader),
      request: requestIdCodec.read(reader),
      result: reader.optionalString(),
    };
  }
  return { type: "append", to, inSync, epoch, previous, changes, commitIndex: reader.uint() };
}

function readWrites(reader: Reader): Write[] {
  const writes = new Array<Write>(reader.count());
  for (let i = 0; i < writes.length; i++) {
    const key = reader.string();
    const read = reader.optionalString();
    const text = read === undefined ? KEEP_VALUE : read;
    const expiresAtMs = reader.uint();
    writes[i] = expiresAtMs === 0 ? [key, text] : [key, text, expiresAtMs];
  }
  return writes;
}
