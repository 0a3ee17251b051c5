import type { UniversalServerResponse } from "@connectrpc/connect/protocol";
import { Buffer } from "node:buffer";
import type { Http2ServerResponse } from "node:http2";
import { setImmediate } from "node:timers";
import { abortable } from "@std/async";

const BATCH_BYTES = 256 * 1024;
/** To copy such a message costs more than to write it by itself. */
const LARGE_BYTES = 16 * 1024;

/**
 * Writes a Connect response. Connect's own adapter writes messages one by one and logs every disconnect to the
 * console. This one batches the messages of an event loop turn, and produces the next batch while one is in
 * flight.
 *
 * @throws When the caller has hung up.
 */
export async function respond(
  { status, header, body, trailer }: UniversalServerResponse,
  response: Http2ServerResponse,
  disconnected: AbortSignal,
): Promise<void> {
  const batch: Uint8Array[] = [];
  let unawaitedBytes = 0;
  let written: Promise<unknown> = Promise.resolve();
  const flush = () => {
    if (batch.length === 0 || disconnected.aborted) return;
    const bytes = batch.length === 1 ? batch.pop()! : Buffer.concat(batch.splice(0));
    written = new Promise((resolve) => response.write(bytes, resolve)).catch(() => {});
  };
  response.on("error", () => {}).writeHead(status, Object.fromEntries(header ?? []));
  let inFlight = written;
  for await (const message of body ?? []) {
    if (batch.push(message) === 1) setImmediate(flush);
    if (message.length >= LARGE_BYTES) flush();
    unawaitedBytes += message.length;
    if (unawaitedBytes < BATCH_BYTES) continue;
    flush();
    await abortable(inFlight, disconnected);
    inFlight = written;
    unawaitedBytes = 0;
  }
  flush();
  const { stream } = response;
  // A caller that was refused half-way is told to stop sending (RFC 9113, 8.1).
  stream.once(
    "wantTrailers",
    () => setImmediate(() => stream.state.remoteClose === 0 && stream.close()),
  );
  response.addTrailers(Object.fromEntries(trailer ?? []));
  response.end();
}
