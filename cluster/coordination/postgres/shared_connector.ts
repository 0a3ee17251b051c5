/**
 * Borrows connections from a pool whose configuration is unknown, such as a wrapper of `pg.Pool`.
 *
 * @module
 */
import type { Clock } from "../../../kit/clock.ts";
import { within } from "../../../kit/scheduling/clock_waits.ts";
import type { Connector, OpenClient } from "./connector.ts";
import { hasWireProtocol } from "./pipeline.ts";
import type { PostgresPool } from "./pool.ts";

const PROBE_TIMEOUT_MS = 2_000;
const MAX_PROBES = 256;

/** A borrowed connection is closed after use, since it has the member's listener and settings. */
export class SharedConnector implements Connector {
  readonly #pool: PostgresPool;
  readonly #clock: Clock;
  #probes = 0;

  constructor(pool: PostgresPool, clock: Clock) {
    this.#pool = pool;
    this.#clock = clock;
  }

  get hasEnded(): boolean {
    return this.#pool.ending === true;
  }

  async open(): Promise<OpenClient> {
    const client = await this.#pool.connect();
    return {
      client,
      acceptsPipelines: hasWireProtocol(client) &&
        client.query === Object.getPrototypeOf(client).query,
      close: () => client.release(true),
    };
  }

  /** Probes all idle connections at once. One after another, each dead one would cost a timeout. */
  suspectIdle(): void {
    if (this.#probes > 0) return;
    const count = Math.min(MAX_PROBES, this.#pool.idleCount ?? this.#pool.totalCount);
    for (; this.#probes < count; this.#probes++) {
      void this.#probe().catch(() => {}).finally(() => this.#probes--);
    }
  }

  async #probe(): Promise<void> {
    const client = await this.#pool.connect();
    const ignore = (): void => {};
    client.on("error", ignore);
    const response = client.query("SELECT 1").then(() => true, () => false);
    const isAlive = await within(this.#clock, PROBE_TIMEOUT_MS, response);
    client.release(!isAlive || client.off === undefined);
    if (isAlive) client.off?.("error", ignore);
  }
}
