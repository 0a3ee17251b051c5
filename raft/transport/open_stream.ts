/**
 * Opens outbound streams.
 *
 * @module
 */
import { abortable } from "@std/async";
import { dialAbortable } from "../../transport/conn/dial_abortable.ts";
import type { Clock } from "../../kit/clock.ts";
import { type Conn, type Transport, UnreachableError } from "../../transport/transport.ts";
import type { Index, NodeId } from "../core/entry.ts";
import { MAX_VERSION, MIN_VERSION } from "../wire/frame.ts";
import { decodeHelloReply, encodeHello, type HelloRefusal, type Lane } from "../wire/hello.ts";
import { FrameReader } from "./frames.ts";

/**
 * The handshake was rejected: the node, cluster, version or storage ID did not match, or this node
 * was removed.
 */
export class HelloRefusedError extends Error {
  /** The class name, which unlike `instanceof` works across realms. */
  override readonly name = "HelloRefusedError";
  /** The reason for the rejection. */
  readonly reason: HelloRefusal;
  /** Creates the error from the peer's response. */
  constructor(reason: HelloRefusal, detail: string) {
    super(detail);
    this.reason = reason;
  }
}

/** A stream whose handshake has completed. */
export interface OpenStream {
  readonly conn: Conn;
  readonly reader: FrameReader;
  readonly version: number;
  /** The peer's storage ID. */
  readonly storage: string;
}

/** Options of {@link openStream}. */
export interface OpenOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly cluster: string;
  readonly from: NodeId;
  /** The local advertised address. */
  readonly localAddress: string;
  readonly to: NodeId;
  readonly address: string;
  readonly lane: Lane;
  /** The local storage ID. */
  readonly storage: string;
  /** The checksum of the first log entry. */
  readonly bootstrapChecksum: number;
  /** This node's latest configuration index if it considers itself a member, otherwise 0. */
  readonly memberAsOf: Index;
  /** Returns the reason a peer's storage ID is rejected, if any. */
  readonly admit: (id: NodeId, storage: string) => Promise<string | undefined>;
  /** The timeout for dialing and the handshake. */
  readonly timeoutMs: number;
  /** Aborts the dial or the open stream. */
  readonly signal: AbortSignal;
}

const TICK_MS = 50;

/**
 * A timer that counts at most {@link TICK_MS} for each turn of the event loop. A handshake takes
 * many turns, so on a busy loop a plain timer would abort every attempt.
 */
function setTickTimer(clock: Clock, afterMs: number, fire: () => void): () => void {
  let cancel: () => void;
  const wait = (remainingMs: number): void => {
    cancel = remainingMs > TICK_MS
      ? clock.setTimer(TICK_MS, () => wait(remainingMs - TICK_MS))
      : clock.setTimer(remainingMs, fire);
  };
  wait(afterMs);
  return () => cancel();
}

/**
 * Dials a member and performs the handshake.
 *
 * @throws {UnreachableError} When the peer does not respond in time.
 * @throws {HelloRefusedError} When the peer is the wrong node or has lost its storage.
 * @throws {DecodeError} When it speaks another protocol.
 */
export async function openStream(options: OpenOptions): Promise<OpenStream> {
  const { transport, clock, address, to, timeoutMs, signal } = options;
  signal.throwIfAborted();
  const controller = new AbortController();
  const abort = () => controller.abort(signal.reason);
  signal.addEventListener("abort", abort, { once: true });
  const cancel = setTickTimer(
    clock,
    timeoutMs,
    () =>
      controller.abort(
        new UnreachableError(address, `${to} did not respond within ${timeoutMs} ms`),
      ),
  );
  let conn: Conn | undefined;
  try {
    conn = await dialAbortable(transport, address, { signal: controller.signal, longLived: true });
    const hello = encodeHello({
      versions: [MIN_VERSION, MAX_VERSION],
      lane: options.lane,
      cluster: options.cluster,
      from: options.from,
      to,
      address: options.localAddress,
      storage: options.storage,
      bootstrapChecksum: options.bootstrapChecksum,
      memberAsOf: options.memberAsOf,
    });
    const reader = new FrameReader(conn, { maxBodyBytes: 64 * 1024 });
    const answered = Promise.resolve(conn.write(hello)).then(() => reader.next());
    answered.catch(() => {}); // `abortable` leaves it unhandled if the signal has aborted
    // A user's connection may ignore the signal of its dial.
    const frame = await abortable(answered, controller.signal);
    if (frame === undefined) {
      throw new UnreachableError(address, `${to} closed the stream during the handshake`);
    }
    const reply = decodeHelloReply(frame);
    if (!reply.ok) throw new HelloRefusedError(reply.reason, reply.detail);
    const rejection = await options.admit(to, reply.storage);
    if (rejection !== undefined) throw new HelloRefusedError("storage", rejection);
    return { conn, reader, version: reply.version, storage: reply.storage };
  } catch (error) {
    conn?.abort(error);
    signal.removeEventListener("abort", abort);
    if (controller.signal.aborted && !signal.aborted) throw controller.signal.reason;
    throw error;
  } finally {
    cancel();
  }
}
