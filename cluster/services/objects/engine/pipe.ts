import type { Connection } from "../../../../transport/rpc/connection.ts";
import { jsonCodec } from "../../../../transport/rpc/encoding.ts";
import type { Method } from "../../../../transport/rpc/method.ts";

/** A large message travels in parts, each of which shows that the peer is alive. */
const MAX_PART_BYTES = 256 * 1024;

/** Carries encoded messages, in both directions. */
export const MESSAGES: Method<Uint8Array, null> = {
  name: "objects",
  lane: "objects",
  request: { write: (writer, bytes) => writer.bytes(bytes), read: (reader) => reader.bytes() },
  response: jsonCodec(),
};

/** The bytes of one link between two members. */
export interface Pipe {
  readonly isBacklogged: boolean;
  write(bytes: Uint8Array): void;
  close(): void;
}

export interface PipeHandlers {
  /** @throws {RangeError} When the bytes are no messages. */
  readonly received: (bytes: Uint8Array) => void;
  readonly ended: (cause: unknown) => void;
}

/** A pipe lives as long as its connection, whose end tells both sides that messages may be lost. */
export function rpcPipe(connection: Connection, { ended }: PipeHandlers): Pipe {
  connection.isPinned = true;
  connection.closeListeners.add(ended);
  return {
    get isBacklogged() {
      return connection.isBacklogged;
    },
    write(bytes) {
      if (bytes.length <= MAX_PART_BYTES) return connection.call(MESSAGES, bytes);
      for (let at = 0; at < bytes.length; at += MAX_PART_BYTES) {
        connection.call(MESSAGES, bytes.subarray(at, at + MAX_PART_BYTES));
      }
    },
    close: () => connection.close(),
  };
}
