/** So much of a body is kept. */
const MOST_BYTES = 1024 * 1024;

/** The body of a request, which can be sent again as long as little of it was read. */
export class KeptBody {
  readonly #request: Request;
  #whole: ArrayBuffer | undefined;
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  #reads: Promise<Uint8Array | undefined>[] = [];
  #bytes = 0;
  #copies = 0;

  constructor(request: Request) {
    this.#request = request;
  }

  /** Whether {@link KeptBody.copy} may be called once more. */
  get isKept(): boolean {
    return this.#bytes <= MOST_BYTES;
  }

  /** The last copy reads no further. */
  stop(): void {
    this.#copies++;
  }

  /** The body from its beginning: a short one at once, others as they come. */
  async copy(): Promise<ArrayBuffer | ReadableStream<Uint8Array> | null> {
    const request = this.#request;
    if (request.method === "GET" || request.method === "HEAD") return null;
    if (Number(request.headers.get("content-length") ?? Infinity) <= MOST_BYTES) {
      return this.#whole ??= await request.arrayBuffer();
    }
    this.#reader ??= request.body?.getReader();
    if (this.#reader === undefined) return null;
    const copy = ++this.#copies;
    const again = this.#reads.slice().values();
    return new ReadableStream({
      pull: async (sink) => {
        if (copy !== this.#copies) return await new Promise(() => {}); // an end would pass for the body's
        const chunk = await (again.next().value ?? this.#read());
        if (chunk === undefined) sink.close();
        else sink.enqueue(chunk);
      },
    }, { highWaterMark: 0 });
  }

  #read(): Promise<Uint8Array | undefined> {
    const read = this.#reader!.read().then(({ value }) => {
      this.#bytes += value?.length ?? 0;
      return value;
    });
    if (this.isKept) this.#reads.push(read);
    else this.#reads = [];
    return read;
  }
}
