/** The size of the replay buffer. */
const MAX_BYTES = 1024 * 1024;

/** A request body that can be sent again while the part read so far fits the buffer. */
export class ReplayableBody {
  readonly #request: Request;
  #whole: ArrayBuffer | undefined;
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  #reads: Promise<Uint8Array | undefined>[] = [];
  #bytes = 0;
  #copies = 0;

  constructor(request: Request) {
    this.#request = request;
  }

  /** Whether {@link ReplayableBody.copy} may be called once more. */
  get isReplayable(): boolean {
    return this.#bytes <= MAX_BYTES;
  }

  /** Stops the latest copy from reading. */
  stop(): void {
    this.#copies++;
  }

  /** Returns the body from its start: buffered if small, otherwise streamed. */
  async copy(): Promise<ArrayBuffer | ReadableStream<Uint8Array> | null> {
    const request = this.#request;
    if (request.method === "GET" || request.method === "HEAD") return null;
    if (Number(request.headers.get("content-length") ?? Infinity) <= MAX_BYTES) {
      return this.#whole ??= await request.arrayBuffer();
    }
    this.#reader ??= request.body?.getReader();
    if (this.#reader === undefined) return null;
    const copy = ++this.#copies;
    const again = this.#reads.slice().values();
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

  #read(): Promise<Uint8Array | undefined> {
    const read = this.#reader!.read().then(({ value }) => {
      this.#bytes += value?.length ?? 0;
      return value;
    });
    if (this.isReplayable) this.#reads.push(read);
    else this.#reads = [];
    return read;
  }
}
