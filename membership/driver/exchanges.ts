/**
 * Outbound stream exchanges: dial, write the request, read the reply and close.
 *
 * @module
 */
import { dialAbortable } from "../../transport/conn/dial_abortable.ts";
import { abortable } from "@std/async";
import type { MessageReader } from "../../gossip/strategy.ts";
import { SecretError } from "../../transport/rpc/secret.ts";
import { type Conn, ConnResetError, type Transport } from "../../transport/transport.ts";
import type { Clock } from "../../kit/clock.ts";
import type { Streams } from "./streams.ts";

/** Time allowed for the peer to close its side after a message. */
const closeLimitMs = 2_000;

/** Options of {@link exchange}. */
export interface ExchangeOptions {
  /** Opens the stream. */
  readonly transport: Transport;
  /** Reads and writes it. */
  readonly streams: Streams;
  /** Measures `timeoutMs`. */
  readonly clock: Clock;
  /** The destination address. */
  readonly to: string;
  /** The whole request. */
  readonly bytes: Uint8Array;
  /** Extracts the reply from the stream. */
  readonly reader: MessageReader;
  /** Total timeout, from dialling to the last byte of the reply. */
  readonly timeoutMs: number;
  /** Cancels the exchange. Only its owner may abort it. */
  readonly abort: AbortController;
  /** Takes the stream over after the reply was read. */
  readonly release: (conn: Conn) => void;
}

/**
 * Sends one request and reads one whole reply.
 *
 * @throws Any dial, write or read error, or a `TimeoutError` after `timeoutMs`. The stream is then reset.
 */
export async function exchange(options: ExchangeOptions): Promise<Uint8Array> {
  const { transport, streams, clock, to, bytes, reader, timeoutMs, abort, release } = options;
  const cancel = clock.setTimer(timeoutMs, () => {
    abort.abort(new DOMException(`No reply within ${timeoutMs} ms`, "TimeoutError"));
  });
  let conn: Conn | undefined;
  try {
    conn = await dialAbortable(transport, to, { signal: abort.signal });
    // Check before each step: with an aborted signal, `abortable` leaves the step's rejection
    // unhandled.
    abort.signal.throwIfAborted();
    try {
      await abortable(streams.write(conn, bytes), abort.signal);
    } catch (error) {
      if (!(error instanceof ConnResetError)) throw error;
      // A peer that demands a secret resets the stream without reading a long request.
      abort.signal.throwIfAborted();
      const refusal = await abortable(streams.readMessage(conn, reader, to), abort.signal)
        .catch((cause: unknown) => cause);
      throw refusal instanceof SecretError ? refusal : error;
    }
    abort.signal.throwIfAborted();
    const reply = await abortable(streams.readMessage(conn, reader, to), abort.signal);
    release(conn);
    return reply;
  } catch (error) {
    conn?.abort(error);
    throw error;
  } finally {
    cancel();
  }
}

/** Streams that are closing after a completed exchange. Their errors are ignored. */
export class Lingering {
  readonly #clock: Clock;
  readonly #resets = new Set<() => void>();
  #aborted = false;

  /** Creates an empty set. */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Closes a stream, and resets it when the other end does not follow in time. Never rejects. */
  close(conn: Conn): Promise<void> {
    if (this.#aborted) {
      conn.abort();
      return Promise.resolve();
    }
    return new Promise((resolve) => {
      const end = () => {
        cancel();
        this.#resets.delete(reset);
        resolve();
      };
      const reset = () => {
        conn.abort();
        end();
      };
      const cancel = this.#clock.setTimer(closeLimitMs, reset);
      this.#resets.add(reset);
      conn.close().then(end, reset);
    });
  }

  /** Resets all current and future streams. */
  abort(): void {
    this.#aborted = true;
    for (const reset of [...this.#resets]) reset();
  }
}
