/**
 * Chooses the HTTP version for each peer. HTTP/2 is the default, since Go's ckit speaks
 * nothing else. HTTP/1.1 is used where HTTP/2 fails, and is tried first for
 * connections with `lowLatency` or `longLived`.
 *
 * @module
 */
import { trimOldest } from "../../kit/pure/trim_oldest.ts";
import type { Counters } from "../_counters.ts";
import type { DialScope } from "../conn/outbound_conns.ts";
import { mayLackHttp2, NoHttp2ClientError, VersionError } from "../http2/connect_failure.ts";
import type { ResolvedHttp2Options } from "../http2/options.ts";
import type { LivenessMonitor } from "../liveness/monitor.ts";
import { type Conn, UnreachableError } from "../transport.ts";
import type { Http1Client } from "./client.ts";
import { BODY_CONSUMED } from "./protocol.ts";
import { loadModule } from "../../kit/load_module.ts";

/** An HTTP/2 stream without a status after this long may be held by middleware that reads bodies whole. */
const STALL_MS = 300;
/** Delay before retrying HTTP/1.1 with a peer that refused it and may since have been upgraded. */
const HTTP2_ONLY_MS = 30_000;
const MAX_PEERS = 4_096;

/** The traffic that uses HTTP/1.1 to a peer, or the time until which HTTP/1.1 is avoided. */
type Choice = "everything" | "connections" | number;

/** The HTTP/2 half of a transport. */
export interface Http2Side {
  /** Opens a connection. `cancel` ends only the dialling. */
  dial(to: string, scope: DialScope, cancel: AbortSignal): Promise<Conn>;
  /** Whether the peer's session responds to a PING. May never settle. */
  responds(to: string): Promise<boolean>;
}

/** Tracks each peer's HTTP version and falls back to the other on failure. */
export class Negotiator {
  readonly #options: ResolvedHttp2Options;
  readonly #counters: Counters;
  readonly #liveness: LivenessMonitor;
  readonly #http2: Http2Side;
  readonly #choices = new Map<string, Choice>();
  #client: Promise<Http1Client> | undefined;
  #isClosed = false;

  constructor(
    options: ResolvedHttp2Options,
    counters: Counters,
    liveness: LivenessMonitor,
    http2: Http2Side,
  ) {
    this.#liveness = liveness;
    this.#options = options;
    this.#counters = counters;
    this.#http2 = http2;
  }

  /** Whether a peer is known to lack HTTP/2. */
  needsHttp1(to: string): boolean {
    return this.#choices.get(to) === "everything";
  }

  /** Posts packets to a peer that seems to lack HTTP/2. Resolves to whether they were delivered. */
  async sendHttp1(to: string, body: Uint8Array): Promise<boolean> {
    const status = await this.#post(to, body);
    if (status === 200 || status === 503) this.#choose(to, "everything");
    else this.#choices.delete(to);
    return status === 200;
  }

  dial(to: string, scope: DialScope, prefersHttp1: boolean): Promise<Conn> {
    const choice = this.#choices.get(to) ?? 0;
    return typeof choice === "string" || (prefersHttp1 && performance.now() >= choice)
      ? this.#http1First(to, scope)
      : this.#http2First(to, scope);
  }

  close(): void {
    this.#isClosed = true;
    this.#client?.then((client) => client.close(), () => {});
  }

  async #http1First(to: string, scope: DialScope): Promise<Conn> {
    try {
      return await this.#dialHttp1(to, scope);
    } catch (error) {
      const status = statusOf(error);
      const isDown = error instanceof UnreachableError && status === undefined;
      if (scope.signal.aborted || isDown || status === 503 || status === BODY_CONSUMED) throw error;
      const conn = await this.#http2.dial(to, scope, scope.signal).catch((second) => {
        throw status !== undefined && mayLackHttp2(second) ? error : second;
      });
      this.#choose(to, performance.now() + HTTP2_ONLY_MS);
      return conn;
    }
  }

  async #http2First(to: string, scope: DialScope): Promise<Conn> {
    const attempt = new AbortController();
    const abort = () => attempt.abort(scope.signal.reason);
    scope.signal.addEventListener("abort", abort);
    let isSettled = false;
    const probe = async (): Promise<void> => {
      // A dead session is about to be replaced, and says nothing about the server.
      if (!await this.#http2.responds(to) || isSettled) return;
      // A peer that is only busy responds to both at about the same time.
      const status = await this.#post(to, new Uint8Array());
      // Peers that speak only HTTP/2 respond with 404, and their stream may yet open.
      if (status === 0 || status === 404 || isSettled) return;
      const stalled =
        `${to} holds back streams: mount routes() before middleware that reads bodies`;
      timer = setTimeout(() => attempt.abort(new VersionError(to, stalled)), STALL_MS);
    };
    // A failed probe says nothing, and the dial has its own timeout.
    let timer = setTimeout(() => probe().catch(() => {}), STALL_MS);
    try {
      return await this.#http2.dial(to, scope, attempt.signal).finally(() => {
        isSettled = true;
        clearTimeout(timer);
        scope.signal.removeEventListener("abort", abort);
      });
    } catch (error) {
      if (scope.signal.aborted || !mayLackHttp2(error)) throw error;
      const choice = attempt.signal.aborted ? "connections" : "everything";
      const conn = await this.#dialHttp1(to, scope).catch((second) => {
        if (statusOf(second) === 503) this.#choose(to, choice);
        const saysMore = statusOf(second) !== undefined || error instanceof NoHttp2ClientError;
        throw scope.signal.aborted || saysMore ? second : error;
      });
      this.#choose(to, choice);
      return conn;
    }
  }

  async #dialHttp1(to: string, scope: DialScope): Promise<Conn> {
    return await (await this.#load(to)).dial(to, scope);
  }

  #post(to: string, body: Uint8Array): Promise<number> {
    return this.#load(to).then((client) => client.send(to, body), () => 0);
  }

  #load(to: string): Promise<Http1Client> {
    if (this.#isClosed) return Promise.reject(new UnreachableError(to, "The transport is closed"));
    this.#client ??= loadModule("transport/http1/client", () => import("./client.ts")).then((
      { Http1Client },
    ) => Http1Client.create(this.#options, this.#counters, this.#liveness)).catch((error) => {
      this.#client = undefined;
      throw error;
    });
    return this.#client;
  }

  #choose(to: string, choice: Choice): void {
    trimOldest(this.#choices.set(to, choice), MAX_PEERS);
  }
}

function statusOf(error: unknown): number | undefined {
  return error instanceof UnreachableError ? error.status : undefined;
}
