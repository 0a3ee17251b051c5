/** Below the idle timeouts of common proxies (30 to 60 s). A client has one interval to respond. */
export const PING_INTERVAL_MS = 25_000;

/** The socket operations that a {@link Heartbeat} needs. */
export interface Pingable {
  ping(): void;
  /** Closes without a closing handshake. */
  terminate(): void;
  bufferedBytes(): number;
}

/** Pings a client, and disconnects it if there is no activity between two pings. */
export class Heartbeat {
  readonly #timer: ReturnType<typeof setInterval>;
  #wasActive = true;
  #bufferedBytes = 0;

  constructor(socket: Pingable) {
    this.#timer = setInterval(() => this.#check(socket), PING_INTERVAL_MS);
  }

  recordActivity(): void {
    this.#wasActive = true;
  }

  /** Call it when the socket has closed. */
  stop(): void {
    clearInterval(this.#timer);
  }

  #check(socket: Pingable): void {
    // A ping waits behind earlier data, so reading that data counts as well.
    const bufferedBytes = socket.bufferedBytes();
    if (!this.#wasActive && bufferedBytes >= this.#bufferedBytes) return socket.terminate();
    this.#wasActive = false;
    this.#bufferedBytes = bufferedBytes;
    socket.ping();
  }
}
