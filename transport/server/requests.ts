/**
 * The running requests of one listener, and the rules by which a drain ends them.
 *
 * A request runs until its handler has settled, and its response has been written or its client has
 * gone. The runtimes' servers only report these events, and close what they are told to.
 *
 * @module
 */
import { processWide } from "../../kit/process_wide.ts";
import { httpVersionMajor } from "../http2/http_version.ts";
import { BASE_PATH } from "../http2/protocol.ts";
import { EventStream, isEventStream } from "./event_stream.ts";
import type { Handler } from "./guard.ts";
import type { RequestControl } from "./listen_types.ts";
import { peerStreamResets } from "./peer_streams.ts";

/** An event stream may be a response that is about to end, so it gets this long. */
export const GRACE_MS = 3_000;
/** A client has this long to read the end of its event stream. */
const STREAM_END_MS = 1_000;
/** A client has this long to answer the close frame of its WebSocket. */
const SOCKET_CLOSE_MS = 4_000;

/** An open WebSocket. */
export interface TrackedSocket {
  /** Sends a close frame with the code 1001, unless one was sent before. */
  close(): void;
  /** Drops the connection, where the runtime can. */
  cut(): void;
}

/** The members that a copy of release 0.9.0 has too, since it may have made the listener. */
export type SharedRequests = Pick<
  Requests,
  "closesConnections" | "refuses" | "servesPeers" | "count" | "running" | "drain" | "isBusy"
>;

/** The open listeners of `listen()` in this process. Other copies of the package use them too. */
export const openListeners: Map<
  { shutdown(options: { readonly timeoutMs: number }): Promise<void> },
  SharedRequests
> = /* @__PURE__ */ processWide("listeners", () => new Map());

/** Tracks the application's requests. Those of peers pass unchanged. */
export class Requests {
  /** Whether responses tell HTTP/1 clients not to reuse their connections. */
  closesConnections: boolean = false;
  /** Whether new requests get 503, on a port that must stay open for peers. */
  refuses: boolean = false;
  /** Whether a peer has used the transport's routes here. */
  servesPeers: boolean = false;
  /** The number of requests so far. */
  count: number = 0;
  /** Set once the server listens. */
  control: RequestControl | undefined;
  /** The requests whose handlers have not responded yet. */
  readonly running: Set<Request> = new Set();
  /** The server counts the requests whose clients still await a part of the response. */
  unsent: number = 0;
  /** The server adds its open WebSockets, and deletes them as they close. */
  readonly sockets: Set<TrackedSocket> = new Set();
  /** The event streams that the server has yet to read to their end. */
  readonly #eventStreams = new Set<EventStream>();
  /** The event streams that were ended, and the WebSockets that were closed, with the time of their cut. */
  readonly #cutAtMs = new Map<EventStream | TrackedSocket, number>();
  readonly #cutStreams = new Set<EventStream>();
  readonly #peerResets = new Set<() => void>();
  #startMs: number | undefined;

  /** Whether a request is running or a WebSocket is open. */
  get isBusy(): boolean {
    return this.running.size + this.unsent + this.sockets.size + this.#eventStreams.size > 0;
  }

  /** The number of event streams that were cut, and whose clients neither read on nor leave. */
  get stalledStreams(): number {
    return [...this.#cutStreams].filter(({ isOver }) => !isOver).length;
  }

  /** @param handler It must never throw or reject. */
  tracking(handler: Handler): Handler {
    return (request, env) => {
      if (isFromPeer(request)) {
        this.servesPeers = true;
        peerStreamResets.set(request, this.#peerResets);
        return handler(request, env);
      }
      this.count++;
      const response = this.refuses ? unavailable() : handler(request, env);
      if (!("then" in response)) return this.#outgoing(response, request, env);
      this.running.add(request);
      return response.then((response) => {
        this.running.delete(request);
        return this.#outgoing(response, request, env);
      });
    };
  }

  /**
   * Ends the WebSockets and the event streams of GETs that are due. A drain calls it repeatedly.
   *
   * @returns The time since the first call, which is the drain's start.
   */
  drain(nowMs: number): number {
    const elapsedMs = nowMs - (this.#startMs ??= nowMs);
    this.closesConnections = true;
    for (const socket of this.sockets) {
      if (this.#cutAtMs.has(socket)) continue;
      this.#cutAtMs.set(socket, nowMs + SOCKET_CLOSE_MS);
      socket.close();
    }
    for (const stream of elapsedMs >= GRACE_MS ? this.#eventStreams : []) {
      if (!stream.reconnects || this.#cutAtMs.has(stream)) continue;
      this.#cutAtMs.set(stream, nowMs + STREAM_END_MS);
      stream.end(this.control!);
    }
    for (const [one, atMs] of this.#cutAtMs) if (nowMs >= atMs) this.#cut(one);
    return elapsedMs;
  }

  /** Resets the streams of peers, which never end by themselves. */
  resetPeers(): void {
    for (const reset of this.#peerResets) reset();
  }

  /** Breaks off the event streams, for a server that cannot drop its connections. */
  failEventStreams(): void {
    for (const stream of this.#eventStreams) stream.fail(this.control!);
  }

  #cut(one: EventStream | TrackedSocket): void {
    this.#cutAtMs.delete(one);
    if (!(one instanceof EventStream)) return void (this.sockets.delete(one) && one.cut());
    if (this.#eventStreams.delete(one)) this.#cutStreams.add(one);
    this.control!.cut(one.request, one.env);
  }

  #outgoing(response: Response, request: Request, env: unknown): Response {
    if (response.status === 101) return response;
    if (isEventStream(response) && request.method !== "HEAD") {
      const { body } = new EventStream(response, request, env, this.#eventStreams);
      response = new Response(body, response);
    }
    return this.closesConnections ? lastOnConnection(response, request, env) : response;
  }
}

/** Whether a request is for the transport's routes. */
export function isFromPeer({ url }: Request): boolean {
  return url.startsWith(BASE_PATH, url.indexOf("/", "https://".length));
}

/** The response to a request that a shutdown refuses or gives up on. */
export function unavailable(): Response {
  return new Response(null, { status: 503 });
}

function lastOnConnection(response: Response, request: Request, env: unknown): Response {
  try {
    if (request.headers.has("upgrade") || httpVersionMajor(request, env) !== 1) return response;
    // `fetch()` and `Response.redirect()` make immutable headers.
    const last = response.url === "" && response.headers.get("location") === null
      ? response
      : new Response(response.body, response);
    last.headers.set("connection", "close");
    return last;
  } catch {
    return response; // Deno hides the headers of a request whose client has left.
  }
}
