/** The limit of a response's head, and of each later line. */
const MAX_HEAD_BYTES = 64 * 1024;
const CR = 13, LF = 10;

/** The status and headers of a response. Header names are in lower case. */
export interface ResponseHead {
  readonly status: number;
  readonly headers: ReadonlyMap<string, string>;
}

/** The callbacks of a {@link ResponseParser}. */
export interface ResponseHandlers {
  head(head: ResponseHead): void;
  /** A view of the chunk that was pushed. */
  body(bytes: Uint8Array): void;
}

type State = "status" | "header" | "body" | "chunkSize" | "chunk" | "chunkEnd" | "trailer" | "done";

/** Parses one HTTP/1.1 response (RFC 9112) from chunks of any size. */
export class ResponseParser {
  readonly #handlers: ResponseHandlers;
  #headers = new Map<string, string>();
  #state: State = "status";
  #status = 0;
  #line = "";
  #lineBytes = 0;
  #remainingBytes = 0;

  constructor(handlers: ResponseHandlers) {
    this.#handlers = handlers;
  }

  /** Never true for a body without a length, which ends with its socket. */
  get isDone(): boolean {
    return this.#state === "done";
  }

  /** @throws {SyntaxError} When the bytes are not one response. */
  push(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      const state = this.#state;
      if (state === "body" || state === "chunk") {
        const bytes = chunk.subarray(at, at + this.#remainingBytes);
        at += bytes.length;
        this.#lineBytes = 0;
        this.#remainingBytes -= bytes.length;
        if (this.#remainingBytes === 0) this.#state = state === "body" ? "done" : "chunkEnd";
        this.#handlers.body(bytes);
        continue;
      }
      const byte = chunk[at++]!;
      // An HTTP/2 server begins with a zero byte, and may then wait.
      check(state !== "done" && byte !== 0 && ++this.#lineBytes <= MAX_HEAD_BYTES);
      if (byte === LF) {
        this.#state = this.#afterLine(this.#line);
        this.#line = "";
      } else if (byte !== CR) this.#line += String.fromCharCode(byte);
    }
  }

  #afterLine(line: string): State {
    switch (this.#state) {
      case "status":
        check(/^HTTP\/1\.[01] [1-9]\d\d( |$)/.test(line));
        this.#status = Number(line.slice(9, 12));
        this.#headers = new Map();
        return "header";
      case "header": {
        if (line === "") return this.#status < 200 ? "status" : this.#afterHead();
        const colon = line.indexOf(":");
        check(colon > 0);
        this.#headers.set(line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim());
        return "header";
      }
      case "chunkSize":
        this.#remainingBytes = parseInt(line, 16);
        check(this.#remainingBytes >= 0);
        return this.#remainingBytes === 0 ? "trailer" : "chunk";
      case "chunkEnd":
        check(line === "");
        return "chunkSize";
      default:
        return line === "" ? "done" : "trailer";
    }
  }

  #afterHead(): State {
    const [status, headers] = [this.#status, this.#headers];
    const length = headers.get("content-length");
    check(length === undefined || /^\d+$/.test(length));
    this.#handlers.head({ status, headers });
    if (status === 204 || status === 304) return "done";
    if (headers.has("transfer-encoding")) return "chunkSize";
    this.#remainingBytes = Number(length ?? Infinity);
    return this.#remainingBytes === 0 ? "done" : "body";
  }
}

function check(isValid: boolean): void {
  if (!isValid) throw new SyntaxError("the response is not HTTP/1.1");
}
