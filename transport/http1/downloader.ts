import { DOWNLOAD_PATH, ID_HEADER, MAX_QUEUED_BYTES, SEQUENCE_HEADER } from "./protocol.ts";
import type { Post, PostOptions } from "./socket_pool.ts";

/** Some servers, such as `@hono/node-server` 1.x, keep memory for each chunk until its response ends. */
export const ROLLOVER_CHUNKS = 1_024;
/** Large chunks count less, since a bulk transfer repeats TCP's slow start on each new socket. */
const LARGE_CHUNK_BYTES = 1_024;
const LARGE_CHUNK_WEIGHT = 1 / 16;

/** Options of {@link Downloader}. */
export interface DownloaderOptions {
  readonly id: string;
  readonly timeoutMs: number;
  readonly post: (request: PostOptions) => Post;
  readonly onData: (bytes: Uint8Array) => void;
  readonly onEnd: (cause: unknown) => void;
}

/** A response that waits for the end of the current one. */
interface Successor {
  readonly post: Post;
  readonly chunks: Uint8Array[];
  bytes: number;
  isComplete: boolean;
}

/**
 * Joins the acceptor's responses into one stream. It requests the next while the current one is
 * open, so the acceptor can always write.
 */
export class Downloader {
  readonly #options: DownloaderOptions;
  #current: Post;
  #next: Successor | undefined;
  #sequence = 0;
  #chunks = 0;
  #isClosed = false;

  constructor(first: Post, options: DownloaderOptions) {
    this.#current = first;
    this.#options = options;
  }

  /** Takes a chunk of the current response. */
  receive(bytes: Uint8Array): void {
    this.#options.onData(bytes);
    this.#chunks += bytes.length < LARGE_CHUNK_BYTES ? 1 : LARGE_CHUNK_WEIGHT;
    if (this.#chunks < ROLLOVER_CHUNKS) return;
    if (this.#next === undefined && !this.#isClosed) this.#requestNext();
  }

  /** Takes the outcome of the current response. */
  end(outcome: number | Error): void {
    const next = this.#next;
    if (outcome !== 200 || next === undefined) {
      return this.#options.onEnd(typeof outcome === "number" ? undefined : outcome);
    }
    this.#current = next.post;
    this.#next = undefined;
    this.#sequence++;
    for (const bytes of next.chunks.splice(0)) this.#options.onData(bytes);
    if (next.isComplete) this.end(200);
  }

  /** Records that the acceptor owes an acknowledgement. */
  expectAck(): void {
    this.#current.expectData();
  }

  close(): void {
    this.#isClosed = true;
    this.#current.cancel();
    this.#next?.post.cancel();
  }

  #requestNext(): void {
    const { id, timeoutMs, onEnd } = this.#options;
    const sequence = String(this.#sequence + 1);
    this.#chunks = 0;
    // After a failure the current response continues, unless the acceptor has already ended it. The
    // acceptor then refuses the same number, so the connection is reset rather than skip bytes.
    const end = (outcome: number | Error) => {
      if (this.#next === undefined || post === this.#current) this.end(outcome);
      else if (outcome === 200) this.#next.isComplete = true;
      else this.#next = undefined;
    };
    let post: Post;
    try {
      post = this.#options.post({
        path: DOWNLOAD_PATH,
        headers: `${ID_HEADER}: ${id}\r\n${SEQUENCE_HEADER}: ${sequence}\r\n`,
        chunks: [],
        length: 0,
        timeoutMs,
        head: ({ headers }) => {
          if (headers.get(SEQUENCE_HEADER) === sequence) return;
          post.cancel();
          end(new Error("another handler took the request"));
        },
        body: (bytes) => post === this.#current ? this.receive(bytes) : this.#hold(bytes),
        end,
      });
    } catch (error) {
      return onEnd(error);
    }
    this.#next = { post, chunks: [], bytes: 0, isComplete: false };
  }

  #hold(bytes: Uint8Array): void {
    const next = this.#next!;
    if ((next.bytes += bytes.length) <= MAX_QUEUED_BYTES) next.chunks.push(new Uint8Array(bytes));
    else this.#options.onEnd(new RangeError("The peer sent more than its credit"));
  }
}
