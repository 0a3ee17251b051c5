/**
 * Stream I/O with counters.
 *
 * @module
 */
import { synchronous } from "../../kit/pure/synchronous.ts";
import type { MessageReader } from "../../gossip/strategy.ts";
import { joined } from "../../kit/pure/joined.ts";
import { SecretError } from "../../transport/rpc/secret.ts";
import { NEEDS_SECRET } from "../../transport/secure/handshake_stream.ts";
import type { Conn } from "../../transport/transport.ts";

/** Stream read and write calls, counted as in ckit. */
export interface StreamCounts {
  /** Reads from streams. */
  readonly connectionReads: number;
  /** Failed reads, excluding end of stream. */
  readonly connectionReadsFailed: number;
  /** Writes to streams. */
  readonly connectionWrites: number;
  /** Failed writes. */
  readonly connectionWritesFailed: number;
}

/** The streams of one driver. */
export class Streams {
  readonly #counts = {
    connectionReads: 0,
    connectionReadsFailed: 0,
    connectionWrites: 0,
    connectionWritesFailed: 0,
  };

  /** Counts since creation. */
  get counts(): StreamCounts {
    return { ...this.#counts };
  }

  /**
   * Reads one whole message.
   *
   * @param dialled The peer's address, if the message is a reply.
   * @throws {RangeError} When the message exceeds the reader's limits, or the stream ends before it is whole.
   * @throws {SecretError} When the dialled peer demands a secret.
   */
  async readMessage(conn: Conn, reader: MessageReader, dialled?: string): Promise<Uint8Array> {
    for (let first = true;; first = false) {
      let chunk = await this.#read(conn);
      if (first && dialled !== undefined && chunk?.length === 1 && chunk[0] === NEEDS_SECRET) {
        chunk = joined([chunk, await this.#readUnlessRefused(conn, dialled)]);
      }
      if (chunk === undefined) {
        throw new RangeError(
          first
            ? "Cannot read a message as the peer closed the stream without replying, as it does to another cluster"
            : "Cannot read the message as the stream ended before it was complete",
        );
      }
      if (synchronous(reader.push(chunk), "push()")) return reader.bytes;
    }
  }

  /** Writes one whole message. */
  async write(conn: Conn, bytes: Uint8Array): Promise<void> {
    this.#counts.connectionWrites += 1;
    try {
      await conn.write(bytes);
    } catch (error) {
      this.#counts.connectionWritesFailed += 1;
      throw error;
    }
  }

  /** A peer with a secret sends one status byte and resets the stream. A reply that begins alike goes on. */
  async #readUnlessRefused(conn: Conn, dialled: string): Promise<Uint8Array> {
    try {
      return await this.#read(conn) ?? new Uint8Array();
    } catch (cause) {
      const message = `${dialled} needs the cluster's secret: give it as 'secret'`;
      throw new SecretError(dialled, message, { cause });
    }
  }

  async #read(conn: Conn): Promise<Uint8Array | undefined> {
    this.#counts.connectionReads += 1;
    try {
      return await conn.read();
    } catch (error) {
      this.#counts.connectionReadsFailed += 1;
      throw error;
    }
  }
}
