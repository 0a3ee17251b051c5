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
 * Method calls never overlap, even if they return promises. Only the chunks of a {@link snapshot}
 * are read while later commands are applied.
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
   * Captures the current state and returns immediately. The chunks are read while later commands
   * are applied and must not reflect them, so copy the state or keep it immutable.
   */
  snapshot(): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /**
   * Replaces the state with a snapshot from any member. The change must be atomic to readers: build
   * the new state separately, then swap it in. Chunk boundaries may differ from those written.
   */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /**
   * Serializes the results of commands with a session. They are replicated state, so that a
   * duplicate gets the original's result.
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
