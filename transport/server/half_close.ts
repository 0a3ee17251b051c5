/**
 * Supports HTTP/1 clients that half-close after the request, as `nc -N` does.
 *
 * A disconnected client sends the same FIN. A FIN therefore still ends a response that has started,
 * and any request from a peer, whose failure must be detected immediately.
 *
 * @module
 */
import type { Buffer } from "node:buffer";
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { BASE_PATH } from "../http2/protocol.ts";

const RESPONSE_TIMEOUT_MS = 5_000;
/** The relay does not parse responses, so it treats a pause this long as the end of one. */
const QUIET_MS = 250;
const PEER_REQUEST = `POST ${BASE_PATH}`;

/** For a `node:http` server with `httpAllowHalfOpen`. */
export function respondAfterFin(socket: Socket, response: ServerResponse): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const onFin = (): void => {
    if (response.headersSent && !response.writableEnded) socket.end();
    else timer = setTimeout(() => socket.destroy(), RESPONSE_TIMEOUT_MS);
  };
  socket.allowHalfOpen = true;
  socket.once("end", onFin);
  response.once("close", () => {
    socket.off("end", onFin);
    clearTimeout(timer);
  });
}

/** Pipes a client to a server that would drop its request on a FIN. `client` must allow half-open. */
export function pipeDelayingFin(client: Socket, server: Socket): void {
  let isPeer: boolean | undefined;
  let awaitsResponse = false;
  client.pipe(server, { end: false });
  client.on("data", (bytes: Buffer) => {
    isPeer ??= bytes.toString("latin1", 0, PEER_REQUEST.length) === PEER_REQUEST;
    awaitsResponse = !isPeer;
  });
  server.on("data", () => awaitsResponse = false);
  client.once("end", () => {
    const end = (): void => void server.end();
    if (!awaitsResponse || server.destroyed) return end();
    const deadline = setTimeout(() => server.destroy(), RESPONSE_TIMEOUT_MS);
    let quiet: ReturnType<typeof setTimeout> | undefined;
    server.on("data", () => {
      clearTimeout(quiet);
      quiet = setTimeout(end, QUIET_MS);
    });
    server.once("close", () => {
      clearTimeout(deadline);
      clearTimeout(quiet);
    });
  });
}
