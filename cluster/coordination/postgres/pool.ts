/**
 * The part of the `pg` package that the strategy uses, so that it needs no dependency on it.
 *
 * @module
 */

/** A connection that is checked out of a {@link PostgresPool}. */
export interface PostgresClient {
  /** Runs statements as one simple query. */
  query(text: string): Promise<unknown>;
  /** Returns the connection to its pool, or closes it. */
  release(destroy?: boolean): void;
  /** Listens for the loss of the connection. */
  on(event: "error", listener: (error: Error) => void): unknown;
  /** Removes a listener. */
  off?(event: "error", listener: (error: Error) => void): unknown;
}

/** A `Pool` of the `pg` package, version 8, or an object that behaves like one. */
export interface PostgresPool {
  /** Checks out a connection. */
  connect(): Promise<PostgresClient>;
  /** Listens for the loss of idle connections. */
  on(event: "error", listener: (error: Error) => void): unknown;
  /** Removes a listener. */
  off(event: "error", listener: (error: Error) => void): unknown;
  /** The number of open connections. */
  readonly totalCount: number;
  /** The number of open connections that are not checked out. */
  readonly idleCount?: number;
  /** Whether `end()` was called. */
  readonly ending?: boolean;
  /** The pool's configuration. */
  readonly options?: {
    readonly connectionString?: string | undefined;
    readonly host?: string | undefined;
    readonly port?: number | undefined;
    readonly max?: number | undefined;
  };
}

/** A `Client` of the `pg` package. That of `pg-native` has no `connection`. */
export interface PgClient extends Omit<PostgresClient, "release"> {
  readonly connection?: {
    readonly stream: { destroy(): void; once(event: "finish", listener: () => void): unknown };
  };
  /** The TLS settings, from the options, the URL or `PGSSLMODE`. */
  readonly ssl?: unknown;
  connect(): Promise<unknown>;
  end(): Promise<void>;
}

/** The members with which a `pg.Pool` opens its connections. */
export interface PgPool extends PostgresPool {
  readonly Client: new (options: object) => PgClient;
  readonly options: NonNullable<PostgresPool["options"]> & {
    readonly onConnect?: (client: PgClient) => unknown;
    readonly verify?: (client: PgClient, done: (error?: Error) => void) => void;
  };
  rawListeners(event: "connect" | "remove"): readonly ((client: PgClient) => unknown)[];
}

/**
 * Whether a pool is a `pg.Pool`, of any copy of that package. One whose `connect()` is overridden is
 * not, since that may choose the server or prepare the session.
 */
export function isPgPool(pool: PostgresPool): pool is PgPool {
  let base: PostgresPool | null = pool;
  while (base !== null && !Object.hasOwn(base, "newClient")) base = Object.getPrototypeOf(base);
  return pool.connect === base?.connect && typeof (pool as PgPool).Client === "function";
}
