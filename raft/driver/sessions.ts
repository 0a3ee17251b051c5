/**
 * The deduplication table (thesis §6.3): a repeated command gets its stored result. The table is
 * replicated state, so it depends only on the log and not on batch boundaries, which vary by
 * member. Only a result may be lost on one member and known on another, which never changes whether
 * a command is applied.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import type { Index } from "../core/entry.ts";
import type { ResultCodec } from "../state_machine.ts";
import { ByteReader } from "../wire/byte_reader.ts";
import { ByteWriter } from "../wire/byte_writer.ts";
import type { LoggedSession } from "./command.ts";
import { LostResult } from "./lost_result.ts";
import { viewedBytes } from "./viewed_bytes.ts";

/** Table limits. They must match on all members, so they are not node options. */
export interface SessionLimits {
  /** Maximum clients. The least recently used is evicted first. */
  readonly maxClients: number;
  /** Maximum results per client. The oldest is evicted first. */
  readonly maxResults: number;
}

const LIMITS: SessionLimits = { maxClients: 4_096, maxResults: 1_024 };

/** Holds a command's result. */
export interface SessionSlot {
  /** The encoded result, or `undefined` until the batch is applied. */
  result: Uint8Array | LostResult | undefined;
}

interface Session {
  /** Results with lower sequence numbers were discarded. */
  lowest: number;
  /** The index of the client's last command. */
  usedAt: Index;
  /** An earlier, evicted session of this client may have had commands up to this index. */
  readonly evictedThrough: Index;
  /** By sequence number, oldest first. */
  readonly results: Map<number, SessionSlot>;
}

/** The result of a deduplication lookup. */
export type SessionLookup<Result> =
  /** A new command: apply it and store its result in the slot. */
  | { readonly type: "new"; readonly slot: SessionSlot }
  /** A duplicate within the batch, whose slot has no result yet. */
  | { readonly type: "pending"; readonly slot: SessionSlot }
  /** A duplicate of an applied command. */
  | { readonly type: "repeated"; readonly result: Result | LostResult }
  /** The command may have been applied before an eviction, so it must be skipped. */
  | { readonly type: "expired" };

const EXPIRED = Object.freeze({ type: "expired" });
const EMPTY = new Uint8Array(0);

/** Encodes results as UTF-8 JSON, and `undefined` as zero bytes. It throws for a result that JSON would change. */
export function jsonResults<Result>(): ResultCodec<Result> {
  const encoder = new TextEncoder();
  const decoder = new TextDecoder();
  return {
    encode(result) {
      if (result === undefined) return EMPTY;
      const text = JSON.stringify(result) ?? "null";
      if (isDeepStrictEqual(JSON.parse(text), result)) return encoder.encode(text);
      throw new TypeError("JSON would change the result");
    },
    decode: (bytes) =>
      (bytes.length === 0 ? undefined : JSON.parse(decoder.decode(bytes))) as Result,
  };
}

/** The sessions of all clients. */
export class Sessions<Result> {
  readonly #codec: ResultCodec<Result>;
  readonly #limits: SessionLimits;
  /** Ordered from least to most recently used. */
  #clients = new Map<string, Session>();
  /** The highest `usedAt` of any evicted client. */
  #evictedThrough: Index = 0;

  constructor(codec: ResultCodec<Result>, limits: SessionLimits = LIMITS) {
    this.#codec = codec;
    this.#limits = limits;
  }

  get size(): number {
    return this.#clients.size;
  }

  /**
   * Looks up and records a command. All eviction happens here, whether or not earlier commands have
   * been applied yet.
   *
   * @param index The command's log index.
   */
  lookUp(
    { client, sequence, lowestPending, after }: LoggedSession,
    index: Index,
  ): SessionLookup<Result> {
    let session = this.#clients.get(client);
    if (session === undefined) {
      // An evicted client's old command must not be applied again.
      const wasEvicted = after === undefined ? lowestPending > 1 : after < this.#evictedThrough;
      if (wasEvicted) return EXPIRED;
      const evictedThrough = this.#evictedThrough;
      session = { lowest: 1, usedAt: index, evictedThrough, results: new Map() };
    } else this.#clients.delete(client);
    session.usedAt = index;
    this.#clients.set(client, session);
    if (this.#clients.size > this.#limits.maxClients) {
      const [name, oldest] = this.#clients.entries().next().value!;
      this.#clients.delete(name);
      this.#evictedThrough = Math.max(this.#evictedThrough, oldest.usedAt);
    }
    if (lowestPending > session.lowest) {
      session.lowest = lowestPending;
      for (const key of session.results.keys()) {
        if (key < lowestPending) session.results.delete(key);
      }
    }
    const known = session.results.get(sequence);
    if (known?.result !== undefined) {
      return { type: "repeated", result: this.#decode(known.result) };
    }
    if (known !== undefined) return { type: "pending", slot: known };
    if (sequence < session.lowest) return EXPIRED;
    if (after !== undefined && after < session.evictedThrough) return EXPIRED;
    const slot: SessionSlot = { result: undefined };
    session.results.set(sequence, slot);
    if (session.results.size > this.#limits.maxResults) {
      const oldest = session.results.keys().next().value!;
      session.results.delete(oldest);
      session.lowest = Math.max(session.lowest, oldest + 1);
    }
    return { type: "new", slot };
  }

  /**
   * Stores a new command's result. Harmless if the slot was evicted.
   *
   * @returns The record that was stored instead, if the codec failed.
   */
  storeResult(slot: SessionSlot, result: Result): LostResult | undefined {
    try {
      const rule = "Cannot store a result as 'results.encode' must return";
      slot.result = viewedBytes(this.#codec.encode(result), rule).slice(); // it may reuse its buffer
      return undefined;
    } catch (error) {
      return slot.result = LostResult.of(error);
    }
  }

  #decode(stored: Uint8Array | LostResult): Result | LostResult {
    if (stored instanceof LostResult) return stored;
    try {
      const result = this.#codec.decode(stored.slice()); // the result may be a view of it
      if (!(result instanceof Promise)) return result;
      result.catch(() => {});
      throw new TypeError("Cannot read a result as 'results.decode' must not return a promise");
    } catch (error) {
      return LostResult.of(error);
    }
  }

  /**
   * Serializes the table. Call it only between batches.
   *
   * A lost result is two records with one sequence number: the cause, then an empty result.
   * A reader that keeps only the second still skips a duplicate of the command.
   */
  encode(): Uint8Array {
    const writer = new ByteWriter(1_024);
    const writeRecord = (sequence: number, bytes: Uint8Array) => {
      writer.u64(sequence);
      writer.u32(bytes.length);
      writer.raw(bytes);
    };
    writer.u64(this.#evictedThrough);
    writer.u32(this.#clients.size);
    for (const [client, { lowest, usedAt, evictedThrough, results }] of this.#clients) {
      writer.string(client);
      writer.u64(lowest);
      writer.u64(usedAt);
      writer.u64(evictedThrough);
      let records = results.size;
      for (const { result } of results.values()) if (result instanceof LostResult) records++;
      writer.u32(records);
      for (const [sequence, { result = EMPTY }] of results) {
        if (result instanceof LostResult) {
          writeRecord(sequence, result.encode());
          writeRecord(sequence, EMPTY);
        } else writeRecord(sequence, result);
      }
    }
    return writer.finish();
  }

  /**
   * Replaces the table with the output of {@link encode}.
   * @throws {DecodeError} When it is malformed.
   */
  restore(bytes: Uint8Array): void {
    const reader = new ByteReader(bytes);
    const clients = new Map<string, Session>();
    const evictedThrough = reader.u64();
    for (let left = reader.u32(); left > 0; left--) {
      const client = reader.string(255);
      const session: Session = {
        lowest: reader.u64(),
        usedAt: reader.u64(),
        evictedThrough: reader.u64(),
        results: new Map(),
      };
      for (let results = reader.u32(); results > 0; results--) {
        const sequence = reader.u64();
        const bytes = reader.raw(reader.u32()).slice();
        const first = session.results.get(sequence)?.result;
        const result = first instanceof Uint8Array ? LostResult.decode(first) : bytes;
        session.results.set(sequence, { result });
      }
      clients.set(client, session);
    }
    reader.done();
    this.#clients = clients;
    this.#evictedThrough = evictedThrough;
  }
}
