/**
 * Client sessions by address: opened when needed, shared, reaped when idle.
 *
 * @module
 */
import { exponentialBackoffMs } from "../../kit/pure/backoff.ts";
import { abortable } from "@std/async";
import type { LivenessMonitor } from "../liveness/monitor.ts";
import { UnreachableError } from "../transport.ts";
import type { Client, Link } from "./client.ts";
import { loadClient } from "./client_for.ts";
import { sameCredentials } from "../tls/credentials.ts";
import type { ResolvedHttp2Options, TlsCredentials } from "./options.ts";
import { Session } from "./session.ts";
import { currentCredentials } from "../tls/current_credentials.ts";

/** Options of {@link SessionPool.acquire}. */
export interface AcquireOptions {
  /** Cancels this wait. The connection attempt continues for other callers. */
  readonly signal?: AbortSignal;
  /** Whether to fail immediately during backoff. */
  readonly respectBackoff?: boolean;
}

interface Entry {
  readonly sessions: Set<Session>;
  connecting: Promise<Session> | undefined;
  failures: number;
  retryAt: number;
}

const FORGET_FAILURES_MS = 60_000;

/** Sessions by address. */
export class SessionPool {
  readonly #options: ResolvedHttp2Options;
  readonly #liveness: LivenessMonitor;
  readonly #entries = new Map<string, Entry>();
  /** All sessions with an open socket, including retired ones. */
  readonly #open = new Set<Session>();
  #client: Promise<Client> | undefined;
  #reaper: ReturnType<typeof setInterval> | undefined;
  #closed = false;

  constructor(
    options: ResolvedHttp2Options,
    liveness: LivenessMonitor,
  ) {
    this.#liveness = liveness;
    this.#options = options;
  }

  /** The number of tracked addresses. */
  get size(): number {
    return this.#entries.size;
  }

  /**
   * Returns a session with capacity for a request, connecting if necessary.
   *
   * @throws {UnreachableError} When connecting fails or times out.
   */
  async acquire(address: string, options: AcquireOptions = {}): Promise<Session> {
    if (this.#closed) throw new UnreachableError(address, "The transport is closed");
    options.signal?.throwIfAborted();
    const entry = this.#entry(address);
    const credentials = this.#credentials();
    for (const session of [...entry.sessions]) {
      if (session.hasResponded) entry.failures = 0;
      if (!sameCredentials(session.credentials, credentials)) session.retire();
      else if (session.available) return session;
    }
    if (options.respectBackoff && performance.now() < entry.retryAt) {
      throw new UnreachableError(
        address,
        `${address} is in backoff after a failed connection attempt`,
      );
    }
    entry.connecting ??= this.#connect(address, entry, credentials).finally(() => {
      entry.connecting = undefined;
    });
    entry.connecting.catch(() => {}); // Every waiter may have been cancelled.
    const { signal } = options;
    return await (signal === undefined ? entry.connecting : abortable(entry.connecting, signal));
  }

  /** Whether the newest session to an address responds to a PING. May never settle, and never rejects. */
  async responds(address: string): Promise<boolean> {
    const entry = this.#entries.get(address);
    await entry?.connecting?.catch(() => {});
    return await [...entry?.sessions ?? []].at(-1)?.responds() ?? false;
  }

  /** Destroys every session. */
  close(): void {
    this.#closed = true;
    clearInterval(this.#reaper);
    this.#reaper = undefined;
    this.#client?.then((client) => client.close(), () => {});
    for (const session of [...this.#open]) session.destroy();
    this.#entries.clear();
  }

  #entry(address: string): Entry {
    let entry = this.#entries.get(address);
    if (entry === undefined) {
      entry = { sessions: new Set(), connecting: undefined, failures: 0, retryAt: 0 };
      this.#entries.set(address, entry);
      this.#startReaping();
    }
    return entry;
  }

  #credentials(): TlsCredentials | undefined {
    return currentCredentials(this.#options.tls);
  }

  async #connect(
    address: string,
    entry: Entry,
    credentials: TlsCredentials | undefined,
  ): Promise<Session> {
    let link: Link;
    try {
      this.#client ??= loadClient(this.#options).then(
        (Class) => new Class(this.#options),
        (error) => {
          this.#client = undefined;
          throw error;
        },
      );
      link = await (await this.#client).connect(address, credentials);
    } catch (error) {
      this.#failed(entry);
      throw error;
    }
    if (this.#closed) {
      link.destroy();
      throw new UnreachableError(address, "The transport is closed");
    }
    this.#entries.set(address, entry);
    const session: Session = new Session(link, {
      credentials,
      pingTimeoutMs: this.#options.pingTimeoutMs,
      firstFrameTimeoutMs: link.lazy
        ? this.#options.connectTimeoutMs + this.#options.packetTimeoutMs
        : this.#options.settingsTimeoutMs,
      watch: (target) => this.#liveness.watch(address, target),
      onIdle: () => this.#trim(),
      onRetired: () => {
        entry.sessions.delete(session);
      },
      onFailed: () => {
        entry.sessions.delete(session);
        this.#failed(entry);
      },
      onClosed: () => {
        this.#open.delete(session);
      },
    });
    entry.sessions.add(session);
    this.#open.add(session);
    session.start();
    return session;
  }

  #trim(): void {
    const { maxIdleSessions } = this.#options;
    if (this.#open.size <= maxIdleSessions) return;
    const idle = [...this.#open].filter((session) => session.isIdle);
    idle.sort((a, b) => b.lastUsedAt - a.lastUsedAt);
    for (const session of idle.slice(maxIdleSessions)) session.retire();
  }

  #failed(entry: Entry): void {
    const { minBackoffMs, maxBackoffMs } = this.#options;
    entry.retryAt = performance.now() +
      exponentialBackoffMs(minBackoffMs, entry.failures++, maxBackoffMs);
  }

  #startReaping(): void {
    if (this.#reaper !== undefined) return;
    const { idleTimeoutMs, pingAfterMs } = this.#options;
    const everyMs = Math.min(15_000, Math.max(10, Math.min(idleTimeoutMs, pingAfterMs) / 4));
    this.#reaper = setInterval(() => this.#reap(performance.now()), everyMs);
    this.#reaper.unref();
  }

  #stopReaping(): void {
    clearInterval(this.#reaper);
    this.#reaper = undefined;
  }

  #reap(now: number): void {
    for (const session of this.#open) {
      if (session.active === 0 && now - session.lastUsedAt >= this.#options.idleTimeoutMs) {
        session.retire();
      } else if (
        session.connections > 0 && now - session.lastActivityAt >= this.#options.pingAfterMs
      ) {
        session.ping();
      }
    }
    for (const [address, entry] of this.#entries) {
      const idle = entry.sessions.size === 0 && entry.connecting === undefined;
      if (idle && now > entry.retryAt + FORGET_FAILURES_MS) this.#entries.delete(address);
    }
    if (this.#open.size === 0 && this.#entries.size === 0) this.#stopReaping();
  }
}
