import { isRead, type Operation, type Value } from "./operation.ts";
import type { Initial } from "./problem.ts";

/**
 * Resolves unknown outcomes from the results of other operations, without changing whether the key
 * is linearizable. Each unresolved operation can double the search space.
 *
 * - A read without a response is dropped, as is a write that changes nothing.
 * - A write whose value was never observed is dropped: in any order that includes it, a blind write
 *   follows before the state is next observed. This holds only without appends and failed `cas`
 *   operations, which observe any state.
 * - If only one operation can have written an observed value, it took effect before the first
 *   observer returned.
 * - With appends, an operation is dropped if its string occurs in no observed value.
 */
export function resolveUnknown(
  given: readonly Operation[],
  initial: Initial,
): readonly Operation[] {
  let operations = given.filter(({ kind, argument, returned }) =>
    returned !== Infinity || !(isRead(kind) || changesNothing(kind, argument))
  );
  if (operations.every(({ returned }) => returned !== Infinity)) return operations;
  if (operations.some(({ kind }) => kind === "append")) return withoutUnseenText(operations);
  for (let before = -1; before !== operations.length;) {
    before = operations.length;
    operations = withoutUnseenValues(operations);
  }
  return withDeadlines(operations, initial);
}

function changesNothing(kind: Operation["kind"], argument: Operation["argument"]): boolean {
  if (kind === "cas") {
    return (argument as readonly Value[])[0] === (argument as readonly Value[])[1];
  }
  return kind === "append" && (argument === "" || argument === null);
}

/** Returns the value that a `write` or `cas` stores if it takes effect, otherwise `undefined`. */
export function makes({ kind, argument, result, returned }: Operation): Value | undefined {
  if (kind === "write") return argument as Value;
  if (kind !== "cas" || (result === false && returned !== Infinity)) return undefined;
  return (argument as readonly [Value, Value])[1];
}

/** Returns the value that an operation must observe, or `undefined` if there is no single one. */
export function finds({ kind, argument, result, returned }: Operation): Value | undefined {
  if (isRead(kind)) return result as Value;
  if (kind !== "cas" || (result === false && returned !== Infinity)) return undefined;
  return (argument as readonly [Value, Value])[0];
}

/** Whether an operation is a `cas` whose comparison failed. */
export function refused({ kind, result, returned }: Operation): boolean {
  return kind === "cas" && result === false && returned !== Infinity;
}

function withoutUnseenValues(operations: readonly Operation[]): Operation[] {
  if (operations.some(refused)) return [...operations];
  const seen = new Set(operations.map(finds));
  return operations.filter((operation) =>
    operation.returned !== Infinity || seen.has(makes(operation))
  );
}

function withDeadlines(operations: readonly Operation[], initial: Initial): readonly Operation[] {
  const makers = new Map<Value, number>();
  const firstSeen = new Map<Value, number>();
  for (const operation of operations) {
    const [made, found] = [makes(operation), finds(operation)];
    if (made !== undefined) makers.set(made, (makers.get(made) ?? 0) + 1);
    if (found !== undefined && operation.returned !== Infinity) {
      firstSeen.set(found, Math.min(firstSeen.get(found) ?? Infinity, operation.returned));
    }
  }
  return operations.map((operation) => {
    const made = makes(operation);
    if (operation.returned !== Infinity || made === undefined) return operation;
    const seen = firstSeen.get(made);
    if (seen === undefined || makers.get(made) !== 1 || made === initial) return operation;
    const returned = seen - 0.5;
    // A value observed before its write was invoked is a violation, which the search will report.
    return returned < operation.invoked ? operation : { ...operation, result: true, returned };
  });
}

// If no observed value contains a string, no state was observed from its write until the next blind
// write.
function withoutUnseenText(operations: readonly Operation[]): readonly Operation[] {
  if (operations.some(refused)) return operations;
  const seen = new Set<string>();
  for (const operation of operations) {
    const { kind, result, returned } = operation;
    const found = kind === "append" && returned !== Infinity ? result : finds(operation);
    if (found !== undefined) seen.add(`${found ?? ""}`);
  }
  const texts = [...seen];
  return operations.filter((operation) => {
    if (operation.returned !== Infinity) return true;
    const made = operation.kind === "append" ? operation.argument : makes(operation);
    return texts.some((text) => text.includes(`${made ?? ""}`));
  });
}
