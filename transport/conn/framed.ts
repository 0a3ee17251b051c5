/**
 * A byte stream over a framed body. Each write becomes one frame, or several if it exceeds the
 * limit. Reads return the payloads in order.
 *
 * @module
 */
import { EMPTY_FRAME } from "../http2/protocol.ts";
import { joined } from "../../kit/pure/joined.ts";
import { encodeFrame, FrameReader } from "../frame.ts";
import type { DelayedAck } from "../liveness/delayed_ack.ts";
import { type Conn, ConnResetError } from "../transport.ts";

/** Options of {@link framed}. */
export interface FramedOptions {
  /** Maximum frame size in both directions, since the peer probably has the same limit. */
  readonly maxFrameBytes: number;
  /** See {@link FrameReader}. A handshake can then refuse a stranger at its first bytes. @default {false} */
  readonly partialFrames?: boolean;
  /** Whether to acknowledge incoming data with an empty frame. @default {false} */
  readonly acknowledges?: boolean;
  /** Otherwise, chooses the data to acknowledge. */
  readonly delayedAck?: DelayedAck;
  /** Called with the number of payload bytes sent. */
  readonly onSent?: (bytes: number) => void;
  /** Called with the number of payload bytes received. */
  readonly onReceived?: (bytes: number) => void;
}

/** Wraps a raw body connection to frame its writes and decode its reads. */
export function framed(body: Conn, options: FramedOptions): Conn {
  const { maxFrameBytes, partialFrames = false } = options;
  const reader = new FrameReader({ maxFrameBytes, partialFrames });
  let payloads: Uint8Array[] = [];
  let isAckPending = false;

  function acknowledge(): void {
    if (isAckPending) return;
    isAckPending = true; // At most one acknowledgement is pending.
    body.write(EMPTY_FRAME).then(() => isAckPending = false, () => {});
  }

  async function read(): Promise<Uint8Array | undefined> {
    for (;;) {
      const payload = payloads.shift();
      if (payload !== undefined) {
        options.onReceived?.(payload.length);
        return payload;
      }
      if (reader.failure !== undefined) throw malformed(reader.failure);
      const chunk = await body.read();
      if (chunk === undefined) {
        if (!reader.end()) throw malformed(new SyntaxError("The body ended inside a frame"));
        return undefined;
      }
      if (options.acknowledges || options.delayedAck?.received()) acknowledge();
      try {
        payloads = reader.push(chunk).filter((payload) => payload.length > 0);
      } catch (error) {
        throw malformed(error);
      }
    }
  }

  function malformed(cause: unknown): ConnResetError {
    body.abort(cause);
    return new ConnResetError("The other end sent no valid frames", { cause });
  }

  async function write(bytes: Uint8Array): Promise<void> {
    if (bytes.length === 0) return;
    options.delayedAck?.sent();
    const frames: Uint8Array[] = [];
    for (let at = 0; at < bytes.length; at += maxFrameBytes) {
      frames.push(encodeFrame(bytes.subarray(at, at + maxFrameBytes)));
    }
    await body.write(joined(frames)); // One write, so concurrent writes cannot interleave.
    options.onSent?.(bytes.length);
  }

  return {
    remoteAddr: body.remoteAddr,
    read,
    write,
    setReadDeadline: (afterMs) => body.setReadDeadline(afterMs),
    close: () => body.close(),
    abort: (reason) => body.abort(reason),
    [Symbol.asyncDispose]: () => body.close(),
  };
}
