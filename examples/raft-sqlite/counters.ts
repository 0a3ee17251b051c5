/**
 * Named counters in SQLite, as a Raft state machine.
 *
 * @module
 */
import { DatabaseSync } from "node:sqlite";
import type { AppliedCommand, StateMachine } from "@ck/cluster/raft";

const ROWS_PER_CHUNK = 1_000;
const encoder = new TextEncoder();

/** Returns the command that adds 1 to a counter. */
export function increment(name: string): Uint8Array {
  return encoder.encode(name);
}

/** Each command's result is its counter's new value. */
export class Counters implements StateMachine<number> {
  readonly #db: DatabaseSync;

  constructor(file: string) {
    this.#db = new DatabaseSync(file);
    // NORMAL may lose the last transactions in a power failure. The Raft log still has them.
    this.#db.exec(`
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = NORMAL;
      CREATE TABLE IF NOT EXISTS counters (name TEXT PRIMARY KEY, value INTEGER NOT NULL);
      CREATE TABLE IF NOT EXISTS raft (id INTEGER PRIMARY KEY, applied INTEGER NOT NULL);
      INSERT OR IGNORE INTO raft VALUES (1, 0);
      CREATE TEMP TABLE incoming (name TEXT PRIMARY KEY, value INTEGER NOT NULL);
    `);
  }

  /** Reads the local replica. Call `node.readIndex()` first for a linearizable read. */
  value(name: string): number {
    const row = this.#db.prepare("SELECT value FROM counters WHERE name = ?").get(name);
    return Number(row?.value ?? 0);
  }

  appliedIndexOnDisk(): number {
    return Number(this.#db.prepare("SELECT applied FROM raft").get()!.applied);
  }

  apply(commands: readonly AppliedCommand[]): readonly number[] {
    const decoder = new TextDecoder();
    const add = this.#db.prepare(`
      INSERT INTO counters VALUES (?, 1)
      ON CONFLICT (name) DO UPDATE SET value = value + 1 RETURNING value
    `);
    return this.#advanceTo(
      commands.at(-1)!.index,
      () => commands.map(({ command }) => Number(add.get(decoder.decode(command))!.value)),
    );
  }

  /** A generator, so no command is applied between two pages. Each page is a line of JSON. */
  *snapshot(): Generator<Uint8Array> {
    const page = this.#db.prepare(
      "SELECT rowid, name, value FROM counters WHERE rowid > ? ORDER BY rowid LIMIT ?",
    );
    let rows = page.all(0, ROWS_PER_CHUNK);
    for (; rows.length > 0; rows = page.all(rows.at(-1)!.rowid!, ROWS_PER_CHUNK)) {
      yield encoder.encode(`${JSON.stringify(rows.map(({ name, value }) => [name, value]))}\n`);
    }
  }

  /** Fills a temporary table first, so that neither a reader nor a crash sees half a snapshot. */
  async restore(chunks: AsyncIterable<Uint8Array>, { index }: { index: number }): Promise<void> {
    const decoder = new TextDecoder();
    const insert = this.#db.prepare(
      "INSERT INTO incoming SELECT value ->> 0, value ->> 1 FROM json_each(?)",
    );
    this.#db.exec("DELETE FROM incoming");
    let partialLine = "";
    for await (const chunk of chunks) {
      const lines = (partialLine + decoder.decode(chunk, { stream: true })).split("\n");
      partialLine = lines.pop()!;
      for (const line of lines) insert.run(line);
    }
    this.#advanceTo(index, () =>
      this.#db.exec(`
        DELETE FROM counters;
        INSERT INTO counters SELECT name, value FROM incoming;
        DELETE FROM incoming;
      `));
  }

  /** Closes the database. Close the node first. */
  close(): void {
    this.#db.close();
  }

  /** Commits a change together with its log index. */
  #advanceTo<T>(index: number, change: () => T): T {
    this.#db.exec("BEGIN IMMEDIATE");
    try {
      const result = change();
      this.#db.prepare("UPDATE raft SET applied = ?").run(index);
      this.#db.exec("COMMIT");
      return result;
    } catch (error) {
      if (this.#db.isTransaction) this.#db.exec("ROLLBACK"); // a full disk rolls back by itself
      throw error;
    }
  }
}
