/**
 * A sequential model of one list or set, and a search for an order of calls that it explains (Wing and
 * Gong, with Lowe's cache of visited states). The checker in `linearizability/` knows only registers.
 *
 * @module
 */

export type Row = readonly [item: string, score: number];

/** `range` reads all items, and `take` is a list's `shift` too. */
export type Command =
  | { readonly type: "delete" | "size" | "range" }
  | { readonly type: "touch"; readonly hasTtl: boolean }
  | { readonly type: "take"; readonly count: number }
  | { readonly type: "remove"; readonly items: readonly string[] }
  | ({ readonly type: "push"; readonly maxLength: number } & Addition)
  | ({ readonly type: "add"; readonly score: number } & Addition);

interface Addition {
  readonly items: readonly string[];
  readonly hasTtl: boolean;
}

/** One call. Without a result it may take effect at any time after its invocation, or never. */
export interface Call {
  readonly command: Command;
  /** An earlier call of the same caller. It comes first, unless it has failed and this one only reads. */
  readonly previous?: Call | undefined;
  /** These two are places in the order of all events. */
  readonly invoked: number;
  returned: number;
  /** As `String()` formats it. */
  result?: string;
  /** Whether its error said that it had no effect. */
  isRefused?: boolean;
}

/** Clocks are skewed, so a collection with a deadline may expire at any time, but only whole and once. */
interface Model {
  readonly items: readonly (string | Row)[];
  readonly hasDeadline: boolean;
}

const EMPTY: Model = { items: [], hasDeadline: false };
const MAX_STATES = 300_000;

function apply(model: Model, command: Command): readonly [next: Model, result: unknown] {
  const { items } = model, rows = items as readonly Row[];
  const hasDeadline = model.hasDeadline || ("hasTtl" in command && command.hasTtl);
  const having = (items: Model["items"]) => items.length === 0 ? EMPTY : { items, hasDeadline };
  switch (command.type) {
    case "size":
      return [model, items.length];
    case "range":
      return [model, items];
    case "delete":
      return [EMPTY, items.length > 0];
    case "touch":
      return [having(items), items.length > 0];
    case "take":
      return [having(items.slice(command.count)), items.slice(0, command.count)];
    case "push": {
      const kept = [...items, ...command.items].slice(-command.maxLength);
      return [having(kept), kept.length];
    }
    case "remove":
    case "add": {
      const named = new Set(command.items), kept = rows.filter(([item]) => !named.has(item));
      if (command.type === "remove") return [having(kept), rows.length - kept.length];
      for (const item of named) kept.push([item, command.score]);
      kept.sort((a, b) => a[1] - b[1] || (a[0] < b[0] ? -1 : 1));
      return [having(kept), kept.length - rows.length];
    }
  }
}

function isRead({ command: { type } }: Call): boolean {
  return type === "size" || type === "range";
}

/** @param history In the order of invocation. @returns `undefined` if it is linearizable. */
export function violationIn(history: readonly Call[]): string | undefined {
  const calls = history.filter((call) =>
    call.result !== undefined || !(call.isRefused || isRead(call))
  );
  /** The sets of unapplied unknown calls with which each state was reached. A subset of one can do no better. */
  const visited = new Map<string, Call[][]>();
  let states = 0;
  let furthest: Call | undefined;

  const search = (model: Model, left: readonly Call[]): boolean => {
    const [known, unknown] = [true, false].map((isKnown) =>
      left.filter(({ result }) => (result !== undefined) === isKnown)
    ) as [Call[], Call[]];
    if (known.length === 0) return true;
    const due = known.reduce((a, b) => a.returned < b.returned ? a : b);
    const isOpen = ({ invoked }: Call) => invoked < due.returned;
    const id = `${known.length} ${known.filter(isOpen).map(({ invoked }) => invoked)}` +
      ` ${model.hasDeadline} ${model.items}`;
    const earlier = visited.get(id) ?? [];
    if (earlier.some((calls) => unknown.every((call) => calls.includes(call)))) return false;
    if (++states > MAX_STATES) return false;
    visited.set(id, [...earlier, unknown]);
    if (due.returned > (furthest?.returned ?? 0)) furthest = due;
    const continues = (call: Call) => {
      if (!isOpen(call) || known.includes(call.previous!)) return false;
      const [next, result] = apply(model, call.command);
      if (call.result !== undefined && call.result !== String(result)) return false;
      const fenced = isRead(call) ? undefined : call.previous;
      return search(next, left.filter((one) => one !== call && one !== fenced));
    };
    return known.some(continues) || (model.hasDeadline && search(EMPTY, left)) ||
      unknown.some(continues);
  };

  if (search(EMPTY, calls)) return undefined;
  if (states > MAX_STATES) return `the search was exhausted after ${MAX_STATES} states`;
  const { command, result } = furthest!;
  return `no order explains that ${command.type} returned "${result!.slice(0, 80)}"`;
}
