import { nextTurn } from "../../kit/scheduling/next_turn.ts";

/** The size of the replay buffer. */
const MAX_BYTES = 1024 * 1024;

type Read = Promise<Uint8Array | undefined>;

/** A request body that can be sent again while the part read so far fits the buffer. */
export class ReplayableBody {
  readonly #request: Request;
  #whole: Uint8Array | undefined;
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  /** Dropped by the first read that finds the buffer full. */
  #reads: Read[] | undefined = [];
  #bytes = 0;
  #copies = 0;

  constructor(request: Request) {
    this.#request = request;
  }

  /** Whether {@link ReplayableBody.copy} may be called once more. */
  get isReplayable(): boolean {
    return this.#reads !== undefined;
  }

  /** Stops the latest copy from reading. */
  stop(): void {
    this.#copies++;
  }

  /** Returns the body from its start: buffered if small, otherwise streamed. */
  async copy(): Promise<Uint8Array | ReadableStream<Uint8Array> | null> {
    const request = this.#request;
    if (request.method === "GET" || request.method === "HEAD") return null;
    const length = request.headers.get("content-length");
    if (Number(length ?? Infinity) <= MAX_BYTES) {
      return this.#whole ??= new Uint8Array(await request.arrayBuffer());
    }
    if (this.#reader === undefined) {
      this.#reader = request.body?.getReader();
      if (this.#reader === undefined) return null;
      if (length === null) this.#whole = await this.#onlyChunk();
    }
    return this.#whole ?? this.#stream();
  }

  /** The body of a `Request` that a program has made has no length, but usually is one chunk that is ready. */
  #onlyChunk(): Promise<Uint8Array | undefined> {
    return new Promise((resolve, reject) => {
      let isLate = false;
      nextTurn(() => {
        isLate = true;
        resolve(undefined);
      });
      this.#read().then(async (first) => {
        const isSmall = first instanceof Uint8Array && first.length <= MAX_BYTES;
        resolve(isSmall && !isLate && await this.#read() === undefined ? first : undefined);
      }).catch(reject);
    });
  }

  #stream(): ReadableStream<Uint8Array> {
    const copy = ++this.#copies;
    const again = this.#reads!.slice().values();
    return new ReadableStream(
      {
        pull: async (sink) => {
          if (copy !== this.#copies) return await new Promise(() => {}); // closing would look like the end of the body
          const chunk = await (again.next().value ?? this.#read());
          if (chunk === undefined) sink.close();
          else sink.enqueue(chunk);
        },
      },
      { highWaterMark: 0 },
    );
  }

  #read(): Read {
    const read = this.#reader!.read().then(({ value }) => {
      this.#bytes += value?.length ?? 0;
      return value;
    });
    if (this.#bytes > MAX_BYTES) this.#reads = undefined;
    this.#reads?.push(read);
    return read;
  }
}
