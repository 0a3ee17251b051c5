/**
 * The server half: ckit's two endpoints, and those for HTTP/1.1, as Hono routes.
 *
 * @module
 */
import type { ServerHttp2Stream } from "node:http2";
import { type Context, Hono } from "hono";
import type { Counters } from "../_counters.ts";
import { framed } from "../conn/framed.ts";
import { handOver } from "../conn/hand_over.ts";
import { Accepted } from "../http1/accepted.ts";
import {
  BODY_CONSUMED,
  BODY_TYPE,
  DOWNLOAD_PATH,
  GONE,
  ID_HEADER,
  OPEN_PATH,
  PACKETS_PATH,
  UPLOAD_PATH,
} from "../http1/protocol.ts";
import { DelayedAck } from "../liveness/delayed_ack.ts";
import type { Conn, TransportHandlers } from "../transport.ts";
import { FetchConn } from "./fetch_conn.ts";
import { httpVersionMajor, isNodeEnv, rawPathOf, remoteAddrOf } from "./http_version.ts";
import { RECEIVE_TIMEOUT_MS, receivePackets } from "./packet_body.ts";
import { PacketReceiver } from "./packet_receiver.ts";
import { NodeStreamConn } from "./node_stream_conn.ts";
import type { ResolvedHttp2Options } from "./options.ts";
import {
  ACK_HEADER,
  BASE_PATH,
  CONTENT_TYPE,
  EMPTY_FRAME,
  LINGER_MS,
  MESSAGE_PATH,
  STREAM_PATH,
  TRUNCATED_FRAME,
} from "./protocol.ts";
import { isFromOutside, type RouteGuard } from "../secure/route_guard.ts";
import { peerStreamResets } from "../server/peer_streams.ts";
import { UntrustedBodies } from "./untrusted_bodies.ts";

/** Options of {@link Acceptor}. */
export interface AcceptorOptions {
  readonly counters: Counters;
  readonly options: ResolvedHttp2Options;
  readonly guard: RouteGuard;
}

/** Validates requests in ckit's order and dispatches packets and connections to the handlers. */
export class Acceptor {
  readonly #counters: Counters;
  readonly #options: ResolvedHttp2Options;
  readonly #guard: RouteGuard;
  readonly #untrusted = new UntrustedBodies();
  readonly #conns = new Set<Conn>();
  readonly #http1 = new Map<string, Accepted>();
  #handlers: TransportHandlers | undefined;
  readonly #receiving = { bytes: 0 };
  #requests = 0;
  /** Shared with the listeners that serve these routes, which must not retain a closed transport. */
  readonly #reset = resetterOf(this.#conns);

  constructor({ counters, options, guard }: AcceptorOptions) {
    this.#guard = guard;
    this.#counters = counters;
    this.#options = options;
  }

  /** Starts accepting requests. */
  open(handlers: TransportHandlers): void {
    this.#handlers = handlers;
  }

  /** Refuses everything from now on and resets the accepted connections. */
  close(): void {
    this.#handlers = undefined;
    this.abortAll(new Error("The transport closed"));
  }

  /** Resets the accepted connections. */
  abortAll(reason: Error): void {
    for (const conn of [...this.#conns]) conn.abort(reason);
  }

  /** Creates the routes. As in ckit, the HTTP/2 endpoints accept any method. */
  routes(): Hono {
    const app = new Hono();
    const notFound = () => new Response(null, { status: 404 });
    // Routers decode and normalize paths in ways that a proxy's rule may not expect.
    const route = (
      method: string,
      path: string,
      handle: (c: Context) => Response | Promise<Response>,
    ) => app.on(method, path, (c) => rawPathOf(c.req.raw, c.env) === path ? handle(c) : notFound());
    route("ALL", MESSAGE_PATH, (c) => this.#message(c, this.#refusal(c)));
    route("ALL", STREAM_PATH, (c) => this.#stream(c));
    route("POST", PACKETS_PATH, (c) => this.#message(c, this.#http1Refusal(c)));
    route("POST", OPEN_PATH, (c) => this.#openHttp1(c));
    route("POST", UPLOAD_PATH, async (c) => {
      const accepted = this.#http1.get(c.req.header(ID_HEADER) ?? "");
      return new Response(null, { status: await accepted?.upload(c) ?? GONE });
    });
    route("POST", DOWNLOAD_PATH, (c) => {
      const accepted = this.#http1.get(c.req.header(ID_HEADER) ?? "");
      return accepted?.rollOver(c) ?? new Response(null, { status: GONE });
    });
    app.all(`${BASE_PATH}*`, notFound);
    return app;
  }

  #refusal(c: Context): number | undefined {
    if (this.#handlers === undefined) return 503;
    if (!this.#guard.admits(c.req.raw, c.env)) return 403;
    const version = this.#options.httpVersion ?? httpVersionMajor;
    if (version(c.req.raw, c.env) !== 2) return 505;
    if (c.req.header("content-type") !== CONTENT_TYPE) return 400;
    return undefined;
  }

  #http1Refusal(c: Context): number | undefined {
    if (isFromOutside(c.req.raw)) return 421;
    if (this.#handlers === undefined) return 503;
    if (!this.#guard.admits(c.req.raw, c.env)) return 403;
    const type = c.req.header("content-type");
    return type === CONTENT_TYPE || type === BODY_TYPE ? undefined : 400;
  }

  #limitRefusal(): number | undefined {
    if (this.#conns.size < this.#options.maxConnections) return undefined;
    this.#options.onConnectionLimit?.();
    return 503;
  }

  #trackReset(c: Context): void {
    peerStreamResets.get(c.req.raw)?.add(this.#reset);
  }

  #refuse(status: number): Response {
    this.#counters.requestsRefused++;
    return new Response(null, { status });
  }

  async #message(c: Context, refusal: number | undefined): Promise<Response> {
    const status = refusal ?? (this.#requests >= this.#options.maxRequests ? 503 : undefined);
    if (status !== undefined) return this.#refuse(status);
    const from = remoteAddrOf(c.req.raw, c.env);
    const receiver = new PacketReceiver({
      maxPacketBytes: this.#options.maxPacketBytes,
      maxBodyBytes: this.#options.maxBodyBytes,
      maxReceivingBytes: this.#options.maxReceivingBytes,
      receiving: this.#receiving,
      untrusted: this.#guard.hasSecret ? this.#untrusted : undefined,
      counters: this.#counters,
      packet: (bytes) => this.#handlers?.packet(bytes, from),
    });
    this.#requests++;
    try {
      const stream = nodeStream(c);
      if (stream !== undefined) {
        if (await receiveFromNode(stream, receiver) !== 200) this.#counters.requestsRefused++;
        return alreadySent();
      }
      const isConsumed = c.req.raw.bodyUsed && await c.req.arrayBuffer().catch(() => null) === null;
      const status = isConsumed ? BODY_CONSUMED : await receivePackets(c, receiver);
      return status === 200 ? new Response(null, { status }) : this.#refuse(status);
    } finally {
      receiver.release();
      this.#requests--;
    }
  }

  #openHttp1(c: Context): Response {
    const status = this.#http1Refusal(c) ?? this.#limitRefusal();
    if (status !== undefined) return this.#refuse(status);
    this.#trackReset(c);
    const accepted = new Accepted(c, this.#counters, () => {
      this.#http1.delete(accepted.id);
      this.#conns.delete(accepted.conn);
    });
    this.#http1.set(accepted.id, accepted);
    this.#conns.add(accepted.conn);
    this.#counters.connectionsAccepted++;
    handOver(accepted.conn, this.#handlers);
    return accepted.response;
  }

  #stream(c: Context): Response | Promise<Response> {
    const status = this.#refusal(c) ?? this.#limitRefusal();
    if (status !== undefined) return this.#refuse(status);
    this.#trackReset(c);
    const closed = Promise.withResolvers<void>();
    const onClosed = () => {
      this.#conns.delete(body);
      this.#counters.openConnections--;
      closed.resolve();
    };
    const remoteAddr = remoteAddrOf(c.req.raw, c.env);
    const stream = nodeStream(c);
    const body: NodeStreamConn | FetchConn = stream !== undefined
      ? new NodeStreamConn(stream, {
        remoteAddr,
        lingerCode: 0,
        lingerMs: LINGER_MS,
        abortBytes: TRUNCATED_FRAME,
        onClosed,
      })
      : new FetchConn(c.req.raw.body, {
        remoteAddr,
        lingerMs: LINGER_MS,
        onClosed,
        abortBytes: TRUNCATED_FRAME,
        // Bun.serve holds the response headers back until the first byte.
        ...("Bun" in globalThis && { preamble: EMPTY_FRAME }),
      });
    this.#conns.add(body);
    this.#counters.openConnections++;
    this.#counters.connectionsAccepted++;
    // The dialler waits for the status before sending. The connection detects an early disconnect.
    if (stream !== undefined) respond(stream, 200, false);
    const conn = framed(body, {
      maxFrameBytes: this.#options.maxFrameBytes,
      acknowledges: c.req.header(ACK_HEADER) !== undefined,
      partialFrames: this.#guard.hasSecret,
      delayedAck: new DelayedAck(),
      onSent: (bytes) => this.#counters.connectionBytesSent += bytes,
      onReceived: (bytes) => this.#counters.connectionBytesReceived += bytes,
    });
    handOver(conn, this.#handlers);
    // Without an `etag`, some versions of `etag()` wait for the end of the body.
    if (body instanceof FetchConn) {
      return new Response(body.response, { headers: { etag: '"stream"' } });
    }
    // Once the handler returns, node-server destroys a request that was not fully read.
    return closed.promise.then(alreadySent);
  }
}

function resetterOf(conns: ReadonlySet<Conn>): () => void {
  return () => [...conns].forEach((conn) => conn.abort(new Error("The listener shut down")));
}

function nodeStream(c: Context): ServerHttp2Stream | undefined {
  if (!isNodeEnv(c.env) || (c.env.incoming as { readableDidRead?: boolean }).readableDidRead) {
    return undefined;
  }
  return (c.env.outgoing as { stream?: ServerHttp2Stream }).stream;
}

/**
 * Signals to `@hono/node-server` that the response was already written. It ignores this header on
 * its replacement `Response` class, whose clone is a native one.
 */
function alreadySent(): Response {
  return new Response(null, { headers: { "x-hono-already-sent": "true" } }).clone();
}

/** Responds if the stream is still open. */
function respond(stream: ServerHttp2Stream, status: number, endStream: boolean): void {
  if (stream.destroyed || stream.closed || stream.headersSent) return;
  try {
    // Without a date or length, HPACK encodes each later response's headers in one byte.
    stream.respond({ ":status": status }, { endStream, sendDate: false } as object);
  } catch {
    // The stream was just reset; "close" follows.
  }
}

/** Reads the body, responds and returns the status. */
function receiveFromNode(stream: ServerHttp2Stream, receiver: PacketReceiver): Promise<number> {
  return new Promise((resolve) => {
    let hasResponded = false;
    const finish = (status: number) => {
      if (hasResponded) return;
      hasResponded = true;
      clearTimeout(timer);
      respond(stream, status, true);
      // Deferred, or Node would send the reset without the response.
      if (status !== 200) setTimeout(() => stream.close(0), 0);
      resolve(status);
    };
    const timer = setTimeout(() => finish(400), RECEIVE_TIMEOUT_MS);
    receiver.onEvicted = () => finish(503);
    stream.on("data", (chunk: Uint8Array) => {
      if (hasResponded) return;
      const refused = receiver.push(
        new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength),
      );
      if (refused !== undefined) finish(refused);
    });
    stream.on("end", () => finish(stream.aborted ? 400 : receiver.end()));
    stream.on("error", () => {});
    stream.on("close", () => finish(400));
    // If headers and reset arrived in one segment, the events have already fired.
    if (stream.destroyed) finish(400);
    else stream.resume();
  });
}
