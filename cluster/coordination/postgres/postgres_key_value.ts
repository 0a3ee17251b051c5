/**
 * The external strategy's key-value interface on a PostgreSQL table.
 *
 * @module
 */
import { abortable } from "@std/async";
import { Buffer } from "node:buffer";
import type { Clock } from "../../../kit/clock.ts";
import { Durations } from "../../../kit/pure/durations.ts";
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
import { Connection, ConnectTimeout, type ServerCheck } from "./connection.ts";
import { isDuplicateTable, isMissingTable, isServerTimeout, postgresError } from "./failures.ts";
import type { Connector } from "./connector.ts";
import { locate } from "./location.ts";
import type { Fields, Statement } from "./pipeline.ts";
import { PollingMirror, type Row, type Summary } from "./polling_mirror.ts";
import { isPgPool, type PostgresPool } from "./pool.ts";
import { PrivateConnector } from "./private_connector.ts";
import {
  createPrivateTable,
  describeGrants,
  EXISTING_API_ROLES,
  publicGrants,
  revocableGrants,
  revokeGrant,
} from "./privileges.ts";
import { SharedConnector } from "./shared_connector.ts";
import {
  END_TRUNCATED_TRANSACTIONS,
  HEARTBEAT_TAIL_LENGTH,
  identifier,
  newStamp,
  prelude,
  slowTransactions,
  Statements,
  TABLE_DEFINITION,
} from "./statements.ts";
import { type Timing, timingOf } from "../core/timing.ts";

/** Options of {@link PostgresKeyValue}. */
export interface PostgresKeyValueOptions {
  readonly pool: PostgresPool;
  readonly table: string;
  /** The prefix of the cluster's keys, by which its table is recognized. @default {"/"} */
  readonly prefix?: string;
  /** Whether the member uses the table of persisted partitions. @default {false} */
  readonly persists?: boolean;
  readonly clock: Clock;
  readonly leaseMs: number;
}

/** A query on the table of persisted partitions. */
export type DataOperation = `data_${"open" | "fence" | "verify" | "write" | "read" | "purge"}`;
type Operation = "get" | "poll" | "load" | "swap" | "create" | DataOperation;

interface Table {
  readonly statements: Statements;
  /** The quoted name of the table of keys. */
  readonly keyTable: string;
  /** The quoted name of the table of persisted partitions. */
  readonly dataTable: string;
  readonly role: string | undefined;
}

/** Leaves time to connect and authenticate, however short the lease is. */
const MIN_TIMEOUT_MS = 500;
/** Multiplies the timeout of a load, which may transfer megabytes. */
const LOAD_FACTOR = 4;
/** No lease depends on a query for data, and one that is cancelled only runs again. */
const DATA_FACTOR = 8;
/** A write has one more timeout for each such amount. One change can take 200 MB, and cannot be split. */
const BYTES_PER_TIMEOUT = 8 * 1024 * 1024;
const DATA_SUFFIX = "_data";

/** One member's client. A missing table reads as empty, and the first write creates it. */
export class PostgresKeyValue implements KeyValue {
  readonly service: Service = {
    name: "PostgreSQL",
    strategy: "postgres",
    locatedBy: "'connectionString', 'pool', 'table'",
  };
  readonly operations: Map<string, Durations> = new Map();
  readonly #timing: Timing;
  readonly #options: PostgresKeyValueOptions;
  #table: Promise<Table> | undefined;
  #replacedMs = -Infinity;
  /** The last successful swap. A row with its stamp has its value, which then need not be transferred. */
  #written:
    | { readonly key: string; readonly value: Uint8Array; readonly stamp: string }
    | undefined;
  /** Separate, so that leases are renewed while a commit waits for a disk or a standby. */
  readonly #lanes: Readonly<
    Record<
      "read" | "write" | "data",
      { readonly connection: Connection; readonly timeout: AdaptiveTimeout }
    >
  >;
  /** Without a listener, the pool ends the process when the database closes an idle connection. */
  readonly #ignore = () => {};

  constructor(options: PostgresKeyValueOptions) {
    this.#options = options;
    const { pool, clock, leaseMs } = options;
    const { requestMs: idleMs } = this.#timing = timingOf(leaseMs);
    const connector: Connector = isPgPool(pool)
      ? new PrivateConnector(pool, clock)
      : new SharedConnector(pool, clock);
    const dataTimeoutMs = Math.round(baseTimeoutMs(this.#timing) * DATA_FACTOR);
    // A firewall that has forgotten one connection has usually forgotten all of them.
    const onSilence = (): void => {
      this.#lanes.data.connection.suspect(dataTimeoutMs);
      connector.suspectIdle?.();
    };
    const isIdle = (): Promise<boolean> =>
      this.#send("get", slowTransactions(dataTimeoutMs / 2), undefined, undefined)
        .then((rows) => rows?.length === 0, () => false);
    const lane = (check?: ServerCheck) => ({
      connection: new Connection({ connector, clock, idleMs, onSilence, check }),
      timeout: new AdaptiveTimeout(4),
    });
    this.#lanes = {
      read: lane(),
      write: lane(),
      data: lane({ intervalMs: dataTimeoutMs, isIdle }),
    };
    pool.on("error", this.#ignore);
  }

  async get(key: string, signal: AbortSignal): Promise<Uint8Array | undefined> {
    const known = this.#written?.key === key ? this.#written : undefined;
    const [row] = await this.#query("get", (sql) => sql.get(key, known?.stamp), signal) ?? [];
    return row && (valueOf(row) ?? known?.value);
  }

  async swap(swap: Swap, signal: AbortSignal): Promise<boolean> {
    const stamp = newStamp();
    const isApplied = await this.#replace(swap, stamp, signal) ||
      await this.#swap(swap, stamp, signal);
    if (isApplied) this.#written = { key: swap.key, value: swap.value, stamp };
    return isApplied;
  }

  /** Tries the short statement for a heartbeat. `false` proves nothing, as the same value can have another stamp. */
  async #replace(swap: Swap, stamp: string, signal: AbortSignal): Promise<boolean> {
    const known = this.#written;
    if (known?.key !== swap.key || swap.changes.length > 0) return false;
    if (!sameValue(known.value, swap.expected)) return false;
    const rows = await this.#query("swap", (sql) => sql.replace(swap, known.stamp, stamp), signal);
    return rows?.length === 1;
  }

  async #swap(swap: Swap, stamp: string, signal: AbortSignal): Promise<boolean> {
    const build = (sql: Statements): readonly Statement[] => sql.swap(swap, stamp);
    let rows = await this.#query("swap", build, signal);
    if (rows === undefined && swap.expected === undefined) {
      const { keyTable, role } = await this.#located();
      await this.#create("create", keyTable, TABLE_DEFINITION, role, signal);
      rows = await this.#query("swap", build, signal);
    }
    return sameValue(valueOf(rows?.[0]), swap.value);
  }

  async otherClusters(limit: number): Promise<readonly string[]> {
    const { signal } = new AbortController();
    const rows = await this.#query("get", (sql) => sql.firstKeys(limit + 1), signal) ?? [];
    return rows.map(({ key }) => key!.split("/")[1]!)
      .filter((name) => `/${name}/` !== this.#options.prefix)
      .slice(0, limit)
      .map(decodeURIComponent);
  }

  async revokeExposures(): Promise<readonly string[]> {
    const { role } = await this.#located();
    const revoked: string[] = [];
    for (const grant of await this.#grants(revocableGrants)) {
      // A grant that stays, as on a read-only server, is among the exposures.
      await this.#send("create", revokeGrant(grant), role, undefined).then(
        () => revoked.push(`revoked the grants of ${grant.grantee} on the table ${grant.relation}`),
        () => {},
      );
    }
    return revoked;
  }

  async exposures(): Promise<readonly string[]> {
    return describeGrants(await this.#grants(publicGrants));
  }

  async #grants(build: typeof publicGrants): Promise<readonly Fields[]> {
    const { keyTable, dataTable, role } = await this.#located();
    const statements = build(keyTable, this.#options.persists ? dataTable : null);
    return await this.#send("get", statements, role, undefined) ?? [];
  }

  mirror(options: MirrorOptions): Mirror {
    const { prefix, heartbeatKey } = options;
    let known: { readonly hash: string; readonly stem: string } | undefined;
    return new PollingMirror({
      ...options,
      poll: async (signal): Promise<Summary> => {
        const build = (sql: Statements): readonly Statement[] =>
          sql.poll(prefix, heartbeatKey, known?.hash ?? null);
        const [row] = await this.#query("poll", build, signal) ?? [];
        const sum = BigInt(row?.sum ?? 0);
        if (!row?.heartbeat) return { heartbeat: undefined, sum };
        const [hash, text] = row.heartbeat.split(" ") as [string, string];
        const value = hash === known?.hash ? known.stem + text : text;
        known = { hash, stem: value.slice(0, -HEARTBEAT_TAIL_LENGTH) };
        return { heartbeat: valueOf({ value }), sum };
      },
      load: async (stamps, signal): Promise<readonly Row[]> => {
        const rows = await this.#query("load", (sql) => sql.load(prefix, stamps), signal) ?? [];
        return rows.map((row) => ({
          key: row.key!,
          stamp: BigInt(row.stamp!),
          value: valueOf(row),
        }));
      },
    });
  }

  /** The name of the table of persisted partitions, for messages. */
  get dataTable(): string {
    return this.#options.table + DATA_SUFFIX;
  }

  get dataConnections(): number {
    return this.#lanes.data.connection.checkouts;
  }

  /** Queries that table on a connection of its own. `undefined`: it is missing. */
  async queryData(
    op: DataOperation,
    build: (table: string) => readonly Statement[],
  ): Promise<readonly Fields[] | undefined> {
    const { dataTable, role } = await this.#located();
    return await this.#send(op, build(dataTable), role, undefined);
  }

  /** Creates that table, unless another member just has. */
  async createDataTable(definition: string): Promise<void> {
    const { dataTable, role } = await this.#located();
    await this.#create("data_open", dataTable, definition, role, undefined);
  }

  close(): void {
    for (const { connection } of Object.values(this.#lanes)) connection.close();
    this.#options.pool.off("error", this.#ignore);
  }

  async #create(
    op: Operation,
    table: string,
    definition: string,
    role: string | undefined,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const apiRoles = await this.#send(op, EXISTING_API_ROLES, role, signal) ?? [];
    await this.#send(op, createPrivateTable(table, definition, apiRoles), role, signal);
  }

  async #query(
    op: Operation,
    build: (sql: Statements) => readonly Statement[],
    signal: AbortSignal,
  ): Promise<readonly Fields[] | undefined> {
    signal.throwIfAborted();
    const { statements, role } = await abortable(this.#located(), signal);
    return await this.#send(op, build(statements), role, signal);
  }

  #located(): Promise<Table> {
    if (this.#table === undefined) {
      this.#table = this.#locate();
      this.#table.catch(() => this.#table = undefined);
    }
    return this.#table;
  }

  /** Calls share it, so none of them aborts it. */
  async #locate(): Promise<Table> {
    const { table, prefix = "/" } = this.#options;
    const { signal } = new AbortController();
    const query = async (
      statements: readonly Statement[],
      role?: string,
    ): Promise<readonly Fields[]> => await this.#send("load", statements, role, signal) ?? [];
    await this.#send("get", [], undefined, signal); // checks out a connection
    const { inheritedRole } = this.#lanes.read.connection;
    const { schema, role } = await locate({ table, prefix, inheritedRole, query });
    const name = table.split(".").at(-1)!;
    const keyTable = `${identifier(schema)}.${identifier(name)}`;
    const dataTable = `${identifier(schema)}.${identifier(name + DATA_SUFFIX)}`;
    return { statements: new Statements(schema, name), keyTable, dataTable, role };
  }

  /** @returns The rows of the last statement, or `undefined` if the table is missing. */
  async #send(
    op: Operation,
    statements: readonly Statement[],
    role: string | undefined,
    signal: AbortSignal | undefined,
  ): Promise<readonly Fields[] | undefined> {
    const { clock, table } = this.#options;
    const { renewalMs } = this.#timing;
    const isData = op.startsWith("data_");
    const { connection, timeout } =
      this.#lanes[isData ? "data" : /swap|create/.test(op) ? "write" : "read"];
    const usualMs = baseTimeoutMs(this.#timing) *
      (isData ? DATA_FACTOR : op === "load" ? LOAD_FACTOR : 1) *
      (op === "data_write" ? 1 + Math.floor(bytesOf(statements) / BYTES_PER_TIMEOUT) : 1);
    // A page may have a row of that size too, which only its failures reveal.
    const timeoutMs = Math.round(usualMs * timeout.factor ** (op === "data_read" ? 2 : 1));
    const beganMs = clock.now();
    try {
      // The server gives up first, since its error names the cause.
      const results = await connection.query(
        [...prelude(0.8 * timeoutMs, role, op === "get" || op === "poll"), ...statements],
        timeoutMs,
        signal,
      );
      const { standby, read_only } = results.find((rows) => rows.length > 0)![0]!;
      // After a failover, the pool's host name may lead to another server. A primary that is
      // read-only on purpose still serves reads, and is not dialled for each of them.
      if (standby !== "false" || (read_only === "on" && beganMs - this.#replacedMs > renewalMs)) {
        this.#replacedMs = beganMs;
        connection.replace();
      }
      if (standby !== "false") {
        throw new KeyValueError(
          "away",
          "PostgreSQL is a standby, whose reads may be stale: connect to the primary",
        );
      }
      timeout.answered((clock.now() - beganMs) / usualMs);
      return results.at(-1)!;
    } catch (error) {
      signal?.throwIfAborted();
      if (isDuplicateTable(error)) return []; // another member was first
      if (isMissingTable(error)) {
        await this.#send(op, [], role, signal); // the error hides whether this is a standby
        return undefined;
      }
      // A longer timeout would not help to connect, and would delay noticing a dead connection.
      if (!(error instanceof ConnectTimeout)) timeout.failed();
      if (isServerTimeout(error)) {
        connection.query(
          [...prelude(0.8 * timeoutMs, undefined), ...END_TRUNCATED_TRANSACTIONS],
          timeoutMs,
        ).catch(() => {});
      }
      const hasUrl = this.#options.pool.options?.connectionString !== undefined;
      throw postgresError(error, isData ? this.dataTable : table, hasUrl);
    } finally {
      if (!this.operations.has(op)) this.operations.set(op, new Durations());
      this.operations.get(op)!.add(clock.now() - beganMs);
    }
  }
}

function baseTimeoutMs({ responseMs }: Timing): number {
  return Math.max(MIN_TIMEOUT_MS, responseMs);
}

/** The values of persisted partitions are sent as ASCII. */
function bytesOf(statements: readonly Statement[]): number {
  return statements.flat().reduce<number>((sum, part) => sum + String(part).length, 0);
}

function valueOf(row: Fields | undefined): Uint8Array | undefined {
  return typeof row?.value === "string" ? Buffer.from(row.value, "base64") : undefined;
}
