/**
 * One client session and its streams.
 *
 * @module
 */
import { timeout } from "../../kit/scheduling/system_timeouts.ts";
import type { Watch, Watched } from "../liveness/monitor.ts";
import type { Link, PacketRequest, StreamRequest } from "./client.ts";
import { ResetBudget } from "./resets.ts";
import type { TlsCredentials } from "./options.ts";

const DRAIN_TIMEOUT_MS = 30_000;
const GRACE_MS = 1_000;

/** Options of {@link Session}. */
export interface SessionOptions {
  /** Certificates it was opened with. */
  readonly credentials: TlsCredentials | undefined;
  /** Timeout for a PING response. */
  readonly pingTimeoutMs: number;
  /** Timeout for the peer's first frame, from connecting or from a lazy link's first request. */
  readonly firstFrameTimeoutMs: number;
  /** Starts to watch the session for a stall. */
  readonly watch: (target: Watched) => Watch;
  /** Called whenever its last stream has ended. */
  readonly onIdle: () => void;
  /** Called once, when the session has closed. */
  readonly onClosed: () => void;
  /** Called once, before `onClosed`, if the session failed before the peer sent anything. */
  readonly onFailed: () => void;
  /** Called once, when the session stops accepting requests and starts draining. */
  readonly onRetired: () => void;
}

/** A connected session. It retires on GOAWAY, and closes after its last stream. */
export class Session {
  /** `performance.now()` when it last carried a request. */
  lastUsedAt: number = performance.now();
  /** `performance.now()` when data last arrived from the peer. */
  lastActivityAt: number = performance.now();
  /** Whether the peer has sent anything. An accepted socket alone does not prove liveness. */
  hasResponded = false;
  /** Open connections, without POSTs of packets. */
  connections = 0;
  /** The timeout that ended the session, if any. */
  timedOutAfterMs: number | undefined;
  readonly #link: Link;
  readonly #options: SessionOptions;
  readonly #resets = new ResetBudget();
  /** Only while a stream is open or a request has had no response, so that an idle session sends nothing. */
  #watch: Watch | undefined;
  #response: Promise<boolean> | undefined;
  #active = 0;
  #retired = false;
  #pinging = false;
  #failed = false;
  #isReleased = false;
  #opening: ReturnType<typeof setTimeout> | undefined;
  readonly #timers = new Set<ReturnType<typeof setTimeout>>();

  constructor(link: Link, options: SessionOptions) {
    this.#link = link;
    this.#options = options;
  }

  /** Subscribes to the link's events. Call once, after the pool has registered the session. */
  start(): void {
    this.#link.listen({
      onActivity: () => this.recordActivity(),
      onRetired: () => this.retire(),
      onClosed: () => {
        this.#isReleased = true;
        this.#watch?.stop();
        for (const timer of this.#timers) clearTimeout(timer);
        this.#timers.clear();
        this.retire();
        if (!this.hasResponded && !this.#link.lazy) this.#fail();
        this.#options.onClosed();
      },
    });
    if (!this.#link.lazy) this.#awaitFirstFrame();
  }

  /** Certificates it was opened with. */
  get credentials(): TlsCredentials | undefined {
    return this.#options.credentials;
  }

  /** Streams open now. */
  get active(): number {
    return this.#active;
  }

  /** Whether it is established, and only waits for another request. */
  get isIdle(): boolean {
    return this.hasResponded && !this.#retired && this.#active === 0;
  }

  /** Whether one more request may be opened on it. */
  get available(): boolean {
    return !this.#retired && !this.#link.ended && this.#active < this.#link.maxStreams &&
      this.#resets.allow(this.#active + 1, performance.now());
  }

  /** Records that the peer is alive. */
  recordActivity(): void {
    this.hasResponded = true;
    this.lastActivityAt = performance.now();
    clearTimeout(this.#opening);
    this.#watch?.received();
    this.#unwatchIfIdle();
  }

  /** Records a write to one of its streams. */
  recordWrite(): void {
    this.#watch?.sent();
  }

  /**
   * POSTs a body.
   *
   * @throws {Error} When the session ended since it was acquired; nothing was sent.
   */
  post(path: string, body: Uint8Array): PacketRequest {
    const posted = this.#begin(() => this.#link.post(path, body));
    posted.result.then(({ status, cancelled, lost }) => {
      this.#done(status, cancelled, lost, cancelled);
    });
    return posted;
  }

  /**
   * Opens a POST that becomes a connection.
   *
   * @throws {Error} When the session ended since it was acquired; nothing was sent.
   */
  call(path: string): StreamRequest {
    const request = this.#begin(() => this.#link.call(path));
    Promise.all([request.result, request.closed]).then(([{ status, cancelled, lost }, reset]) => {
      this.#done(status, cancelled, lost, reset);
    });
    request.result.then(({ status }) => status > 0 && this.recordActivity());
    return request;
  }

  /** Whether the peer responds to a PING, which concurrent callers share. May never settle. */
  responds(): Promise<boolean> {
    return this.#response ??= this.#link.ping().then((isAlive) => {
      this.#response = undefined;
      if (isAlive) this.recordActivity();
      return isAlive;
    });
  }

  /** Sends a PING and destroys the session if it times out. */
  ping(): void {
    // A separate timeout applies until the peer's first frame.
    if (this.#pinging || this.#link.ended || !this.hasResponded) return;
    this.#pinging = true;
    const timer = this.#later(this.#options.pingTimeoutMs, () => {
      this.timedOutAfterMs = this.#options.pingTimeoutMs;
      this.destroy();
    });
    this.#link.ping().then((alive) => {
      clearTimeout(timer);
      this.#timers.delete(timer);
      this.#pinging = false;
      if (alive) this.recordActivity();
      else this.destroy();
    });
  }

  /** Stops accepting requests, and closes after the last one or the drain timeout. */
  retire(): void {
    if (this.#retired) return;
    this.#retired = true;
    this.#options.onRetired();
    if (this.#isReleased) return;
    if (this.#active === 0) this.#end();
    else this.#later(DRAIN_TIMEOUT_MS, () => this.destroy());
  }

  /** Resets all streams and closes the socket. */
  destroy(): void {
    this.retire();
    this.#link.destroy();
  }

  #begin<T>(open: () => T): T {
    let opened: T;
    try {
      opened = open();
    } catch (error) {
      if (!this.hasResponded) this.#fail();
      throw error;
    }
    this.#active++;
    this.#watch ??= this.#options.watch({
      // After a GOAWAY it cannot ping, and the drain timeout ends it.
      ping: () => void (this.#link.ended ? this.#watch?.stop() : this.responds()),
      replace: () => {
        this.timedOutAfterMs = Math.round(performance.now() - this.lastActivityAt);
        this.destroy();
      },
    });
    this.#watch.sent();
    this.lastUsedAt = performance.now();
    if (this.#link.lazy) this.#awaitFirstFrame();
    return opened;
  }

  #awaitFirstFrame(): void {
    if (this.hasResponded || this.#isReleased) return;
    this.#opening ??= this.#later(this.#options.firstFrameTimeoutMs, () => {
      this.timedOutAfterMs = this.#options.firstFrameTimeoutMs;
      this.#fail();
    });
  }

  #done(status: number, cancelled: boolean, lost: boolean, reset: boolean): void {
    if (reset) this.#resets.add(performance.now());
    this.#active--;
    // A stream that was reset may have received its status long ago.
    if (status > 0 && !reset) this.recordActivity();
    else if (!this.hasResponded && !cancelled) this.#fail();
    else if (lost) this.retire();
    this.#unwatchIfIdle();
    if (this.#retired && this.#active === 0) this.#end();
    else if (this.isIdle) this.#options.onIdle();
  }

  #unwatchIfIdle(): void {
    if (this.#active > 0 || this.#watch?.isUnanswered) return;
    this.#watch?.stop();
    this.#watch = undefined;
  }

  #fail(): void {
    if (this.#failed) return;
    this.#failed = true;
    this.#options.onFailed();
    this.destroy();
  }

  #end(): void {
    if (this.#isReleased) return;
    this.#link.close();
    this.#later(GRACE_MS, () => this.#link.destroy());
  }

  #later(afterMs: number, act: () => void): ReturnType<typeof setTimeout> {
    const timer = timeout(afterMs, () => {
      this.#timers.delete(timer);
      act();
    });
    this.#timers.add(timer);
    return timer;
  }
}
