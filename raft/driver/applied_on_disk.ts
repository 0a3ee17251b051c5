/**
 * Finds the position of a state machine that keeps its own data on disk.
 *
 * @module
 */
import { assertFunction, assertRange } from "../../kit/pure/arguments.ts";
import type { Recovered } from "../core/contract.ts";
import type { Index } from "../core/entry.ts";
import type { StateMachine } from "../state_machine.ts";

/**
 * Returns the index through which the state machine has all commands, or 0 if it starts empty.
 *
 * @throws {TypeError} When `appliedIndexOnDisk` is not a method.
 * @throws {RangeError} When the value is not an index of the recovered log.
 */
export async function readAppliedOnDisk<Result>(
  stateMachine: StateMachine<Result>,
  { entries, snapshot }: Recovered,
): Promise<Index> {
  if (stateMachine.appliedIndexOnDisk === undefined) return 0;
  assertFunction("open a node", "stateMachine.appliedIndexOnDisk", stateMachine.appliedIndexOnDisk);
  const index = await stateMachine.appliedIndexOnDisk();
  assertRange("open a node", "stateMachine.appliedIndexOnDisk()", index, {
    type: "integer",
    min: 0,
  });
  // Only durable entries are applied, so such data belongs to another log. New commands would be
  // given the same indexes, and skipped.
  const lastIndex = entries.at(-1)?.index ?? snapshot?.index ?? 0;
  if (index > lastIndex) {
    throw new RangeError(
      `Cannot open a node as its state machine has applied index ${index}, but its log ends at ${lastIndex}: use the log that this data was written with, or delete the data and join under a new id`,
    );
  }
  return index;
}
