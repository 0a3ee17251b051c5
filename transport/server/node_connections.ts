/**
 * The connections of a `node:http` or `node:http2` server, by what they are doing.
 *
 * @module
 */
import type { ServerResponse } from "node:http";
import type { Http2Session } from "node:http2";
import { Server, type Socket } from "node:net";
import { GOING_AWAY } from "../websocket/handshake.ts";
import type { WsSocket } from "../websocket/node.ts";
import type { DrainState } from "./listen_types.ts";

/** During a shutdown, a connection that was just accepted has this long to send its first request. */
const FIRST_REQUEST_MS = 1_000;
const STALL_CHECK_MS = 10_000;
/** A request body is stalled after five minutes without a byte. */
const STALL_CHECKS = 30;

interface Http1Connection {
  response: ServerResponse;
  bytesRead: number;
  /** The consecutive checks at which the request's body had made no progress. */
  quietChecks: number;
}

/** Closes one server's connections as their requests end, or as their request bodies stall. */
export class NodeConnections {
  readonly #http1 = new Map<Socket, Http1Connection>();
  readonly #sessions = new Set<Http2Session>();
  /** The sockets of upgrade requests, each with its WebSocket once that is open. */
  readonly #upgrades = new Map<Socket, WsSocket | undefined>();
  #isPortClosed = false;
  #hasEnded = false;

  /** Notes the latest response on an HTTP/1 connection. */
  addResponse(socket: Socket, response: ServerResponse): void {
    const known = this.#http1.get(socket);
    if (known !== undefined) return void (known.response = response);
    this.#http1.set(socket, { response, bytesRead: 0, quietChecks: 0 });
    socket.once("close", () => this.#http1.delete(socket));
  }

  readonly addSession = (session: Http2Session): void => {
    this.#sessions.add(session);
    session.once("close", () => this.#sessions.delete(session));
  };

  /** Notes an upgrade request, and later its WebSocket. */
  readonly addUpgrade = (socket: Socket, client?: WsSocket): void => {
    if (socket.destroyed) return;
    this.#http1.delete(socket);
    this.#upgrades.set(socket, client);
    const forget = () => this.#upgrades.delete(socket);
    if (client === undefined) socket.once("close", forget);
    else client.on("close", forget);
  };

  /** Takes the place of Node's `requestTimeout`, which also ends uploads that make progress. */
  watchBodies(server: Server): void {
    const timer = setInterval(() => this.closeStalled(), STALL_CHECK_MS).unref();
    server.once("close", () => clearInterval(timer));
  }

  /** One check of {@link watchBodies}. A body that the handler has yet to read is not stalled. */
  closeStalled(): void {
    for (const [socket, connection] of this.#http1) {
      const { complete, readableLength, readableHighWaterMark } = connection.response.req;
      const isQuiet = !complete && readableLength < readableHighWaterMark &&
        socket.bytesRead === connection.bytesRead;
      connection.bytesRead = socket.bytesRead;
      connection.quietChecks = isQuiet ? connection.quietChecks + 1 : 0;
      if (connection.quietChecks >= STALL_CHECKS) socket.destroy();
    }
  }

  /** See `RuntimeServer.drain`. */
  drain(server: Server, elapsedMs: number): DrainState {
    if (!this.#isPortClosed) {
      this.#isPortClosed = true;
      // An HTTP server's own close() drops connections whose last response is not yet flushed.
      Server.prototype.close.call(server, () => this.#hasEnded = true);
    }
    for (const [socket, { response }] of this.#http1) {
      if (response.writableFinished) socket.destroySoon();
    }
    for (const session of this.#sessions) session.close();
    for (const client of this.#upgrades.values()) client?.close(GOING_AWAY, "");
    const isIdle = this.#http1.size + this.#sessions.size + this.#upgrades.size === 0;
    return {
      isDrained: isIdle && (this.#hasEnded || elapsedMs >= FIRST_REQUEST_MS),
      hasWebSockets: this.#upgrades.size > 0,
    };
  }
}
