/**
 * Opens connections with the configuration of a `pg.Pool`, but outside it. In the pool they would
 * queue behind the application's transactions, which may themselves be waiting for the member.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Clock } from "../../../kit/clock.ts";
import type { Connector, OpenClient } from "./connector.ts";
import { ConfigurationError } from "./failures.ts";
import { hasWireProtocol } from "./pipeline.ts";
import type { PgClient, PgPool } from "./pool.ts";

/** TCP repeats a lost SYN after one second, and then backs off. A new attempt starts over. */
const HEDGE_INTERVAL_MS = 2_000;
/** The first attempt may take this long, as when a database wakes up or a password is fetched. */
const CONNECT_TIMEOUT_MS = 30_000;

/** Each `open()` has at most two attempts in progress: the first, and the latest hedged one. */
export class PrivateConnector implements Connector {
  readonly hasEnded = false;
  readonly #pool: PgPool;
  readonly #clock: Clock;

  constructor(pool: PgPool, clock: Clock) {
    this.#pool = pool;
    this.#clock = clock;
  }

  async open(signal: AbortSignal): Promise<OpenClient> {
    const outcome = Promise.withResolvers<OpenClient>();
    const attempt = (): OpenClient => {
      const one = new PrivateClient(this.#pool);
      one.connect().then(
        () => outcome.resolve(one),
        (error) => one.isClosed || outcome.reject(error),
      );
      return one;
    };
    const attempts = [attempt()];
    const hedge = (): void => {
      attempts[1]?.close();
      cancelHedge = this.#clock.setTimer(HEDGE_INTERVAL_MS, hedge);
      try {
        attempts[1] = attempt();
      } catch (error) {
        outcome.reject(error);
      }
    };
    let cancelHedge = this.#clock.setTimer(HEDGE_INTERVAL_MS, hedge);
    const cancelTimeout = this.#clock.setTimer(
      CONNECT_TIMEOUT_MS,
      () => outcome.reject(new Error(`no connection within ${CONNECT_TIMEOUT_MS} ms`)),
    );
    let winner: OpenClient | undefined;
    try {
      return winner = await abortable(outcome.promise, signal);
    } finally {
      cancelHedge();
      cancelTimeout();
      for (const one of attempts) if (one !== winner) one.close();
    }
  }
}

class PrivateClient implements OpenClient {
  readonly client: PgClient;
  readonly acceptsPipelines: boolean;
  isClosed: boolean = false;
  readonly #pool: PgPool;
  #isAnnounced = false;

  constructor(pool: PgPool) {
    this.#pool = pool;
    // The password is not enumerable, and the `pipeline` mode of `pg` refuses custom queries.
    const { pipeline: _, ...options } = Object.getOwnPropertyDescriptors(pool.options);
    try {
      this.client = new pool.Client(Object.defineProperties({}, options));
    } catch (cause) {
      throw new ConfigurationError("pg refuses its options", { cause });
    }
    this.client.on("error", () => {});
    // Listeners rarely await their queries, and those fail if the member closes the connection.
    const query = this.client.query.bind(this.client);
    this.client.query = (...args) => handled(query(...args));
    this.acceptsPipelines = hasWireProtocol(this.client);
  }

  /** Runs the application's hooks in the order of the pool. */
  async connect(): Promise<void> {
    const { client } = this;
    const { options } = this.#pool;
    await client.connect();
    await options.onConnect?.(client);
    if (this.isClosed) throw new Error("the attempt was cancelled");
    this.#isAnnounced = true;
    this.#emit("connect");
    await new Promise<void>((resolve, reject) => {
      if (!options.verify) return resolve();
      options.verify(client, (error) => error ? reject(error) : resolve());
    });
    if (this.isClosed) throw new Error("the attempt was cancelled");
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.client.end().then(() => this.#isAnnounced && this.#emit("remove"))
      .catch(() => {});
    // `end()` waits for the server to close its side, which never happens on a dead connection.
    const socket = this.client.connection?.stream;
    if (this.#isAnnounced) socket?.once("finish", () => socket.destroy());
    else socket?.destroy();
  }

  #emit(event: "connect" | "remove"): void {
    for (const listener of this.#pool.rawListeners(event)) {
      handled(listener.call(this.#pool, this.client));
    }
  }
}

/** Keeps a rejection from ending the process. */
function handled<T>(result: T): T {
  if (result instanceof Promise) result.catch(() => {});
  return result;
}
