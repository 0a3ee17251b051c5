/**
 * The body of a `text/event-stream` response, which a drain can end.
 *
 * @module
 */
import type { RequestControl } from "./listen_types.ts";

/** Whether a response has an unread body of events. */
export function isEventStream(response: Response): boolean {
  return response.headers.get("content-type")?.startsWith("text/event-stream") === true &&
    response.body?.locked === false;
}

/** Stands between the handler's stream and the server, so that each side can see another end. */
export class EventStream {
  readonly request: Request;
  readonly env: unknown;
  /** The stream for the server. */
  readonly body: ReadableStream<Uint8Array>;
  /** Whether the client takes a clean end as the cue to reconnect. Others would take it for the whole answer. */
  readonly reconnects: boolean;
  /** Whether the server has read the end, or has cancelled the stream. */
  isOver: boolean = false;
  readonly #source: ReadableStreamDefaultReader<Uint8Array>;
  readonly #open: Set<EventStream>;
  #sink: ReadableStreamDefaultController<Uint8Array> | undefined;
  #isDisconnected = false;

  /** @param open It contains this stream from the server's first read until {@link isOver}. */
  constructor(response: Response, request: Request, env: unknown, open: Set<EventStream>) {
    this.request = request;
    this.env = env;
    this.reconnects = request.method === "GET" && !response.headers.has("content-length");
    this.#source = response.body!.getReader();
    this.#open = open;
    this.body = new ReadableStream(
      {
        start: (sink) => void (this.#sink = sink),
        pull: (sink) => this.#pull(sink),
        cancel: (reason) => (this.#finish(), this.#source.cancel(reason)),
      },
      { highWaterMark: 0 },
    );
  }

  /** The client reads a clean end, and the handler sees a disconnect. */
  end(control: RequestControl): void {
    if (this.#isDisconnected) return;
    this.#isDisconnected = true;
    // The order is that of a disconnect. Handlers stop their timers on the signal, and a write to a cancelled stream throws.
    control.abort(this.request);
    this.#source.cancel().catch(() => {});
  }

  /** The client reads an error, and the handler sees a disconnect. */
  fail(control: RequestControl): void {
    this.#finish();
    this.#sink!.error(new Error("The listener closed before this response had ended"));
    this.end(control);
  }

  async #pull(sink: ReadableStreamDefaultController<Uint8Array>): Promise<void> {
    // Not earlier, as a runtime may drop the response to a client that has left.
    if (!this.#isDisconnected) this.#open.add(this);
    const read = await this.#source.read().catch((error) => {
      // A source that follows the signal, such as the body of a `fetch()`, fails when it aborts.
      if (this.#isDisconnected) return undefined;
      this.#finish();
      throw error;
    });
    if (this.isOver) return;
    if (read?.done === false) return sink.enqueue(read.value);
    this.#finish();
    sink.close();
  }

  #finish(): void {
    this.isOver = true;
    this.#open.delete(this);
  }
}
