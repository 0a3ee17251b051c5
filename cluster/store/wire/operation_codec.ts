import { tuple } from "../../../kit/pure/tuple.ts";
import type { Codec } from "../../../transport/rpc/encoding.ts";
import type { RequestId } from "../core/change.ts";
import { isNamed } from "../core/replica/deduplication.ts";
import {
  done,
  type Operation,
  operation,
  OPERATIONS,
  OrderStamp,
  type Page,
  REFUSALS,
  REFUSED,
  type Result,
  type ScanPosition,
  unlogged,
} from "../core/operation.ts";

/** The flags of a header. The six bits between them hold the code of the operation. */
const LEADER_ONLY = 1, HAS_NUMBERS = 2, HAS_STAMP = 256, FIRST_ATTEMPT = 512, HAS_POLICY = 1_024;
const DONE = 0, VALUE = 1, PAGE = 2, FIRST_REFUSAL = 3, SURVEY = 126, UNLOGGED = 127;

export const requestIdCodec: Codec<RequestId | undefined> = {
  write(writer, request) {
    if (request === undefined) return writer.uint(0);
    const { 0: client, 1: sequence, 2: oldest } = request;
    if (isNamed(client)) {
      writer.uint(1);
      return writer.string(client);
    }
    writer.uint(sequence + 2);
    writer.symbol(client);
    writer.uint(oldest);
  },
  read(reader) {
    const tag = reader.uint();
    if (tag === 0) return undefined;
    return tag === 1 ? [reader.string(), 1, 1] : tuple(reader.symbol(), tag - 2, reader.uint());
  },
};

const stampCodec: Codec<OrderStamp> = {
  write(writer, { client, epoch, generation, sequence, after }) {
    writer.symbol(client);
    writer.float(epoch);
    writer.uint(generation);
    writer.uint(sequence);
    writer.uint(after);
  },
  read: (reader) =>
    new OrderStamp(
      reader.symbol(),
      reader.float(),
      reader.uint(),
      reader.uint(),
      reader.uint(),
    ),
};

export const operationCodec: Codec<Operation | undefined> = {
  write(writer, sent) {
    const { type, key, text, argument, ttlMs, leaderOnly, request, stamp, isFirstAttempt } = sent!;
    const hasNumbers = argument !== 0 || ttlMs !== 0;
    writer.uint(
      OPERATIONS.indexOf(type) << 2 | (hasNumbers ? HAS_NUMBERS : 0) |
        (leaderOnly ? LEADER_ONLY : 0) | (stamp === undefined ? 0 : HAS_STAMP) |
        (isFirstAttempt ? FIRST_ATTEMPT : 0) | (sent!.policyVersion > 0 ? HAS_POLICY : 0),
    );
    requestIdCodec.write(writer, request);
    if (stamp !== undefined) stampCodec.write(writer, stamp);
    writer.string(key);
    writer.string(text);
    if (sent!.policyVersion > 0) writer.float(sent!.policyVersion);
    if (!hasNumbers) return;
    writer.float(argument);
    writer.float(ttlMs);
  },
  read(reader) {
    const header = reader.uint();
    const request = requestIdCodec.read(reader);
    const stamp = header & HAS_STAMP ? stampCodec.read(reader) : undefined;
    const type = OPERATIONS[(header & ~(HAS_STAMP | FIRST_ATTEMPT | HAS_POLICY)) >> 2];
    if (type === undefined) return undefined;
    const key = reader.string();
    const text = reader.optionalString() ?? null;
    const policyVersion = header & HAS_POLICY ? reader.float() : 0;
    const argument = header & HAS_NUMBERS ? reader.float() : 0;
    const ttlMs = header & HAS_NUMBERS ? reader.float() : 0;
    const read = operation(type, key, text, argument, ttlMs, (header & LEADER_ONLY) !== 0);
    read.request = request;
    read.stamp = stamp;
    read.isFirstAttempt = (header & FIRST_ATTEMPT) !== 0;
    read.policyVersion = policyVersion;
    return read;
  },
};

const listedCodec: Codec<Page["entries"]> = {
  write(writer, entries) {
    writer.uint(entries.length);
    for (const entry of entries) for (const part of entry) writer.string(part);
  },
  read(reader) {
    const entries: [string, string][] = [];
    for (let left = reader.count(); left > 0; left--) {
      entries.push([reader.string(), reader.string()]);
    }
    return entries;
  },
};

const positionsCodec: Codec<readonly ScanPosition[]> = {
  write(writer, positions) {
    writer.uint(positions.length);
    for (const { partition, cursor } of positions) {
      writer.uint(partition);
      writer.uint(cursor);
    }
  },
  read(reader) {
    const positions: ScanPosition[] = [];
    for (let left = reader.count(); left > 0; left--) {
      positions.push({ partition: reader.uint(), cursor: reader.uint() });
    }
    return positions;
  },
};

export const resultCodec: Codec<Result> = {
  write(writer, result) {
    switch (result.type) {
      case "done":
        writer.uint(result.isUnlogged ? UNLOGGED : DONE);
        writer.string(result.result);
        writer.uint(result.position);
        return writer.float(result.epoch);
      case "value":
        writer.uint(VALUE);
        writer.string(result.text);
        writer.uint(result.position);
        return writer.float(result.expiresAtMs);
      case "page":
        writer.uint(PAGE);
        listedCodec.write(writer, result.entries);
        return writer.uint(result.cursor);
      case "survey":
        writer.uint(SURVEY);
        listedCodec.write(writer, result.entries);
        return positionsCodec.write(writer, result.remaining);
      case "refused":
        return writer.uint(FIRST_REFUSAL + REFUSALS.indexOf(result.reason));
    }
  },
  read(reader) {
    const tag = reader.uint();
    if (tag === DONE) return done(reader.optionalString(), reader.uint(), reader.float());
    if (tag === UNLOGGED) return unlogged(reader.optionalString(), reader.uint(), reader.float());
    if (tag === VALUE) {
      const text = reader.optionalString() ?? null;
      return { type: "value", text, position: reader.uint(), expiresAtMs: reader.float() };
    }
    if (tag === SURVEY) {
      const entries = listedCodec.read(reader);
      return { type: "survey", entries, remaining: positionsCodec.read(reader) };
    }
    if (tag !== PAGE) return REFUSED[REFUSALS[tag - FIRST_REFUSAL] ?? "interrupted"];
    return { type: "page", entries: listedCodec.read(reader), cursor: reader.uint() };
  },
};
