import type { Socket } from "node:net";

/** The first bytes of a direct stream, which the server echoes. An HTTP server rejects them at once. */
export const PREFACE: Uint8Array = new TextEncoder().encode("\0ck1 direct record stream\r\n\r\n");
const SNIFFED_BYTES = 4;
const SNIFF_TIMEOUT_MS = 10_000;

/** Takes over a socket that starts with {@link PREFACE}. */
export type DirectHandler = (socket: Socket) => void;

/**
 * Detects a client's protocol without consuming its first bytes. HTTP/2 starts with `PRI ` (RFC
 * 9113 §3.4).
 */
export function sniff(
  socket: Socket,
  route: (protocol: "direct" | "http2" | "http1") => void,
): void {
  const fail = () => socket.destroy();
  const timer = setTimeout(fail, SNIFF_TIMEOUT_MS);
  const stop = () => {
    clearTimeout(timer);
    socket.off("readable", read).off("error", fail).off("close", stop);
  };
  const read = () => {
    const bytes = socket.read(SNIFFED_BYTES) as Uint8Array | null;
    if (bytes === null) return;
    stop();
    socket.unshift(bytes);
    if (bytes.every((byte, at) => byte === PREFACE[at])) route("direct");
    else route(String.fromCharCode(...bytes) === "PRI " ? "http2" : "http1");
  };
  socket.on("readable", read).on("error", fail).on("close", stop);
}
