// @ts-nocheck: test code
/**
 * Helpers for ReadIndex tests.
 *
 * @module
 */
import { of, Solo } from "./_harness_solo.ts";
import type { RaftEffect } from "../contract.ts";

/** Requests a read index. */
export const read = (solo: Solo, number: number): readonly RaftEffect[] =>
  solo.step({ type: "readIndex", read: number });
/** Returns the completed reads and their indexes. */
export const ready = (effects: readonly RaftEffect[]): readonly (readonly [number, number])[] =>
  of(effects, "readReady").map((e) => [e.read, e.index]);
/** Returns the failed reads and their reasons. */
export const failed = (effects: readonly RaftEffect[]): readonly (readonly [number, string])[] =>
  of(effects, "readFailed").map((e) => [e.read, e.reason]);
/** Delivers a heartbeat response. */
export const beat = (solo: Solo, round: number, from = "b"): readonly RaftEffect[] =>
  solo.receive({ type: "heartbeatReply", from, term: solo.core.status.term, round });

/** Returns a leader, by default of three, that has committed in its term. */
export function leader(init: ConstructorParameters<typeof Solo>[0] = {}): Solo {
  const solo = new Solo(init);
  solo.leadAndCommit();
  return solo;
}
