import { isRead, type Operation, type Value } from "./operation.ts";
import { type Initial, unseen } from "./problem.ts";
import { searchKey } from "./search.ts";
import { finds, makes, refused } from "./resolve_unknown.ts";

/** Options of {@link explain}. */
export interface ExplainOptions {
  /** The register's initial value. */
  readonly initial: Value;
  /** Step limit of one search. */
  readonly maxSteps: number;
  /** Step limit across all searches. Each input operation of a search also counts as a step. */
  readonly maxTotalSteps: number;
}

/** A counterexample to a key's linearizability. */
export interface Explanation {
  /** The first operation whose response makes the history invalid. */
  readonly offending: Operation;
  /**
   * A small non-linearizable set that includes `offending`. Operations that return after
   * `offending`, or are in progress when the window begins, are given unknown outcomes because
   * their results are irrelevant.
   */
  readonly operations: readonly Operation[];
  /** Whether the counterexample holds for every initial value, or only for the history's. */
  readonly anyInitial: boolean;
}

/** Maximum number of initial values to try for a window. */
const MAX_INITIALS = 128;

/**
 * Shrinks a key's non-linearizable history. Each step leaves a counterexample that implies the
 * original violation:
 *
 * 1. Find the shortest invalid prefix, in response order.
 * 2. Find a short suffix of it that is invalid for every initial value.
 * 3. Remove reads and unobserved writes while the remainder stays invalid.
 *
 * Shrinking stops at the step limit.
 */
export function explain(operations: readonly Operation[], options: ExplainOptions): Explanation {
  let left = options.maxTotalSteps;
  const fails = (some: readonly Operation[], initials: readonly Initial[]): boolean =>
    initials.every((initial) => {
      if (left <= 0) return false;
      const maxSteps = Math.min(options.maxSteps, left);
      const { verdict, steps } = searchKey(some, { initial, maxSteps });
      left -= steps + some.length;
      return verdict === "violation";
    });
  const returns = operations.filter(({ returned }) => returned !== Infinity)
    .sort((a, b) => a.returned - b.returned);
  let [low, high] = [0, returns.length - 1];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (fails(until(operations, returns[middle]!.returned), [options.initial])) high = middle;
    else low = middle + 1;
  }
  const offending = returns[high]!;
  let kept = until(operations, offending.returned);
  let initials: readonly Initial[] | undefined = [options.initial];
  let anyInitial = false;
  for (let length = 2; length <= high && !kept.some(isStale); length *= 2) {
    const window = since(kept, returns[high - length]!.returned);
    const possible = initialsOf(window);
    if (possible === undefined || !fails(window, possible)) continue;
    [kept, initials, anyInitial] = [window, possible, true];
    break;
  }
  kept = withoutNeedless(kept, offending, (rest) => {
    const possible = anyInitial ? initialsOf(rest) : initials;
    return possible !== undefined && fails(rest, possible);
  });
  return { offending, operations: kept, anyInitial };
}

function isStale({ kind }: Operation): boolean {
  return kind === "staleRead";
}

/** Returns the history as of a response, without any later responses. */
function until(operations: readonly Operation[], position: number): readonly Operation[] {
  return operations.filter(({ invoked }) => invoked < position).flatMap((operation) =>
    operation.returned <= position ? [operation] : open(operation)
  );
}

/**
 * Returns the operations that completed after a position. Those in progress at that position may
 * already have taken effect.
 */
function since(operations: readonly Operation[], position: number): readonly Operation[] {
  return operations.filter(({ returned }) => returned > position).flatMap((operation) =>
    operation.invoked > position ? [operation] : open(operation)
  );
}

function open(operation: Operation): readonly Operation[] {
  return isRead(operation.kind)
    ? []
    : [{ ...operation, result: undefined, returned: Infinity, returnedAt: Infinity }];
}

/**
 * Lists the initial values that the operations can distinguish: each observed value, those values
 * without appended suffixes, and one unobserved value. Returns `undefined` if there are too many.
 */
function initialsOf(operations: readonly Operation[]): readonly Initial[] | undefined {
  const initials = new Set<Initial>([unseen]);
  const texts: string[] = [];
  for (const operation of operations) {
    const found = finds(operation);
    if (found !== undefined) initials.add(found);
    if (operation.kind !== "append") continue;
    texts.push(`${operation.argument ?? ""}`);
    if (typeof operation.result === "string" && operation.returned !== Infinity) {
      initials.add(operation.result);
    }
  }
  for (const initial of initials) {
    if (initials.size > MAX_INITIALS) return undefined;
    if (typeof initial !== "string") continue;
    for (const text of texts) {
      if (!initial.endsWith(text)) continue;
      const rest = initial.slice(0, initial.length - text.length);
      initials.add(rest);
      if (rest === "") initials.add(null);
      else if (`${Number(rest)}` === rest) initials.add(Number(rest));
    }
  }
  return [...initials];
}

function withoutNeedless(
  operations: readonly Operation[],
  offending: Operation,
  fails: (rest: readonly Operation[]) => boolean,
): readonly Operation[] {
  let kept = operations;
  const attempt = (rest: readonly Operation[]): boolean => {
    if (rest.length === kept.length || !fails(rest)) return false;
    kept = rest;
    return true;
  };
  const needless = (operation: Operation) => operation.id !== offending.id;
  for (let before = -1; before !== kept.length;) {
    before = kept.length;
    attempt(kept.filter(({ kind, id }) => !isRead(kind) || id === offending.id));
    const reads = kept.filter((operation) => isRead(operation.kind) && needless(operation));
    for (let size = reads.length >> 1; size >= 1; size >>= 1) {
      for (let at = 0; at < reads.length; at += size) {
        const gone = new Set(reads.slice(at, at + size));
        attempt(kept.filter((operation) => !gone.has(operation)));
      }
    }
    const blind = new Set(unseenChanges(kept).filter(needless));
    if (attempt(kept.filter((operation) => !blind.has(operation)))) continue;
    for (const change of blind) {
      if (unseenChanges(kept).includes(change)) {
        attempt(kept.filter((operation) => operation !== change));
      }
    }
  }
  return kept;
}

/** Returns the writes whose removal no operation can observe; see `resolveUnknown()`. */
function unseenChanges(operations: readonly Operation[]): readonly Operation[] {
  const sees = operations.some((operation) => refused(operation) || operation.kind === "append");
  if (sees) {
    return operations.filter(({ kind, returned }) => !isRead(kind) && returned === Infinity);
  }
  const found = new Set(operations.map(finds));
  return operations.filter((operation) => !isRead(operation.kind) && !found.has(makes(operation)));
}
