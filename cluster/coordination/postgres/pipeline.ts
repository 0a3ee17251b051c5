/**
 * Runs several statements with bound parameters as one transaction, in one round trip. PostgreSQL
 * commits the messages of the extended protocol at the next Sync, which `pg` would send after each
 * statement.
 *
 * @module
 */
import { createHash } from "node:crypto";
import type { OpenClient } from "./connector.ts";

/** A row. All columns are text, whatever type parsers the pool has. */
export type Fields = Readonly<Record<string, string | null>>;

/** SQL that contains no data, and the values of `$1`, `$2` and so on. */
export type Statement = readonly [text: string, ...values: (string | number | null)[]];

/** The rows of each statement. */
export type Results = readonly (readonly Fields[])[];

/** Starts each statement, and so identifies members in `pg_stat_activity`. */
export const STATEMENT_TAG = "/* @ck/cluster */ ";
const MAX_PREPARED_STATEMENTS = 64;
const MAX_DESCRIBED_STATEMENTS = 1_024;

/** The columns of statements that have run, by their text. A description is longer than most results. */
const described = new Map<string, readonly string[]>();

/** What `pg` passes to a custom query. */
interface Wire {
  readonly stream: { cork?(): void; uncork?(): void };
  close(message: { type: "S"; name: string }): void;
  parse(message: { name: string; text: string }): void;
  bind(message: { statement: string; values: (string | null)[] }): void;
  describe(message: { type: "P" }): void;
  execute(message: object): void;
  sync(): void;
}

/** Whether a client is the JavaScript client of `pg`, in a mode that accepts custom queries. */
export function hasWireProtocol(client: object): boolean {
  const { connection, pipeline } = client as { connection?: Partial<Wire>; pipeline?: unknown };
  return typeof connection?.parse === "function" && pipeline !== true;
}

/**
 * Runs a transaction. A client that accepts only text gets one simple query with literals.
 *
 * @param prepared The names of the session's prepared statements, by their text. `undefined` behind a
 * pooler, where each transaction may get another session.
 */
export async function runTransaction(
  { client, acceptsPipelines }: OpenClient,
  statements: readonly Statement[],
  prepared: Map<string, string> | undefined,
): Promise<Results> {
  if (!acceptsPipelines) {
    return rowsOf(await client.query(STATEMENT_TAG + statements.map(withLiterals).join(";")));
  }
  try {
    return await new Promise((resolve, reject) => {
      const pipeline = new Pipeline(
        statements,
        prepared,
        (error) => error ? reject(error) : resolve(pipeline.results),
      );
      Promise.resolve(client.query(pipeline as unknown as string)).catch(reject);
    });
  } catch (error) {
    prepared?.clear(); // the server skips all messages after an error
    throw error;
  }
}

/** Converts the result of a simple query. */
export function rowsOf(result: unknown): Results {
  return ([result].flat() as { readonly rows: readonly Fields[] }[]).map(({ rows }) => rows);
}

/** An escape string means the same with any `standard_conforming_strings`. */
function withLiterals([text, ...values]: Statement): string {
  return text.replace(/"[^"]*"|\$(\d+)/g, (identifier, number?: string) => {
    if (number === undefined) return identifier;
    const value = values[Number(number) - 1];
    return value === null ? "NULL" : `E'${String(value).replace(/['\\]/g, "$&$&")}'`;
  });
}

/** A "submittable" of `pg`, like a cursor of `pg-cursor`. */
class Pipeline {
  /** Read by tracing libraries. */
  readonly text: string;
  /** Wrapped by tracing libraries, and by `pg` for its `query_timeout`. */
  callback: (error?: Error) => void;
  readonly results: Fields[][] = [];
  readonly #statements: readonly Statement[];
  readonly #prepared: Map<string, string> | undefined;
  /** For each statement that was sent. */
  readonly #columns: (readonly string[])[] = [];
  #rows: Fields[] = [];

  constructor(
    statements: readonly Statement[],
    prepared: Map<string, string> | undefined,
    callback: (error?: Error) => void,
  ) {
    this.text = statements.at(-1)![0];
    this.callback = callback;
    this.#statements = statements;
    this.#prepared = prepared;
  }

  /** Corked, so that a process cannot be paused between a statement and the Sync that releases its locks. */
  submit(wire: Wire): void {
    wire.stream.cork?.();
    try {
      for (const [text, ...values] of this.#statements) {
        const statement = this.#prepared?.get(text) ?? this.#parse(wire, text);
        wire.bind({ statement, values: values.map((one) => one === null ? null : String(one)) });
        this.#columns.push(described.get(text) ?? []);
        if (!described.has(text)) wire.describe({ type: "P" });
        wire.execute({});
      }
      wire.sync();
    } finally {
      wire.stream.uncork?.();
    }
  }

  handleRowDescription({ fields }: { readonly fields: readonly { name: string }[] }): void {
    this.#columns[this.results.length] = fields.map(({ name }) => name);
  }

  handleDataRow({ fields }: { readonly fields: readonly (string | null)[] }): void {
    const row: Record<string, string | null> = {};
    this.#columns[this.results.length]!.forEach((name, at) => row[name] = fields[at]!);
    this.#rows.push(row);
  }

  handleCommandComplete(): void {
    const at = this.results.length;
    if (described.size >= MAX_DESCRIBED_STATEMENTS) described.clear();
    described.set(this.#statements[at]![0], this.#columns[at]!);
    this.results.push(this.#rows);
    this.#rows = [];
  }

  handleError(error: Error): void {
    this.callback(error);
  }

  handleReadyForQuery(): void {
    this.callback();
  }

  /** Returns the statement's name. Planning costs more than a small write, so it is kept if possible. */
  #parse(wire: Wire, text: string): string {
    let name = "";
    if (this.#prepared !== undefined && this.#prepared.size < MAX_PREPARED_STATEMENTS) {
      name = `ck${createHash("sha256").update(text).digest("base64url").slice(0, 10)}`;
      this.#prepared.set(text, name);
      wire.close({ type: "S", name });
    }
    wire.parse({ name, text: STATEMENT_TAG + text });
    return name;
  }
}
