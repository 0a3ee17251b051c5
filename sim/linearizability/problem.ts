import { appended, isRead, type Operation, type Value } from "./operation.ts";
import { resolveUnknown } from "./resolve_unknown.ts";

/** Represents any value that no operation mentions. Appending to it yields `unseen` again. */
export const unseen: unique symbol = Symbol("unseen");

/** A register's value before the first operation. */
export type Initial = Value | typeof unseen;

/** The interned value that matches nothing. */
export const UNSEEN = 0;

/** The operation codes used by the search. */
export const Code = Object.freeze(
  {
    /** Requires state `a`. */
    read: 0,
    /** A failed `cas`, which requires any state but `a`. */
    refused: 1,
    /** Sets the state to `a`. */
    write: 2,
    /** Requires state `a` and sets it to `b`. */
    replace: 3,
    /** Appends `a`. The result must be `b`, unless `b` is −1. */
    append: 4,
  } as const,
);

/** The operations of one key as parallel arrays, in invocation order. */
export interface Problem {
  readonly operations: readonly Operation[];
  readonly code: Uint8Array;
  readonly a: Int32Array;
  readonly b: Int32Array;
  /** Positions of invocation and of return. */
  readonly call: Float64Array;
  readonly ret: Float64Array;
  /** The operation's bit in a configuration, unique among concurrent ones; −1 for a stale read. */
  readonly slot: Int32Array;
  readonly slots: number;
  /** The operations that must take effect, in response order. */
  readonly returns: Int32Array;
  /** The stale reads of each process, in order. */
  readonly staleChains: readonly Int32Array[];
  /**
   * An identical earlier operation with unknown outcome, or −1. By symmetry, it is linearized
   * first.
   */
  readonly twin: Int32Array;
  /** Whether there are no appends, so that the operations that can write each value are known. */
  readonly plain: boolean;
  readonly initial: number;
  /** Number of distinct values. */
  readonly values: number;
  /** Returns the interned result of an append, or −1 if it contradicts the reads. */
  append(state: number, text: number): number;
}

class Values {
  readonly #ids = new Map<Value, number>();
  readonly list: (Value | undefined)[] = [undefined];

  id(value: Value): number {
    const known = this.#ids.get(value);
    if (known !== undefined) return known;
    this.#ids.set(value, this.list.length);
    return this.list.push(value) - 1;
  }
}

/** Prepares the operations of one key, stale reads included if they are given, for the search. */
export function problemOf(given: readonly Operation[], initial: Initial): Problem {
  const operations = resolveUnknown(given, initial);
  const n = operations.length;
  const values = new Values();
  const code = new Uint8Array(n);
  const [a, b] = [new Int32Array(n), new Int32Array(n)];
  const [call, ret] = [new Float64Array(n), new Float64Array(n)];
  const twin = new Int32Array(n).fill(-1);
  const twins = new Map<string, number>();
  for (const [i, operation] of operations.entries()) {
    const { kind, argument, result, invoked, returned } = operation;
    call[i] = invoked;
    ret[i] = returned;
    if (isRead(kind)) {
      code[i] = Code.read;
      a[i] = values.id(result as Value);
    } else if (kind === "cas") {
      const [expected, replacement] = argument as readonly [Value, Value];
      a[i] = values.id(expected);
      b[i] = values.id(replacement);
      code[i] = result === false && returned !== Infinity
        ? Code.refused
        : expected === replacement
        ? Code.read
        : Code.replace;
    } else {
      code[i] = kind === "write" ? Code.write : Code.append;
      a[i] = values.id(argument as Value);
      b[i] = kind === "append" && result !== undefined ? values.id(result as Value) : -1;
    }
    if (returned === Infinity) {
      const signature = `${code[i]} ${a[i]} ${b[i]}`;
      twin[i] = twins.get(signature) ?? -1;
      twins.set(signature, i);
    }
  }
  const required = operations.map((_, i) => i).filter((i) => ret[i] !== Infinity);
  const start = initial === unseen ? UNSEEN : values.id(initial);
  return {
    operations,
    code,
    a,
    b,
    call,
    ret,
    ...slotsOf(operations),
    returns: Int32Array.from(required.sort((i, j) => ret[i]! - ret[j]!)),
    staleChains: staleChainsOf(operations),
    twin,
    plain: !code.includes(Code.append),
    initial: start,
    values: values.list.length,
    append: appender(operations, values),
  };
}

// Assigns slots in invocation order, reusing each after its operation returns.
function slotsOf(
  operations: readonly Operation[],
): { readonly slot: Int32Array; readonly slots: number } {
  const slot = new Int32Array(operations.length).fill(-1);
  const freeAt: number[] = [];
  for (const [i, { kind, invoked, returned }] of operations.entries()) {
    if (kind === "staleRead") continue;
    let free = freeAt.findIndex((position) => position < invoked);
    if (free < 0) free = freeAt.length;
    freeAt[free] = returned;
    slot[i] = free;
  }
  return { slot, slots: freeAt.length };
}

function staleChainsOf(operations: readonly Operation[]): readonly Int32Array[] {
  const chains = new Map<number, number[]>();
  for (const [i, { kind, process }] of operations.entries()) {
    if (kind !== "staleRead") continue;
    const chain = chains.get(process);
    if (chain === undefined) chains.set(process, [i]);
    else chain.push(i);
  }
  return [...chains.values()].map((chain) => Int32Array.from(chain));
}

/**
 * When all writes are appends, each state is a prefix of the next. A state is therefore either a
 * prefix of the longest observed string, or longer and unobserved.
 */
function appender(
  operations: readonly Operation[],
  values: Values,
): (state: number, text: number) => number {
  const onlyAppends = operations.every(({ kind }) => isRead(kind) || kind === "append");
  let longest = "";
  if (onlyAppends) {
    for (const { result, returned } of operations) {
      if (typeof result === "string" && returned !== Infinity && result.length > longest.length) {
        longest = result;
      }
    }
  }
  const known = new Map<number, Map<number, number>>();
  return (state, text) => {
    if (state === UNSEEN) return UNSEEN;
    let made = known.get(state);
    if (made === undefined) known.set(state, made = new Map());
    let next = made.get(text);
    if (next === undefined) {
      const value = appended(values.list[state]!, values.list[text]!);
      next = !onlyAppends
        ? values.id(value)
        : value.length > longest.length
        ? UNSEEN
        : longest.startsWith(value)
        ? values.id(value)
        : -1;
      made.set(text, next);
    }
    return next;
  };
}
