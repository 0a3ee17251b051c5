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
}

/** A `Pool` of the `pg` package, version 8. */
export interface PostgresPool {
  /** Checks out a connection. */
  connect(): Promise<PostgresClient>;
  /** Listens for the loss of idle connections. */
  on(event: "error", listener: (error: Error) => void): unknown;
  /** Removes a listener. */
  off(event: "error", listener: (error: Error) => void): unknown;
  /** The number of open connections. */
  readonly totalCount: number;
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
