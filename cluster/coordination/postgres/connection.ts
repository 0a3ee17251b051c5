/**
 * One connection of a member. It is replaced when a response is overdue. The server cancels a slow
 * query or a lock wait before that, so those keep their connection.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Clock } from "../../../kit/clock.ts";
import { KeyValueError } from "../external/key_value.ts";
import { isStatementFailure } from "./failures.ts";
import type { Connector, OpenClient } from "./connector.ts";
import { type Results, rowsOf, runTransaction, type Statement } from "./pipeline.ts";
import { CHECKOUT } from "./statements.ts";

/** Options of {@link Connection}. */
export interface ConnectionOptions {
  readonly connector: Connector;
  readonly clock: Clock;
  /** The connection is released after this long without a query. */
  readonly idleMs: number;
  /** Called when an open connection has not responded in time. */
  readonly onSilence: () => void;
  /** Tells a slow server from a dead connection before a long timeout ends. */
  readonly check?: ServerCheck | undefined;
}

/** Asks the server, over another connection, about a query that has had no response. */
export interface ServerCheck {
  readonly intervalMs: number;
  /** Whether the server responds, and is not working on that query. It must not reject. */
  isIdle(): Promise<boolean>;
}

/** After a blocked event loop, timers fire before a response that has arrived is read. */
const GRACE_MS = 20;
/** A query that was only slow must get its full timeout when it runs again, or it might never finish. */
const EARLY_TIMEOUT_INTERVAL_MS = 60_000;

/** The query was not sent, as no connection was open in time. */
export class ConnectTimeout extends KeyValueError {}

/** Runs queries one at a time, and reconnects on demand. */
export class Connection {
  /** The role that the application had set on the latest connection. */
  inheritedRole: string | undefined;
  /** The number of connections so far. */
  checkouts: number = 0;
  readonly #options: ConnectionOptions;
  readonly #closed = new AbortController();
  #client: OpenClient | undefined;
  #isReset = false;
  #isBusy = false;
  #prepared: Map<string, string> | undefined;
  /** Connecting may take longer than a query waits, so later queries share the attempt. */
  #checkout: Promise<OpenClient> | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #cancelIdle: () => void = () => {};
  #shortenWait: ((timeoutMs: number) => void) | undefined;
  #earlyTimeoutAtMs = -Infinity;

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  /**
   * @param signal Stops the wait. A query that was already sent continues.
   * @throws What `pg` throws, or a {@link KeyValueError} after `timeoutMs`.
   */
  query(
    statements: readonly Statement[],
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<Results> {
    const result = this.#queue.then(() => {
      signal?.throwIfAborted();
      return this.#run(statements, timeoutMs);
    });
    this.#queue = result.catch(() => {});
    return signal ? abortable(result, signal) : result;
  }

  /** Closes the connection once the queued queries have ended. The next query gets another. */
  replace(): void {
    this.#queue = this.#queue.then(() => this.#release(this.#client));
  }

  /** Closes an idle connection that may be dead, or lowers the running query's timeout to `timeoutMs`. */
  suspect(timeoutMs: number): void {
    if (!this.#isBusy && this.#isReset) this.#release(this.#client);
    const sinceMs = this.#options.clock.now() - this.#earlyTimeoutAtMs;
    if (this.#isBusy && sinceMs >= EARLY_TIMEOUT_INTERVAL_MS) this.#shortenWait?.(timeoutMs);
  }

  close(): void {
    this.#closed.abort();
    this.#release(this.#client);
  }

  async #run(statements: readonly Statement[], timeoutMs: number): Promise<Results> {
    if (this.#options.connector.hasEnded || this.#closed.signal.aborted) {
      this.#release(this.#client);
      throw new KeyValueError(
        "refused",
        "PostgreSQL's pool has ended: call pool.end() only after cluster.close()",
      );
    }
    const client = this.#client ?? await this.#within(
      timeoutMs,
      this.#checkout ??= this.#checkOut().finally(() => this.#checkout = undefined),
      () =>
        new ConnectTimeout(
          "away",
          `PostgreSQL gives no connection: it may be paused or unreachable, or a pool is exhausted (waited ${timeoutMs} ms)`,
        ),
    );
    this.#cancelIdle();
    this.#isBusy = true;
    const silence = (waitedMs: number): Error =>
      new KeyValueError(
        "away",
        `PostgreSQL does not answer: it may be paused, overloaded or unreachable (waited ${waitedMs} ms)`,
      );
    const stopChecks = this.#startChecks(timeoutMs);
    try {
      if (!this.#isReset) {
        const results = await this.#within(timeoutMs, client.client.query(CHECKOUT), silence);
        const { role, pid } = rowsOf(results).at(-1)![0]!;
        this.inheritedRole = role ?? undefined;
        // A pooler announces a process id of its own.
        const isDirect = Number(pid) === (client.client as { processID?: number }).processID;
        this.#prepared = isDirect ? new Map() : undefined;
        this.#isReset = true;
      }
      return await this.#within(
        timeoutMs,
        runTransaction(client, statements, this.#prepared),
        silence,
      );
    } catch (error) {
      if (!this.#isReset || !isStatementFailure(error)) this.#release(client);
      if (error instanceof KeyValueError) this.#options.onSilence();
      throw error;
    } finally {
      stopChecks();
      this.#isBusy = false;
      this.#releaseWhenIdle();
    }
  }

  #startChecks(timeoutMs: number): () => void {
    const { check, clock } = this.#options;
    if (check === undefined || timeoutMs <= check.intervalMs) return () => {};
    let isStopped = false;
    const run = async (): Promise<void> => {
      const isIdle = await check.isIdle();
      if (isStopped) return;
      if (isIdle) this.suspect(check.intervalMs);
      else cancel = clock.setTimer(check.intervalMs, run);
    };
    let cancel = clock.setTimer(check.intervalMs, run);
    return () => {
      isStopped = true;
      cancel();
    };
  }

  async #checkOut(): Promise<OpenClient> {
    const client = this.#client = await this.#options.connector.open(this.#closed.signal);
    this.checkouts++;
    this.#isReset = false;
    client.client.on("error", () => this.#release(client));
    if (this.#closed.signal.aborted) this.#release(client);
    this.#releaseWhenIdle();
    return client;
  }

  #releaseWhenIdle(): void {
    const { clock, idleMs } = this.#options;
    const client = this.#client;
    if (client) this.#cancelIdle = clock.setTimer(idleMs, () => this.#release(client));
  }

  #release(client: OpenClient | undefined): void {
    if (client === undefined || client !== this.#client) return;
    this.#client = undefined;
    this.#cancelIdle();
    client.close();
  }

  #within<T>(
    timeoutMs: number,
    promise: Promise<T>,
    timeout: (waitedMs: number) => Error,
  ): Promise<T> {
    const { clock } = this.#options;
    const late = Promise.withResolvers<never>();
    const beganMs = clock.now();
    let limitMs = timeoutMs;
    const fail = (): void => {
      if (limitMs < timeoutMs) this.#earlyTimeoutAtMs = clock.now();
      late.reject(timeout(limitMs));
    };
    const expire = (): void => void (cancel = clock.setTimer(GRACE_MS, fail));
    let cancel = clock.setTimer(timeoutMs, expire);
    this.#shortenWait = (shorterMs) => {
      if (shorterMs >= limitMs) return;
      const elapsedMs = Math.floor(clock.now() - beganMs);
      limitMs = Math.max(shorterMs, elapsedMs);
      cancel();
      cancel = clock.setTimer(limitMs - elapsedMs, expire);
    };
    return abortable(Promise.race([promise, late.promise]), this.#closed.signal)
      .finally(() => {
        this.#shortenWait = undefined;
        cancel();
      });
  }
}
