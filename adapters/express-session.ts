/**
 * A session store for express-session and `@fastify/session`. It imports `express-session`.
 *
 * @module
 */
// deno-lint-ignore-file no-explicit-any -- Each library has its own session type, and users need neither's declarations.
import type { EventEmitter } from "node:events";
import process from "node:process";
// @ts-types="@types/express-session"
import session from "express-session";
import type { Cluster } from "../cluster/mod.ts";
import { callGuarded } from "../kit/guard.ts";
import { misuse } from "../kit/pure/options.ts";
import { type AdapterOptions, checkArguments, Entries } from "./_entries.ts";

export type { AdapterOptions } from "./_entries.ts";

/** Options of {@link sessionStore}. */
export interface SessionStoreOptions extends AdapterOptions {
  /** How long an idle session lives if its cookie has no expiry, in ms. @default {86_400_000} */
  readonly ttlMs?: number;
}

/** The store contract of express-session, with all optional methods. Callbacks take an error first. */
export interface SessionStore extends EventEmitter {
  /** Reads a session; `null` if there is none. */
  get(id: string, callback: (error: any, session?: any) => void): void;
  /** Writes a session, and restarts its idle time. */
  set(id: string, session: any, callback?: (error?: any) => void): void;
  /** Restarts the idle time. It does not bring back a destroyed session. */
  touch(id: string, session: any, callback?: (error?: any) => void): void;
  /** Deletes a session. */
  destroy(id: string, callback?: (error?: any) => void): void;
  /** Reads all sessions of the cluster, by id. */
  all(callback: (error: any, sessions?: Record<string, any>) => void): void;
  /** Counts the sessions by reading them all. */
  length(callback: (error: any, length?: number) => void): void;
  /** Deletes all sessions. */
  clear(callback?: (error?: any) => void): void;
  /** Inherited from express-session. */
  regenerate(request: any, callback: (error?: any) => void): void;
  /** Inherited from express-session. */
  load(id: string, callback: (error: any, session?: any) => void): void;
  /** Inherited from express-session. */
  createSession(request: any, session: any): any;
}

type Callback<T> = (error: unknown, result?: T) => void;

/**
 * Creates a session store. Its sessions are in the store `express-session`, unless `name` says
 * otherwise. A session expires when it has been idle for its cookie's `maxAge`.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { sessionStore } from "@ck/cluster/adapters/express-session";
 * import session from "express-session";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const middleware = session({
 *   store: sessionStore(cluster),
 *   secret: "the same on every copy",
 *   cookie: { maxAge: 30 * 60_000 },
 *   resave: false,
 *   saveUninitialized: false,
 * });
 * ```
 *
 * @throws {TypeError | RangeError} When an argument is invalid.
 */
export function sessionStore(cluster: Cluster, options: SessionStoreOptions = {}): SessionStore {
  const action = "create a session store";
  checkArguments(action, cluster, options, ["ttlMs"]);
  const { ttlMs = 86_400_000 } = options;
  if (typeof ttlMs !== "number" || !(ttlMs > 0)) {
    throw new RangeError(misuse(action, "'ttlMs' must be a number above 0", ttlMs));
  }
  return new ClusterSessionStore(new Entries(cluster, "express-session", options), ttlMs);
}

/** Sessions are stored as JSON, since the library passes class instances and changes what it reads. */
class ClusterSessionStore extends session.Store {
  readonly #entries: Entries<string>;
  readonly #defaultTtlMs: number;

  constructor(entries: Entries<string>, defaultTtlMs: number) {
    super();
    this.#entries = entries;
    this.#defaultTtlMs = defaultTtlMs;
  }

  get(id: string, callback: Callback<session.SessionData | null>): void {
    settle(callback, async () => JSON.parse(await this.#entries.get(id) ?? "null"));
  }

  set(id: string, data: session.SessionData, callback?: Callback<void>): void {
    settle(callback, () => this.#entries.set(id, JSON.stringify(data), this.#ttlMs(data)));
  }

  override touch(id: string, data: session.SessionData, callback?: Callback<void>): void {
    settle(callback, async () => void await this.#entries.touch(id, this.#ttlMs(data)));
  }

  destroy(id: string, callback?: Callback<void>): void {
    settle(callback, () => this.#entries.delete(id));
  }

  override all(callback: Callback<Record<string, session.SessionData>>): void {
    settle(callback, async () => {
      const sessions = Object.create(null);
      for await (const [id, json] of this.#entries.list()) sessions[id] = JSON.parse(json);
      return sessions;
    });
  }

  override length(callback: Callback<number>): void {
    settle(callback, async () => {
      let count = 0;
      for await (const _ of this.#entries.list()) count++;
      return count;
    });
  }

  override clear(callback?: Callback<void>): void {
    settle(callback, () => this.#entries.clear());
  }

  /** `touch` does not rewrite the stored `expires`, so a live session's may be in the past. */
  #ttlMs({ cookie }: session.SessionData): number {
    if (typeof cookie?.originalMaxAge === "number") return cookie.originalMaxAge;
    return cookie?.expires ? new Date(cookie.expires).getTime() - Date.now() : this.#defaultTtlMs;
  }
}

/** Calls back once. An error that no callback takes, or that one throws, becomes a process warning. */
function settle<T>(callback: Callback<T> | undefined, work: () => Promise<T>): void {
  const warn = (error: unknown) => process.emitWarning(error instanceof Error ? error : `${error}`);
  const fail = (error: unknown) => callGuarded(() => (callback ?? warn)(error), warn);
  callGuarded(
    () => work().then((result) => callGuarded(() => callback?.(null, result), warn)),
    fail,
  );
}
