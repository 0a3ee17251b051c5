/**
 * The log encoding of a command: a tag byte, an optional session, and the application's bytes.
 *
 * ```txt
 * 0 │ command
 * 1 │ u8 length, client │ u64 sequence │ u64 lowest pending │ command
 * 2 │                                    a barrier: nothing to apply
 * 3 │ u8 length, client │ u64 sequence │ u64 lowest pending │ u64 after │ command
 * ```
 *
 * @module
 */
import type { Index } from "../core/entry.ts";
import { readU64, writeU64 } from "../../kit/pure/little_endian.ts";

const PLAIN = 0;
const SESSION = 1;
const BARRIER = 2;
const SESSION_AFTER = 3;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The identity of a command across retries. */
export interface CommandSession {
  /** The client's name, unique among clients: 1 to 255 bytes of UTF-8. */
  readonly client: string;
  /** The command's sequence number, from 1. A retry reuses it. */
  readonly sequence: number;
  /**
   * The client has the results of all lower sequence numbers, so the group may discard them.
   *
   * @default {1}
   */
  readonly lowestPending?: number;
  /**
   * An index, from 1, that was already committed at the first attempt, such as
   * `node.status.commitIndex`. Retries must reuse it. If the session may have been evicted since,
   * the command fails with `sessionExpired` instead of being applied twice. Without it, an evicted
   * client counts as new unless its `lowestPending` exceeds 1.
   */
  readonly after?: Index;
}

/** The slab size. Commands larger than a quarter of it are allocated separately. */
const SLAB_BYTES = 128 * 1024;

/**
 * Encodes consecutive commands into shared slabs: on V8 an allocation costs 0.7 µs and a view 0.1
 * µs. Any command retains its whole slab, but adjacent commands are compacted together.
 */
export class CommandEncoder {
  #slab = new Uint8Array(0);
  #at = 0;

  /** Copies and encodes a command, so the caller may reuse its buffer. */
  encode(command: Uint8Array): Uint8Array {
    const length = command.length + 1;
    if (length > SLAB_BYTES / 4) return encodeCommand(command);
    if (this.#at + length > this.#slab.length) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#at = 0;
    }
    const data = this.#slab.subarray(this.#at, this.#at + length);
    data.set(command, 1);
    this.#at += length;
    return data;
  }
}

/** Encodes a command; the bytes are copied. */
export function encodeCommand(command: Uint8Array, session?: CommandSession): Uint8Array {
  if (session === undefined) {
    const data = new Uint8Array(command.length + 1);
    data.set(command, 1);
    return data;
  }
  const client = encoder.encode(session.client);
  if (client.length < 1 || client.length > 255) {
    throw new RangeError(
      `Cannot propose as 'client' must be 1 to 255 bytes: current value is ${client.length} bytes`,
    );
  }
  const { sequence, lowestPending = 1, after } = session;
  for (const value of [sequence, lowestPending, after ?? 1]) {
    if (!Number.isSafeInteger(value) || value < 1) {
      throw new RangeError(
        `Cannot propose as a session's numbers must be safe integers from 1: current value is ${value}`,
      );
    }
  }
  const at = 2 + client.length;
  const numbers = after === undefined
    ? [sequence, lowestPending]
    : [sequence, lowestPending, after];
  const data = new Uint8Array(at + 8 * numbers.length + command.length);
  data[0] = after === undefined ? SESSION : SESSION_AFTER;
  data[1] = client.length;
  data.set(client, 2);
  numbers.forEach((value, i) => writeU64(data, at + 8 * i, value));
  data.set(command, at + 8 * numbers.length);
  return data;
}

/** Whether an entry's data carries a session. */
export function hasSession(data: Uint8Array): boolean {
  return data[0] === SESSION || data[0] === SESSION_AFTER;
}

/** The data of a barrier. */
export const BARRIER_DATA: Uint8Array = Uint8Array.of(BARRIER);

/** A session as stored in an entry. */
export type LoggedSession =
  & Required<Omit<CommandSession, "after">>
  & Pick<CommandSession, "after">;

/** The decoded contents of a command entry. */
export type DecodedCommand =
  | { readonly type: "plain"; readonly command: Uint8Array }
  | {
    readonly type: "session";
    readonly command: Uint8Array;
    readonly session: LoggedSession;
  }
  /** A barrier or unrecognized data. Neither is applied. */
  | { readonly type: "nothing" };

const NOTHING: DecodedCommand = Object.freeze({ type: "nothing" });

/** Decodes the data of a command entry. Never throws: every member must come to the same result. */
export function decodeCommand(data: Uint8Array): DecodedCommand {
  if (data[0] === PLAIN) return { type: "plain", command: data.subarray(1) };
  if (!hasSession(data) || data.length < 2) return NOTHING;
  const length = data[1]!;
  const hasAfter = data[0] === SESSION_AFTER;
  const start = (hasAfter ? 26 : 18) + length;
  if (length === 0 || data.length < start) return NOTHING;
  return {
    type: "session",
    session: {
      client: decoder.decode(data.subarray(2, 2 + length)),
      sequence: readU64(data, 2 + length),
      lowestPending: readU64(data, 10 + length),
      ...(hasAfter && { after: readU64(data, 18 + length) }),
    },
    command: data.subarray(start),
  };
}
