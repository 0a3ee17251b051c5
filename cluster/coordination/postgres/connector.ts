/**
 * The source of a member's connections.
 *
 * @module
 */
import type { PostgresClient } from "./pool.ts";

/** A connection that one member uses exclusively. */
export interface OpenClient {
  readonly client: Omit<PostgresClient, "release">;
  /** Whether `query()` accepts the query objects of `pg`, and not only text. */
  readonly acceptsPipelines: boolean;
  /** Closes the connection, even if it is stuck in a query. */
  close(): void;
}

/** Opens private connections, or borrows them from the application's pool. */
export interface Connector {
  /** Whether the application has ended the pool that the connections belong to. */
  readonly hasEnded: boolean;
  /** @param signal Cancels the attempt, if that is possible. */
  open(signal: AbortSignal): Promise<OpenClient>;
  /** Reports a connection that stopped responding, since idle ones may be dead too. */
  suspectIdle?(): void;
}
