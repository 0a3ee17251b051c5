/**
 * Appends, acknowledgements and the entries of snapshots are binary. Rare messages are JSON.
 *
 * @module
 */
import type { Codec, Reader, Writer } from "../../../transport/rpc/encoding.ts";
import { Change } from "../core/change.ts";
import type { Append, ReplicaRequest, ReplicaResponse } from "../core/replication/messages.ts";
import { timelinesShape } from "../core/replication/timelines.ts";
import { entriesCodec, writesCodec } from "./entry_codec.ts";
import { requestIdCodec } from "./operation_codec.ts";

const JSON_MESSAGE = 0, CHUNK = 1, APPEND = 2, APPEND_IN_SYNC = 3;
/** A mark, and then an append. */
const LOADED_END = 4;
/** The leader's timelines, and then an append, with or without a mark. */
const TIMELINES = 5;
const ACK = 1;

export const replicaRequestCodec: Codec<ReplicaRequest> = {
  write(writer, request) {
    if (request.type === "append") return writeAppend(writer, request);
    writer.uint(request.type === "chunk" ? CHUNK : JSON_MESSAGE);
    writer.string(JSON.stringify({ ...request, entries: undefined }));
    if (request.type === "chunk") entriesCodec.write(writer, request.entries);
  },
  read(reader) {
    const tag = reader.uint();
    if (tag === TIMELINES) {
      const timelines = JSON.parse(reader.string());
      if (!timelinesShape(timelines)) reader.fail("the timelines are invalid");
      return { ...readTaggedAppend(reader, reader.uint()), timelines };
    }
    if (tag >= APPEND) return readTaggedAppend(reader, tag);
    const request = JSON.parse(reader.string());
    if (!timelinesShape(request?.timelines ?? [])) reader.fail("the timelines are invalid");
    return tag === JSON_MESSAGE ? request : { ...request, entries: entriesCodec.read(reader) };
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
  { to, inSync, epoch, previous, changes, commitIndex, loadedEnd, timelines }: Append,
): void {
  if (timelines !== undefined) {
    writer.uint(TIMELINES);
    writer.string(JSON.stringify(timelines));
  }
  if (loadedEnd !== undefined) {
    writer.uint(LOADED_END);
    writer.uint(loadedEnd.position);
    writer.float(loadedEnd.epoch);
  }
  writer.uint(inSync ? APPEND_IN_SYNC : APPEND);
  writer.symbol(to);
  writer.float(epoch);
  writer.uint(previous.position);
  writer.uint(epoch - previous.epoch);
  writer.uint(changes.length);
  for (const change of changes) {
    writer.uint(epoch - change.epoch);
    writer.uint(change.timeMs);
    writesCodec.write(writer, change.writes);
    requestIdCodec.write(writer, change.request);
    writer.string(change.result);
  }
  writer.uint(commitIndex);
}

function readTaggedAppend(reader: Reader, tag: number): Append {
  if (tag !== LOADED_END) return readAppend(reader, tag === APPEND_IN_SYNC);
  const loadedEnd = { position: reader.uint(), epoch: reader.float() };
  return { ...readAppend(reader, reader.uint() === APPEND_IN_SYNC), loadedEnd };
}

function readAppend(reader: Reader, inSync: boolean): Append {
  const to = reader.symbol();
  const epoch = reader.float();
  const previous = { position: reader.uint(), epoch: epoch - reader.uint() };
  const changes = new Array<Change>(reader.count());
  for (let i = 0; i < changes.length; i++) {
    changes[i] = new Change(
      previous.position + i + 1,
      epoch - reader.uint(),
      reader.uint(),
      writesCodec.read(reader),
      requestIdCodec.read(reader),
      reader.optionalString(),
    );
  }
  return { type: "append", to, inSync, epoch, previous, changes, commitIndex: reader.uint() };
}
