/**
 * The connections of a `node:http` or `node:http2` server, by what they are doing.
 *
 * @module
 */
import type { EventEmitter } from "node:events";
import type { ServerResponse } from "node:http";
import type { Http2ServerResponse, Http2Session } from "node:http2";
import { Server, type Socket } from "node:net";
import { GOING_AWAY } from "../websocket/handshake.ts";
import type { WsSocket } from "../websocket/node.ts";
import type { DrainState, RequestControl } from "./listen_types.ts";
import { abortRequest } from "./node_request.ts";
import type { Requests } from "./requests.ts";

const STALL_CHECK_MS = 10_000;
/** A request body is stalled after five minutes without a byte. */
const STALL_CHECKS = 30;

type Outgoing = ServerResponse | Http2ServerResponse;

interface Http1Connection {
  response: ServerResponse;
  bytesRead: number;
  /** The consecutive checks at which the request's body had made no progress. */
  quietChecks: number;
}

/** Reports one server's responses and WebSockets, and closes connections that are idle or whose request bodies stall. */
export class NodeConnections implements RequestControl {
  readonly #requests: Requests;
  readonly #onSent: (this: EventEmitter) => void;
  readonly #http1 = new Map<Socket, Http1Connection>();
  readonly #queued = new WeakMap<Socket, Set<ServerResponse>>();
  readonly #sessions = new Set<Http2Session>();
  #isPortClosed = false;
  #hasEnded = false;

  constructor(requests: Requests) {
    this.#requests = requests;
    // All responses share one listener, which saves a closure for each.
    this.#onSent = function onSent() {
      this.off("close", onSent);
      requests.unsent--;
    };
  }

  /** Reports the response to a request of the application. */
  track(outgoing: Outgoing): void {
    this.#requests.unsent++;
    outgoing.on("close", this.#onSent);
    if ("stream" in outgoing) {
      // The response to a HEAD does not close with its stream, but only once its body has ended.
      if (outgoing.req.method !== "HEAD") return;
      return void outgoing.stream.once("close", () => {
        if (outgoing.listeners("close").includes(this.#onSent)) outgoing.emit("close");
      });
    }
    if (outgoing.socket !== null) return;
    // A pipelined response that waits for its turn is not closed with its connection.
    const queued = this.#queued.get(outgoing.req.socket) ?? this.#watchQueue(outgoing.req.socket);
    queued.add(outgoing);
    outgoing.once("close", () => queued.delete(outgoing));
  }

  #watchQueue(socket: Socket): Set<ServerResponse> {
    const queued = new Set<ServerResponse>();
    this.#queued.set(socket, queued);
    socket.once("close", () => queued.forEach((one) => one.destroy().emit("close")));
    return queued;
  }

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
    const { sockets } = this.#requests;
    if (socket.destroyed) return;
    this.#http1.delete(socket);
    if (client === undefined) {
      this.#requests.unsent++;
      return void socket.on("close", this.#onSent);
    }
    const tracked = { close: () => client.close(GOING_AWAY, ""), cut: () => client.terminate() };
    this.#onSent.call(socket);
    sockets.add(tracked);
    client.on("close", () => sockets.delete(tracked));
  };

  readonly abort: RequestControl["abort"] = abortRequest;

  readonly cut = (_: Request, env: unknown): void => {
    const { outgoing } = env as { readonly outgoing?: Outgoing };
    if (!outgoing?.listeners("close").includes(this.#onSent)) return;
    // Without an error, HTTP/2 would reset the stream with NO_ERROR.
    outgoing.destroy(new Error("The client stalled"));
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
  drain(server: Server): DrainState {
    if (!this.#isPortClosed) {
      this.#isPortClosed = true;
      // An HTTP server's own close() drops connections whose last response is not yet flushed.
      Server.prototype.close.call(server, () => this.#hasEnded = true);
    }
    for (const [socket, { response }] of this.#http1) {
      if (response.writableFinished) socket.destroySoon();
    }
    for (const session of this.#sessions) session.close();
    return { isWriting: false, isClosed: this.#hasEnded };
  }
}
