import { assert } from "../../../../kit/pure/assert.ts";
import type { KeyHash } from "../../table/hash.ts";
import { END_CURSOR, Table } from "../../table/table.ts";
import type { RequestId } from "../change.ts";
import type { ClientRecord } from "../replication/messages.ts";
import { SequenceSet } from "./sequence_set.ts";
import type { Usage } from "../memory/usage.ts";

/** How long a request is remembered, in the logical time of the log. */
export const RETENTION_MS = 300_000;
const RECORD_BYTES = 64;

interface Client {
  oldest: number;
  timeMs: number;
  readonly sequences: SequenceSet;
  /** The results other than `null`. */
  results: Map<number, string> | undefined;
}

/** The id of a write that the user has named. It acts as a client with a single request. */
export function namedRequest(...parts: readonly string[]): RequestId {
  return [JSON.stringify(parts), 1, 1];
}

/** Whether {@link namedRequest} made this client. The id of a process ends in a letter or digit. */
export function isNamed(client: string): boolean {
  return client.charCodeAt(client.length - 1) === 0x5d;
}

/**
 * The results of committed requests, so that a retry is not executed again. Its invariants are:
 *
 * - A request is kept for {@link RETENTION_MS}, or until its client has abandoned it.
 * - A client's `oldest` and `timeMs` never fall, so an abandoned request stays abandoned.
 * - No recorded request is beyond {@link highestSequence}, so the leader skips the lookup of later ones.
 * - `bytes` counts each record once, also when a replay over a snapshot adds it again.
 */
export class DeduplicationTable {
  readonly #clients = new Map<string, Client>();
  readonly #usage: Usage;
  readonly #hash: KeyHash;
  /** There may be millions of named requests. An empty value stands for `null`. */
  #named: Table | undefined;
  bytes: number = 0;

  constructor(usage: Usage, hash: KeyHash) {
    this.#usage = usage;
    this.#hash = hash;
  }

  /** No record expires before this logical time. */
  get earliestExpiryMs(): number {
    let earliestMs = this.#named?.expiry.earliestMs ?? Infinity;
    for (const { timeMs } of this.#clients.values()) {
      earliestMs = Math.min(earliestMs, timeMs + RETENTION_MS);
    }
    return earliestMs;
  }

  /** `undefined`: not executed. `abandoned`: the client no longer waits for it, and it must not run. */
  lookup(
    request: RequestId,
    timeMs: number,
  ): { readonly result: string | null } | "abandoned" | undefined {
    const name = request[0], sequence = request[1];
    if (isNamed(name)) {
      const slot = this.#named?.find(name) ?? -1;
      if (slot < 0 || this.#named!.expiry.get(slot) <= timeMs) return undefined;
      return { result: this.#named!.textAt(slot) || null };
    }
    const client = this.#clients.get(name);
    if (client === undefined) return undefined;
    if (sequence < client.oldest) return "abandoned";
    if (!client.sequences.has(sequence)) return undefined;
    return { result: client.results?.get(sequence) ?? null };
  }

  /** No later request of this client is known or abandoned. */
  highestSequence(name: string): number {
    const client = this.#clients.get(name);
    return client === undefined ? 0 : Math.max(client.oldest, client.sequences.highest);
  }

  add(request: RequestId, result: string | null, timeMs: number): void {
    const name = request[0], sequence = request[1], oldest = request[2];
    if (isNamed(name)) {
      const table = this.#named ??= new Table("", this.#hash);
      const { bytes } = table;
      table.set(name, result ?? "", 0, timeMs + RETENTION_MS);
      return this.#count(table.bytes - bytes);
    }
    let client = this.#clients.get(name);
    if (client === undefined) {
      this.#clients.set(
        name,
        client = { oldest, timeMs, sequences: new SequenceSet(), results: undefined },
      );
    }
    client.timeMs = Math.max(client.timeMs, timeMs);
    client.oldest = Math.max(client.oldest, oldest);
    this.#dropBelow(client, client.oldest);
    if (!client.sequences.add(sequence)) return; // a replay over a snapshot
    assert(
      !(sequence > client.sequences.highest && Number.isSafeInteger(sequence)),
      "no recorded request is beyond its client's highest sequence number",
    );
    if (result !== null) (client.results ??= new Map()).set(sequence, result);
    this.#count(RECORD_BYTES + (result?.length ?? 0));
  }

  /** Frees expired records, of named requests at most `limit`. Returns how many of those. */
  expire(timeMs: number, limit: number): number {
    for (const [name, client] of this.#clients) {
      if (client.timeMs + RETENTION_MS > timeMs) continue;
      this.#dropBelow(client, Infinity);
      this.#clients.delete(name);
    }
    const table = this.#named;
    if (table === undefined) return 0;
    const slots = table.expiry.expired(timeMs, limit);
    for (const slot of slots) {
      assert(!(table.expiry.get(slot) > timeMs), "a named request is kept until it expires");
      this.#count(-table.bytesAt(slot));
      table.deleteAt(slot);
    }
    assert(table.size > 0 || table.bytes === 0, "freed named requests leave no bytes counted");
    if (table.size === 0) this.#named = undefined;
    return slots.length;
  }

  /** Yields one record per request. The table may change meanwhile. */
  *records(): Generator<[string, ClientRecord]> {
    for (const [name, { oldest, timeMs, sequences, results }] of [...this.#clients]) {
      yield* sequences.toArray().map((
        sequence,
      ): [string, ClientRecord] => [name, {
        oldest,
        timeMs,
        done: [[sequence, results?.get(sequence) ?? null]],
      }]);
    }
    for (let cursor = 0; cursor < END_CURSOR && this.#named !== undefined;) {
      const table = this.#named;
      const page = table.scan(cursor, 16 * 1024);
      cursor = page.cursor;
      yield* page.slots.map((slot): [string, ClientRecord] => [table.keyAt(slot), {
        oldest: 1,
        timeMs: table.expiry.get(slot) - RETENTION_MS,
        done: [[1, table.textAt(slot) || null]],
      }]);
    }
  }

  /** A copy of the records of a client that is not a named request. */
  recordOf(name: string): { oldest: number; timeMs: number; done: [number, string | null][] } {
    const { oldest = 0, timeMs = 0, sequences, results } = this.#clients.get(name) ?? {};
    const all = sequences?.toArray() ?? [];
    return {
      oldest,
      timeMs,
      done: all.map((sequence) => [sequence, results?.get(sequence) ?? null]),
    };
  }

  restore(name: string, { oldest, timeMs, done }: ClientRecord): void {
    for (const [sequence, result] of done) this.add([name, sequence, oldest], result, timeMs);
  }

  clear(): void {
    this.#clients.clear();
    this.#named = undefined;
    this.#count(-this.bytes);
  }

  #dropBelow({ sequences, results }: Client, end: number): void {
    while (sequences.lowest < end) {
      const sequence = sequences.shift();
      this.#count(-RECORD_BYTES - (results?.get(sequence)?.length ?? 0));
      results?.delete(sequence);
    }
  }

  #count(bytes: number): void {
    this.bytes += bytes;
    this.#usage.deduplicationBytes += bytes;
  }
}
