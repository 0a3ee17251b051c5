/**
 * One connection that stays checked out while it is in use, so that the application's queries cannot
 * starve lease renewals by exhausting the pool.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Clock } from "../../kit/clock.ts";
import { KeyValueError } from "../external/key_value.ts";
import { isStatementFailure } from "./failures.ts";
import type { PostgresClient, PostgresPool } from "./pool.ts";
import { CHECKOUT } from "./statements.ts";

/** Options of {@link Connection}. */
export interface ConnectionOptions {
  readonly pool: PostgresPool;
  readonly clock: Clock;
  /** The connection is released after this long without a query. */
  readonly idleMs: number;
}

/** After a blocked event loop, timers fire before a response that has arrived is read. */
const GRACE_MS = 20;

/** Runs queries one at a time, and reconnects on demand. */
export class Connection {
  /** The role that the application had set on the latest connection. */
  inheritedRole: string | undefined;
  /** The number of connections so far. */
  checkouts: number = 0;
  readonly #options: ConnectionOptions;
  readonly #closed = new AbortController();
  #client: PostgresClient | undefined;
  #isPrepared = false;
  /** A checkout cannot be cancelled, so later queries share it instead of queueing more. */
  #checkout: Promise<PostgresClient> | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #cancelIdle: () => void = () => {};

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  /**
   * @param signal Stops the wait. A query that was already sent continues.
   * @throws What `pg` throws, or a {@link KeyValueError} after `timeoutMs`.
   */
  query(text: string, timeoutMs: number, signal?: AbortSignal): Promise<unknown> {
    const result = this.#queue.then(() => {
      signal?.throwIfAborted();
      return this.#run(text, timeoutMs);
    });
    this.#queue = result.catch(() => {});
    return signal ? abortable(result, signal) : result;
  }

  /** Closes the connection once the queued queries have ended. The next query gets another. */
  replace(): void {
    this.#queue = this.#queue.then(() => this.#release(this.#client));
  }

  close(): void {
    this.#closed.abort();
    this.#release(this.#client);
  }

  async #run(text: string, timeoutMs: number): Promise<unknown> {
    if (this.#options.pool.ending || this.#closed.signal.aborted) {
      this.#release(this.#client);
      throw new KeyValueError(
        "refused",
        "PostgreSQL's pool has ended: call pool.end() only after cluster.close()",
      );
    }
    const client = this.#client ?? await this.#within(
      timeoutMs,
      this.#checkout ??= this.#checkOut().finally(() => this.#checkout = undefined),
      "gives no connection: it may be paused or unreachable, or the pool is exhausted",
    );
    this.#cancelIdle();
    try {
      const silence = "does not answer: it may be paused, overloaded or unreachable";
      if (!this.#isPrepared) {
        const results = await this.#within(timeoutMs, client.query(CHECKOUT), silence) as readonly {
          readonly rows: readonly { readonly role: string | null }[];
        }[];
        this.inheritedRole = results.at(-1)!.rows[0]!.role ?? undefined;
        this.#isPrepared = true;
      }
      return await this.#within(timeoutMs, client.query(text), silence);
    } catch (error) {
      if (!this.#isPrepared || !isStatementFailure(error)) this.#release(client);
      throw error;
    } finally {
      this.#releaseWhenIdle();
    }
  }

  async #checkOut(): Promise<PostgresClient> {
    const client = this.#client = await this.#options.pool.connect();
    this.checkouts++;
    this.#isPrepared = false;
    client.on("error", () => this.#release(client));
    if (this.#closed.signal.aborted) this.#release(client);
    this.#releaseWhenIdle();
    return client;
  }

  #releaseWhenIdle(): void {
    const { clock, idleMs } = this.#options;
    const client = this.#client;
    if (client) this.#cancelIdle = clock.setTimer(idleMs, () => this.#release(client));
  }

  /** Closes the connection, since it may be stuck in a query, and has this object's listener. */
  #release(client: PostgresClient | undefined): void {
    if (client === undefined || client !== this.#client) return;
    this.#client = undefined;
    this.#cancelIdle();
    client.release(true);
  }

  #within<T>(timeoutMs: number, promise: Promise<T>, meaning: string): Promise<T> {
    const { clock } = this.#options;
    const late = Promise.withResolvers<never>();
    const fail = () =>
      late.reject(new KeyValueError("away", `PostgreSQL ${meaning} (waited ${timeoutMs} ms)`));
    let cancel = clock.setTimer(timeoutMs, () => cancel = clock.setTimer(GRACE_MS, fail));
    return abortable(Promise.race([promise, late.promise]), this.#closed.signal)
      .finally(() => cancel());
  }
}
