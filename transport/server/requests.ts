/**
 * The requests of one listener, as far as a graceful shutdown must know them.
 *
 * @module
 */
import { processWide } from "../../kit/process_wide.ts";
import { httpVersionMajor } from "../http2/http_version.ts";
import { BASE_PATH } from "../http2/protocol.ts";
import type { Handler } from "./guard.ts";
import { peerStreamResets } from "./peer_streams.ts";

/** The open listeners of `listen()` in this process. Other copies of the package use them too. */
export const openListeners: Map<
  { shutdown(options: { readonly timeoutMs: number }): Promise<void> },
  Requests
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
  /** The requests whose handlers have not responded yet. */
  readonly running: Set<Request> = new Set();
  readonly #eventStreams = new Set<ReadableStreamDefaultReader<Uint8Array>>();
  readonly #peerResets = new Set<() => void>();

  /** Whether a client has yet to read an event stream to its end. */
  get hasEventStreams(): boolean {
    return this.#eventStreams.size > 0;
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

  /** Ends the responses that need never end by themselves: event streams and peers' streams. */
  endStreams(): void {
    for (const source of this.#eventStreams) source.cancel().catch(() => {});
    for (const reset of this.#peerResets) reset();
  }

  #outgoing(response: Response, request: Request, env: unknown): Response {
    if (response.status === 101) return response;
    const isEventStream = response.headers.get("content-type")?.startsWith("text/event-stream");
    if (isEventStream && request.method !== "HEAD" && response.body?.locked === false) {
      response = new Response(this.#endable(response.body), response);
    }
    return this.closesConnections ? lastOnConnection(response, request, env) : response;
  }

  #endable(body: ReadableStream<Uint8Array>): ReadableStream<Uint8Array> {
    const source = body.getReader();
    const forget = () => this.#eventStreams.delete(source);
    return new ReadableStream({
      pull: async (sink) => {
        // Not earlier, as a runtime may drop the response to a client that has left.
        this.#eventStreams.add(source);
        const { done, value } = await source.read().catch((error) => {
          forget();
          throw error;
        });
        if (!done) sink.enqueue(value);
        else if (forget()) sink.close();
      },
      cancel: (reason) => (forget(), source.cancel(reason)),
    }, { highWaterMark: 0 });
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
