/**
 * The deduplication table (thesis §6.3): a repeated command gets its stored result. The table is
 * replicated state, so it depends only on the log and not on batch boundaries, which vary by
 * member.
 *
 * @module
 */
import type { Index } from "../core/entry.ts";
import type { ResultCodec } from "../state_machine.ts";
import { ByteReader } from "../wire/byte_reader.ts";
import { ByteWriter } from "../wire/byte_writer.ts";
import type { LoggedSession } from "./command.ts";

/** Table limits. They must match on all members, so they are not node options. */
export interface SessionLimits {
  /** Maximum clients. The least recently used is evicted first. */
  readonly maxClients: number;
  /** Results of one client; the oldest is forgotten first. */
  readonly maxResults: number;
}

const LIMITS: SessionLimits = { maxClients: 4_096, maxResults: 1_024 };

/** Where the result of a command goes. */
export interface SessionSlot {
  /** Encoded; `undefined` until its batch is applied. */
  result: Uint8Array | undefined;
}

interface Session {
  /** Results below it are forgotten. */
  lowest: number;
  /** The index of the client's last command. */
  usedAt: Index;
  /** An earlier, evicted session of this client may have had commands up to this index. */
  readonly forgottenAt: Index;
  /** By sequence number, oldest first. */
  readonly results: Map<number, SessionSlot>;
}

/** The result of a deduplication lookup. */
export type SessionVerdict<Result> =
  /** Apply it, and fill the slot. */
  | { readonly type: "new"; readonly slot: SessionSlot }
  /** A duplicate within the batch, whose slot is not filled yet. */
  | { readonly type: "pending"; readonly slot: SessionSlot }
  /** It was applied, with this result. */
  | { readonly type: "repeated"; readonly result: Result }
  /** It was perhaps applied, and is not to be applied now. */
  | { readonly type: "expired" };

const EXPIRED = Object.freeze({ type: "expired" });
const NOTHING = new Uint8Array(0);

/** JSON in UTF-8; `undefined` is nothing. */
export function jsonResults<Result>(): ResultCodec<Result> {
  const encoder = new TextEncoder();
  const decoder = new TextDecoder();
  return {
    encode: (result) => encoder.encode(result === undefined ? "" : JSON.stringify(result)),
    decode: (bytes) =>
      (bytes.length === 0 ? undefined : JSON.parse(decoder.decode(bytes))) as Result,
  };
}

/** The sessions of all clients. */
export class Sessions<Result> {
  readonly #codec: ResultCodec<Result>;
  readonly #limits: SessionLimits;
  /** By the last use, oldest first. */
  #clients = new Map<string, Session>();
  /** The highest `usedAt` of any evicted client. */
  #forgottenAt: Index = 0;

  constructor(codec: ResultCodec<Result>, limits: SessionLimits = LIMITS) {
    this.#codec = codec;
    this.#limits = limits;
  }

  /** Clients remembered. */
  get size(): number {
    return this.#clients.size;
  }

  /**
   * Looks up and records a command. All eviction happens here, whether or not earlier commands have
   * been applied yet.
   *
   * @param index The command's log index.
   */
  look(
    { client, sequence, lowestPending, after }: LoggedSession,
    index: Index,
  ): SessionVerdict<Result> {
    let session = this.#clients.get(client);
    if (session === undefined) {
      // A client that is forgotten must not have an old command applied again.
      const forgotten = after === undefined ? lowestPending > 1 : after < this.#forgottenAt;
      if (forgotten) return EXPIRED;
      const forgottenAt = this.#forgottenAt;
      session = { lowest: 1, usedAt: index, forgottenAt, results: new Map() };
    } else this.#clients.delete(client);
    session.usedAt = index;
    this.#clients.set(client, session);
    if (this.#clients.size > this.#limits.maxClients) {
      const [name, oldest] = this.#clients.entries().next().value!;
      this.#clients.delete(name);
      this.#forgottenAt = Math.max(this.#forgottenAt, oldest.usedAt);
    }
    if (lowestPending > session.lowest) {
      session.lowest = lowestPending;
      for (const key of session.results.keys()) {
        if (key < lowestPending) session.results.delete(key);
      }
    }
    const known = session.results.get(sequence);
    if (known?.result !== undefined) {
      return { type: "repeated", result: this.#codec.decode(known.result) };
    }
    if (known !== undefined) return { type: "pending", slot: known };
    if (sequence < session.lowest) return EXPIRED;
    if (after !== undefined && after < session.forgottenAt) return EXPIRED;
    const slot: SessionSlot = { result: undefined };
    session.results.set(sequence, slot);
    if (session.results.size > this.#limits.maxResults) {
      const oldest = session.results.keys().next().value!;
      session.results.delete(oldest);
      session.lowest = Math.max(session.lowest, oldest + 1);
    }
    return { type: "new", slot };
  }

  /** Remembers the result of a command that was new, if its slot is not forgotten already. */
  fill(slot: SessionSlot, result: Result): void {
    slot.result = this.#codec.encode(result);
  }

  /** All of them as bytes. Between batches only. */
  encode(): Uint8Array {
    const writer = new ByteWriter(1_024);
    writer.u64(this.#forgottenAt);
    writer.u32(this.#clients.size);
    for (const [client, { lowest, usedAt, forgottenAt, results }] of this.#clients) {
      writer.string(client);
      writer.u64(lowest);
      writer.u64(usedAt);
      writer.u64(forgottenAt);
      writer.u32(results.size);
      for (const [sequence, { result = NOTHING }] of results) {
        writer.u64(sequence);
        writer.u32(result.length);
        writer.raw(result);
      }
    }
    return writer.finish();
  }

  /** Replaces all by what {@link encode} made. @throws {DecodeError} When the bytes are no sessions. */
  restore(bytes: Uint8Array): void {
    const reader = new ByteReader(bytes);
    const clients = new Map<string, Session>();
    const forgottenAt = reader.u64();
    for (let left = reader.u32(); left > 0; left--) {
      const client = reader.string(255);
      const session: Session = {
        lowest: reader.u64(),
        usedAt: reader.u64(),
        forgottenAt: reader.u64(),
        results: new Map(),
      };
      for (let results = reader.u32(); results > 0; results--) {
        const sequence = reader.u64();
        session.results.set(sequence, { result: reader.raw(reader.u32()).slice() });
      }
      clients.set(client, session);
    }
    reader.done();
    this.#clients = clients;
    this.#forgottenAt = forgottenAt;
  }
}
