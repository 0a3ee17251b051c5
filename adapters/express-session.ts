/**
 * A session store for express-session and `@fastify/session`. It imports `express-session`.
 *
 * @module
 */
// deno-lint-ignore-file no-explicit-any -- Each library has its own session type, and users need neither's declarations.
import type { EventEmitter } from "node:events";
import type { ServerResponse } from "node:http";
import { promisify } from "node:util";
import session from "express-session";
import { callGuarded } from "../kit/guard.ts";
import { type Callback, settle, warn } from "./_callbacks.ts";
import { Entries } from "./_entries.ts";
import type { AdapterHost } from "./_host.ts";
import { type AdapterOptions, checkArguments, checkDuration } from "./_options.ts";
import { saveBeforeRedirect } from "./_redirects.ts";

export type { AdapterHost };
export type { AdapterOptions } from "./_options.ts";

/** Options of {@link sessionStore}. */
export interface SessionStoreOptions extends AdapterOptions {
  /** How long an idle session lives if its cookie has no expiry, in ms. @default {86_400_000} */
  readonly ttlMs?: number;
  /**
   * For this long after a write, in ms, requests that leave a session unchanged write nothing. In
   * return an idle session expires up to this much late, and never early. At most a tenth of the
   * session's lifetime is used.
   *
   * @default {1000}
   */
  readonly touchAfterMs?: number;
}

/**
 * The store contract of express-session, with all optional methods. Callbacks take an error first.
 * Without a callback a method returns a promise; its failure is a process warning if nobody awaits it.
 */
export interface SessionStore extends EventEmitter {
  /** Reads a session; `null` if there is none. */
  get(id: string): Promise<any>;
  /** The same with a callback. */
  get(id: string, callback: (error: any, session?: any) => void): void;
  /** Writes a session, and restarts its idle time. One that has ended since it was read is not written back. */
  set(id: string, session: any): Promise<void>;
  /** The same with a callback. */
  set(id: string, session: any, callback?: (error?: any) => void): void;
  /** For `@fastify/session`: replaces a session of this generation, or fails with the `code` `ENOENT`. */
  compareAndSet(id: string, generation: string, session: any): Promise<void>;
  /** The same with a callback. */
  compareAndSet(
    id: string,
    generation: string,
    session: any,
    callback: (error?: any) => void,
  ): void;
  /** Restarts the idle time. It does not bring back a destroyed session. */
  touch(id: string, session: any): Promise<void>;
  /** The same with a callback. */
  touch(id: string, session: any, callback?: (error?: any) => void): void;
  /** Deletes a session. */
  destroy(id: string): Promise<void>;
  /** The same with a callback. */
  destroy(id: string, callback?: (error?: any) => void): void;
  /** Reads all sessions of the cluster, by id. */
  all(): Promise<Record<string, any>>;
  /** The same with a callback. */
  all(callback: (error: any, sessions?: Record<string, any>) => void): void;
  /** Counts the sessions by reading them all. */
  length(): Promise<number>;
  /** The same with a callback. */
  length(callback: (error: any, length?: number) => void): void;
  /** Deletes all sessions. */
  clear(): Promise<void>;
  /** The same with a callback. */
  clear(callback?: (error?: any) => void): void;
  /** Destroys a request's session, and gives it a new one. */
  regenerate(request: any): Promise<void>;
  /** The same with a callback. */
  regenerate(request: any, callback: (error?: any) => void): void;
  /** Reads a session as a `Session` of express-session; `undefined` if there is none. */
  load(id: string): Promise<any>;
  /** The same with a callback. */
  load(id: string, callback: (error: any, session?: any) => void): void;
  /** Inherited from express-session. */
  createSession(request: any, session: any): any;
}

interface SessionData {
  /** Only the session of a request has this method. */
  readonly save?: unknown;
  readonly cookie?: {
    readonly originalMaxAge?: number | null;
    readonly expires?: Date | string | null;
  };
}

interface SessionRequest {
  readonly res?: ServerResponse;
  readonly session?: (SessionData & { readonly id: string }) | null;
}

type Generate = (request: SessionRequest) => void;

/** The entry that a session object was read from or saved to. */
interface Origin {
  readonly id: string;
  readonly json: string;
  readonly expiresAt?: Date | undefined;
}

/** A promise if no callback was given. The overloads of {@link SessionStore} have the exact types. */
type Settled = any;

interface Inherited extends EventEmitter {
  regenerate(request: unknown, callback: Callback<void>): void;
  load(id: string, callback: Callback<object>): void;
  createSession(request: unknown, data: SessionData): object;
}

const BaseStore = session.Store as unknown as new () => Inherited;

/**
 * Creates a session store. Its sessions are in the store `express-session`, unless `name` says
 * otherwise. A session expires when it has been idle for its cookie's `maxAge`, at most
 * `touchAfterMs` late.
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
 * @param cluster A member, a client, a promise or a function: see {@link AdapterHost}.
 * @throws {TypeError | RangeError} When an argument is invalid.
 */
export function sessionStore(
  cluster: AdapterHost,
  options: SessionStoreOptions = {},
): SessionStore {
  const action = "create a session store";
  checkArguments(action, cluster, options, ["ttlMs", "touchAfterMs"]);
  const { ttlMs = 86_400_000, touchAfterMs = 1_000 } = options;
  checkDuration(action, "ttlMs", ttlMs);
  checkDuration(action, "touchAfterMs", touchAfterMs);
  const entries = new Entries<string>(cluster, action, "express-session", options);
  return new ClusterSessionStore(entries, ttlMs, touchAfterMs);
}

/** Sessions are stored as JSON, since the library passes class instances and changes what it reads. */
class ClusterSessionStore extends BaseStore {
  readonly #entries: Entries<string>;
  readonly #defaultTtlMs: number;
  readonly #touchAfterMs: number;
  readonly #origins = new WeakMap<object, Origin | undefined>();
  /** The write that a redirect waited for, while express-session ends that response. */
  readonly #finishedWrites = new Map<SessionData, Promise<void>>();
  readonly #watched = new WeakSet<ServerResponse>();
  #generate: Generate | undefined;

  constructor(entries: Entries<string>, defaultTtlMs: number, touchAfterMs: number) {
    super();
    this.#entries = entries;
    this.#defaultTtlMs = defaultTtlMs;
    this.#touchAfterMs = touchAfterMs;
  }

  /** express-session assigns this function, and calls it for each request that gets a new session. */
  get generate(): Generate | undefined {
    return this.#generate;
  }

  set generate(generate: Generate) {
    this.#generate = (request) => {
      generate.call(this, request);
      this.#watchResponse(request);
    };
  }

  get(id: string, callback?: Callback<SessionData | null>): Settled {
    return settle(callback, async () => {
      // express-session sends a response's headers before its write has been committed, so the
      // leader confirms a miss.
      const entry = await this.#entries.entry(id, { awaitsPendingWrites: true });
      if (entry === undefined) return null;
      const data = JSON.parse(entry.value);
      this.#origins.set(data, { id, json: entry.value, expiresAt: entry.expiresAt });
      return data;
    });
  }

  override createSession(request: SessionRequest, data: SessionData): object {
    const created = super.createSession(request, data);
    this.#origins.set(created, this.#origins.get(data));
    this.#watchResponse(request);
    return created;
  }

  set(id: string, data: SessionData, callback?: Callback<void>): Settled {
    return settle(callback, () => this.#finishedWrites.get(data) ?? this.#write(id, data));
  }

  compareAndSet(
    id: string,
    generation: string,
    data: SessionData,
    callback?: Callback<void>,
  ): Settled {
    return settle(callback, async () => {
      const [json, ttlMs] = [JSON.stringify(data), this.#withSlack(this.#ttlMs(data))];
      const matches = (old: string) =>
        (JSON.parse(old).__fastifySessionMetadata?.generation ?? id) === generation;
      if (await this.#entries.replaceIf(id, json, ttlMs, matches)) return;
      const error = new Error("Cannot save a session as it has ended or was regenerated");
      throw Object.assign(error, { code: "ENOENT" });
    });
  }

  touch(id: string, data: SessionData, callback?: Callback<void>): Settled {
    return settle(callback, () => {
      const ttlMs = this.#ttlMs(data);
      const expiresAt = this.#origins.get(data)?.expiresAt;
      const leftMs = expiresAt === undefined ? NaN : this.#entries.remainingMs(expiresAt);
      // Calling back synchronously also spares express-session from splitting the response.
      if (leftMs >= ttlMs && leftMs <= this.#withSlack(ttlMs)) return undefined;
      return this.#entries.touch(id, this.#withSlack(ttlMs));
    });
  }

  destroy(id: string, callback?: Callback<void>): Settled {
    return settle(callback, () => this.#entries.delete(id));
  }

  all(callback?: Callback<Record<string, SessionData>>): Settled {
    return settle(callback, async () => {
      const sessions = Object.create(null);
      for await (const [id, json] of this.#entries.list()) sessions[id] = JSON.parse(json);
      return sessions;
    });
  }

  length(callback?: Callback<number>): Settled {
    return settle(callback, async () => {
      let count = 0;
      for await (const _ of this.#entries.list()) count++;
      return count;
    });
  }

  clear(callback?: Callback<void>): Settled {
    return settle(callback, () => this.#entries.clear());
  }

  override regenerate(request: unknown, callback?: Callback<void>): Settled {
    if (typeof callback === "function") return super.regenerate(request, callback);
    return settle(undefined, () => promisify(super.regenerate).call(this, request));
  }

  override load(id: string, callback?: Callback<object>): Settled {
    if (typeof callback === "function") return super.load(id, callback);
    return settle(undefined, () => promisify(super.load).call(this, id));
  }

  async #write(id: string, data: SessionData): Promise<void> {
    const [json, ttlMs] = [JSON.stringify(data), this.#withSlack(this.#ttlMs(data))];
    const wasStored = this.#origins.get(data)?.id === id;
    if (wasStored) await this.#entries.replace(id, json, ttlMs);
    else await this.#entries.set(id, json, ttlMs);
    if (wasStored || typeof data.save === "function") this.#origins.set(data, { id, json });
  }

  #watchResponse(request: SessionRequest): void {
    const response = request.res;
    // Only once, so that the `end` hooks of later middleware run before the write.
    if (response === undefined || this.#watched.has(response)) return;
    this.#watched.add(response);
    saveBeforeRedirect(response, (send) => {
      const data = request.session;
      if (typeof data?.id !== "string" || !this.#isChanged(data)) return false;
      const write = this.#write(data.id, data);
      // express-session now calls `set`, which reports this outcome. A second write could undo
      // the changes of the request that follows the redirect.
      const release = (): void => {
        this.#finishedWrites.set(data, write);
        callGuarded(send, (error) => {
          warn(error);
          response.destroy();
        });
        this.#finishedWrites.delete(data);
      };
      write.then(release, release);
      return true;
    });
  }

  #isChanged(data: SessionData): boolean {
    const content = (of: SessionData): string => JSON.stringify({ ...of, cookie: undefined });
    try {
      return content(data) !== content(JSON.parse(this.#origins.get(data)?.json ?? "{}"));
    } catch {
      // express-session throws the same error, once. If this hook threw first, that would happen
      // in Express's final handler, where nothing catches it.
      return false;
    }
  }

  /** `touch` does not rewrite the stored `expires`, so a live session's may be in the past. */
  #ttlMs({ cookie }: SessionData): number {
    if (typeof cookie?.originalMaxAge === "number") return cookie.originalMaxAge;
    return cookie?.expires ? new Date(cookie.expires).getTime() - Date.now() : this.#defaultTtlMs;
  }

  #withSlack(ttlMs: number): number {
    return ttlMs + Math.min(this.#touchAfterMs, ttlMs / 10);
  }
}
