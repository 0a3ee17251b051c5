/**
 * The application's replicated state machine.
 *
 * @module
 */
import type { Index, Term } from "./core/entry.ts";

/** A committed command. */
export interface AppliedCommand {
  /** The log index. It increases with each command, possibly with gaps. */
  readonly index: Index;
  /** The term in which the command was appended. */
  readonly term: Term;
  /** The proposed bytes. They are immutable and may be retained. */
  readonly command: Uint8Array;
}

/**
 * A deterministic state machine: the same command sequence must produce the same state and results
 * on every member. It must not depend on clocks, randomness or process-local state.
 *
 * Each start restores the latest snapshot and **applies all later commands again**. A state machine
 * must therefore start empty, or report its position with {@link appliedIndexOnDisk}.
 *
 * Method calls never overlap, even if they return promises. Only the chunks of a {@link snapshot}
 * may be read while later commands are applied.
 */
export interface StateMachine<Result = unknown> {
  /**
   * Applies committed commands, in order.
   *
   * @returns One result per command. Return application errors as results: throwing or rejecting
   * halts the node, because its state may have diverged.
   */
  apply(commands: readonly AppliedCommand[]): readonly Result[] | Promise<readonly Result[]>;
  /**
   * Returns the current state as chunks, in one of two ways.
   *
   * - A generator function (`*snapshot()` or `async *snapshot()`) may read the live state. Later
   *   commands, and reads that need them, wait until it ends or is abandoned.
   * - Any other function must capture the state before it returns, even if it returns a generator.
   *   Its chunks are read while later commands are applied and must not reflect them, so copy the
   *   state or keep it immutable.
   *
   * A chunk may be any typed array or `DataView`. A failure costs only that snapshot: the node keeps
   * its log and tries again. So do five minutes without a chunk.
   */
  snapshot(): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /**
   * Replaces the state with a snapshot from any member. The change must be atomic to readers: build
   * the new state separately, then swap it in. Chunk boundaries may differ from those written.
   *
   * @param snapshot Its `index` is the log index that the snapshot covers.
   */
  restore(chunks: AsyncIterable<Uint8Array>, snapshot?: { readonly index: Index }): Promise<void>;
  /**
   * For a state machine that keeps its own data on disk: returns the last index in that data, or 0
   * if there is none. Store the index in the same transaction as the data, in both {@link apply}
   * and {@link restore}.
   *
   * It is called once, before any other method. The state machine then gets only later commands and
   * later snapshots. A retry of a skipped command is still deduplicated, but may fail with
   * `resultLost`. `RaftNode.open` throws a `RangeError` if the index is beyond the log.
   *
   * @example Usage
   * ```ts
   * import { DatabaseSync } from "node:sqlite";
   * import type { StateMachine } from "@ck/cluster/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const db = new DatabaseSync(":memory:"); // in a real program, a file
   * db.exec("CREATE TABLE counter (value, applied); INSERT INTO counter VALUES (0, 0)");
   * const add = db.prepare("UPDATE counter SET value = value + ?, applied = ? RETURNING value");
   *
   * const counter: Pick<StateMachine<number>, "apply" | "appliedIndexOnDisk"> = {
   *   apply: (commands) =>
   *     commands.map(({ command, index }) => Number(add.get(command[0]!, index)!.value)),
   *   appliedIndexOnDisk: () => Number(db.prepare("SELECT applied FROM counter").get()!.applied),
   * };
   *
   * counter.apply([{ index: 7, term: 1, command: Uint8Array.of(5) }]);
   * assertEquals(counter.appliedIndexOnDisk!(), 7);
   * db.close();
   * ```
   */
  appliedIndexOnDisk?(): Index | Promise<Index>;
  /**
   * Serializes the results of commands with a session. They are replicated state, so that a
   * duplicate gets the original's result. Forwarded commands always have a session. If the codec
   * throws, as the default does for all that JSON would change, the first call still gets its result and a duplicate fails
   * with `resultLost`.
   *
   * @default {JSON}
   */
  readonly results?: ResultCodec<Result>;
}

/** Serializes results deterministically. */
export interface ResultCodec<Result> {
  /** Encodes a result. */
  encode(result: Result): Uint8Array;
  /** Decodes the output of {@link encode}. */
  decode(bytes: Uint8Array): Result;
}
