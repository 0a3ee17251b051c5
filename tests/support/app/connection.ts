/**
 * A minimal HTTP/1.1 client. The load generator shares the processors with the servers, and
 * `node:http` would cost about as much as they do.
 *
 * @module
 */
import { connect, type Socket } from "node:net";

/** A response, undecoded. */
export interface Reply {
  readonly status: number;
  readonly head: string;
  readonly body: string;
}

/** Node closes a connection that has been idle for 5 s, which could cross a request. */
const MAX_IDLE_MS = 4_500;

/** One keep-alive connection with one request at a time. Requests are ASCII; responses need a `Content-Length`. */
export class Connection implements Disposable {
  readonly #port: number;
  #socket: Socket | undefined;
  #pending: PromiseWithResolvers<Reply> | undefined;
  #received = "";
  #respondedMs = Infinity;

  constructor(port: number) {
    this.#port = port;
  }

  /** Sends a POST if there is a body, else a GET. It never retries. */
  send(path: string, cookie: string, body?: object): Promise<Reply> {
    const json = body === undefined ? "" : JSON.stringify(body);
    const content = json && `Content-Type: application/json\r\nContent-Length: ${json.length}\r\n`;
    if (performance.now() - this.#respondedMs > MAX_IDLE_MS) {
      this.#socket?.removeAllListeners("close").destroy();
      this.#socket = undefined;
    }
    this.#pending = Promise.withResolvers();
    (this.#socket ??= this.#open()).write(
      `${
        json ? "POST" : "GET"
      } ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nCookie: ${cookie}\r\n${content}\r\n${json}`,
    );
    return this.#pending.promise;
  }

  /** Returns the session's cookie. */
  async logIn(user: string): Promise<string> {
    const { status, head } = await this.send("/login", "", { user });
    if (status !== 200) throw new Error(`The login failed with status ${status}`);
    return /^set-cookie: ([^;]+)/im.exec(head)![1]!;
  }

  [Symbol.dispose](): void {
    this.#socket?.destroy();
  }

  #open(): Socket {
    this.#received = "";
    let cause: unknown;
    return connect({ host: "127.0.0.1", port: this.#port, noDelay: true })
      .on("data", (chunk) => this.#receive(chunk.toString("latin1")))
      .on("error", (error) => cause = error)
      .on("close", () => {
        this.#socket = undefined;
        this.#pending?.reject(new Error(`The connection to port ${this.#port} closed`, { cause }));
      });
  }

  #receive(text: string): void {
    const headEnd = (this.#received += text).indexOf("\r\n\r\n");
    if (headEnd < 0) return;
    const [head, body] = [this.#received.slice(0, headEnd), this.#received.slice(headEnd + 4)];
    if (body.length < Number(/^content-length: (\d+)/im.exec(head)?.[1])) return;
    this.#received = "";
    this.#respondedMs = performance.now();
    this.#pending?.resolve({ status: Number(head.slice(9, 12)), head, body });
  }
}
