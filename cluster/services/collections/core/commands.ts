/**
 * The commands that a leader evaluates on one collection. A command is a line of JSON. A list's items
 * follow it, and form its results, one encoded value a line, so that no member decodes them.
 *
 * @module
 */
import {
  count,
  flag,
  listOf,
  optional,
  record,
  type Shape,
  tuple,
} from "../../../../kit/pure/shapes.ts";
import { MAX_TTL_MS } from "../../../store/core/operation.ts";

/** Of a collection's key, and of a set's item. */
export const MAX_NAME_LENGTH = 1_024;
/** Of one call. */
export const MAX_CALL_ITEMS = 10_000;
/** Of a command's text, and of the result of a `range`. */
export const MAX_TEXT_LENGTH: number = 4 * 1024 * 1024;
/** Of the result of a `shift` or `take`, unless it has only one item. */
export const MAX_TAKEN_BYTES: number = 1024 * 1024;
/** An item of a result counts as this much more than its text, which bounds the time of one step. */
export const ITEM_OVERHEAD = 32;
/** The items that one step of `removeRange` removes. */
export const REMOVAL_PAGE = 4_096;

/** The results that are errors. No JSON begins like them. */
export const FAILURES = { tooLarge: "!tooLarge", malformed: "!malformed", bug: "!bug" } as const;

/** An item of a set. Sets are ordered by score, and then by item. */
export type Row = readonly [item: string, score: number];

/** An absent bound is infinite. */
export interface Bounds {
  readonly min?: number | undefined;
  readonly max?: number | undefined;
}

/** An absent `ttlMs` keeps the deadline, and 0 removes it. */
interface Expiring {
  readonly ttlMs?: number | undefined;
}

interface Paged {
  readonly limit?: number | undefined;
  readonly reverse?: boolean | undefined;
}

/** The commands of both kinds. */
export type CommonCommand =
  | { readonly type: "size" | "delete" }
  | ({ readonly type: "touch" } & Expiring);

export type ListCommand =
  | ({
    readonly type: "push";
    readonly items: readonly string[];
    readonly maxLength?: number | undefined;
  } & Expiring)
  | { readonly type: "shift" | "drop"; readonly count: number }
  | ({ readonly type: "slice"; readonly start: number } & Paged);

export type SetCommand =
  | ({ readonly type: "add"; readonly items: readonly string[]; readonly score: number } & Expiring)
  | { readonly type: "remove"; readonly items: readonly string[] }
  | ({ readonly type: "removeRange" } & Bounds)
  | { readonly type: "score"; readonly item: string }
  | ({ readonly type: "range"; readonly after?: Row | undefined } & Bounds & Paged)
  | ({ readonly type: "take"; readonly count: number } & Pick<Bounds, "max">);

export type Command = CommonCommand | ListCommand | SetCommand;

const name: Shape = (value) => typeof value === "string" && value.length <= MAX_NAME_LENGTH;
const score: Shape = Number.isFinite;

const SHAPES = /* @__PURE__ */ (() => {
  const ttlMs = optional((value) => count(value) && (value as number) <= MAX_TTL_MS);
  const min = optional(score), max = min;
  const paged = { limit: optional(count), reverse: optional(flag) };
  const items = listOf(name, MAX_CALL_ITEMS);
  const common = { size: record({}), delete: record({}), touch: record({ ttlMs }) };
  const of = <C extends Command>(own: Record<C["type"], Shape>) =>
    new Map<unknown, Shape>(Object.entries({ ...common, ...own }));
  return {
    list: of<ListCommand>({
      push: record({ ttlMs, maxLength: optional(count) }),
      shift: record({ count }),
      drop: record({ count }),
      slice: record({ start: count, ...paged }),
    }),
    set: of<SetCommand>({
      add: record({ items, score, ttlMs }),
      remove: record({ items }),
      removeRange: record({ min, max }),
      score: record({ item: name }),
      range: record({ after: optional(tuple(name, score)), min, max, ...paged }),
      take: record({ count, max }),
    }),
  };
})();

/** Whether a command changes nothing. */
export function isQuery(type: Command["type"]): boolean {
  return type === "size" || type === "slice" || type === "score" || type === "range";
}

export function encodeCommand(command: Command): string {
  if (command.type !== "push") return JSON.stringify(command);
  const { type, maxLength, ttlMs, items } = command;
  const line = JSON.stringify({ type, maxLength, ttlMs });
  return items.length === 0 ? line : `${line}\n${items.join("\n")}`;
}

/** Returns `undefined` for a text that no handle of that kind sends. */
export function parseCommand(text: string, kind: "list" | "set"): Command | undefined {
  const end = text.indexOf("\n");
  let command;
  try {
    command = JSON.parse(end < 0 ? text : text.slice(0, end));
  } catch {
    return undefined;
  }
  if (!SHAPES[kind].get(command?.type)?.(command)) return undefined;
  if (command.type !== "push") return command;
  const items = command.items = end < 0 ? [] : text.slice(end + 1).split("\n", MAX_CALL_ITEMS + 1);
  return items.length <= MAX_CALL_ITEMS && !items.includes("") ? command : undefined;
}
