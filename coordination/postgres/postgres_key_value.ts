/**
 * The external strategy's key-value interface on a PostgreSQL table.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import type { Clock } from "../../kit/clock.ts";
import { Durations } from "../../kit/pure/durations.ts";
import { AdaptiveTimeout } from "../external/adaptive_timeout.ts";
import {
  type KeyValue,
  KeyValueError,
  type Mirror,
  type MirrorOptions,
  sameValue,
  type Service,
  type Swap,
} from "../external/key_value.ts";
import { Connection } from "./connection.ts";
import { isMissingTable, postgresError } from "./failures.ts";
import { PollingMirror, type Row, type Summary } from "./polling_mirror.ts";
import type { PostgresPool } from "./pool.ts";
import { prelude, Statements } from "./statements.ts";

/** Options of {@link PostgresKeyValue}. */
export interface PostgresKeyValueOptions {
  readonly pool: PostgresPool;
  readonly table: string;
  readonly clock: Clock;
  readonly leaseMs: number;
}

type Operation = "get" | "poll" | "load" | "swap" | "create";
type Fields = Readonly<Record<string, string | null>>;

/** Leaves time to connect and authenticate, however short the lease is. */
const MIN_TIMEOUT_MS = 500;
/** Multiplies the timeout of a load, which may transfer megabytes. */
const LOAD_FACTOR = 4;

/** One member's client. A missing table reads as empty, and the first write creates it. */
export class PostgresKeyValue implements KeyValue {
  readonly service: Service = {
    name: "PostgreSQL",
    strategy: "postgres",
    locatedBy: "'pool', 'table'",
  };
  readonly operations: Map<string, Durations> = new Map();
  readonly #options: PostgresKeyValueOptions;
  readonly #statements: Statements;
  /** Separate, so that leases are renewed while a commit waits for a disk or a standby. */
  readonly #lanes: Readonly<
    Record<"read" | "write", { readonly connection: Connection; readonly timeout: AdaptiveTimeout }>
  >;
  /** Without a listener, the pool ends the process when the database closes an idle connection. */
  readonly #ignore = () => {};

  constructor(options: PostgresKeyValueOptions) {
    this.#options = options;
    this.#statements = new Statements(options.table);
    const lane = () => ({
      connection: new Connection({ ...options, idleMs: 2 * options.leaseMs }),
      timeout: new AdaptiveTimeout(4),
    });
    this.#lanes = { read: lane(), write: lane() };
    options.pool.on("error", this.#ignore);
  }

  async get(key: string, signal: AbortSignal): Promise<Uint8Array | undefined> {
    return valueOf((await this.#query("get", this.#statements.get(key), signal))?.[0]);
  }

  async swap(swap: Swap, signal: AbortSignal): Promise<boolean> {
    const text = this.#statements.swap(swap);
    let rows = await this.#query("swap", text, signal);
    if (rows === undefined && swap.expected === undefined) {
      await this.#query("create", this.#statements.create(), signal);
      rows = await this.#query("swap", text, signal);
    }
    return sameValue(valueOf(rows?.[0]), swap.value);
  }

  mirror(options: MirrorOptions): Mirror {
    const { prefix, heartbeatKey } = options;
    return new PollingMirror({
      ...options,
      poll: async (signal): Promise<Summary> => {
        const rows = await this.#query("poll", this.#statements.poll(prefix, heartbeatKey), signal);
        return { heartbeat: valueOf(rows?.[0]), sum: BigInt(rows?.[0]?.sum ?? 0) };
      },
      load: async (known, signal): Promise<readonly Row[]> => {
        const rows = await this.#query("load", this.#statements.load(prefix, known), signal) ?? [];
        return rows.map((row) => ({
          key: row.key!,
          stamp: BigInt(row.stamp!),
          value: valueOf(row),
        }));
      },
    });
  }

  close(): void {
    for (const { connection } of Object.values(this.#lanes)) connection.close();
    this.#options.pool.off("error", this.#ignore);
  }

  /** @returns The rows of the last statement, or `undefined` if the table is missing. */
  async #query(op: Operation, text: string, signal: AbortSignal): Promise<Fields[] | undefined> {
    const { clock, leaseMs, table } = this.#options;
    const { connection, timeout } = this.#lanes[/swap|create/.test(op) ? "write" : "read"];
    const usualMs = Math.max(MIN_TIMEOUT_MS, leaseMs / 4) * (op === "load" ? LOAD_FACTOR : 1);
    const timeoutMs = Math.round(usualMs * timeout.factor);
    const beganMs = clock.now();
    try {
      // The server gives up first, since its error names the cause.
      const results = await connection.query(
        prelude(0.8 * timeoutMs) + text,
        timeoutMs,
        signal,
      ) as readonly { readonly rows: Fields[] }[];
      if (results[1]!.rows[0]!.standby !== "false") {
        throw new KeyValueError(
          "away",
          "PostgreSQL is a standby, whose reads may be stale: connect the pool to the primary",
        );
      }
      timeout.answered((clock.now() - beganMs) / usualMs);
      return results.at(-1)!.rows;
    } catch (error) {
      signal.throwIfAborted();
      if (isMissingTable(error)) return undefined;
      timeout.failed();
      throw postgresError(error, table);
    } finally {
      if (!this.operations.has(op)) this.operations.set(op, new Durations());
      this.operations.get(op)!.add(clock.now() - beganMs);
    }
  }
}

function valueOf(row: Fields | undefined): Uint8Array | undefined {
  return typeof row?.value === "string" ? Buffer.from(row.value, "base64") : undefined;
}
