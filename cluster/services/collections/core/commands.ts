/**
 * The commands that a leader evaluates on one collection. A command is JSON, except for the most
 * frequent, which are cheaper to parse. An absent number is empty there.
 *
 * - A push is `pMAX_LENGTH TTL`, and then one encoded value a line, so that no member decodes them.
 *   A list's results are such lines too.
 * - An add of one item is `aSCORE TTL`, a line break and the item.
 * - A query of a score is `s` and the item, and a slice from the oldest item on is `lSTART LIMIT`.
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
/** Of a command's text, and of the result of a `range` or `peek`, unless it has only one item. */
export const MAX_TEXT_LENGTH: number = 4 * 1024 * 1024;
/** Of the result of a `shift` or `take`, unless it has only one item. */
export const MAX_TAKEN_BYTES: number = 1024 * 1024;
/** An item of a result counts as this much more than its text, which bounds the time of one step. */
export const ITEM_OVERHEAD = 32;
/** The items that one step of `removeRange` removes. */
export const REMOVAL_PAGE = 4_096;

/** The results that are errors. No JSON begins like them. */
export const FAILURES = {
  tooLarge: "!tooLarge",
  /** A leader of the release before also gives it for a command that it does not know. */
  malformed: "!malformed",
  bug: "!bug",
  upgradePending: "!upgradePending",
  /** Of a `peek` at a list that needs an `identify` first. */
  noId: "!noId",
} as const;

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
  | { readonly type: "size" | "delete" | "expiresAt" }
  | ({ readonly type: "touch" } & Expiring);

export type ListCommand =
  | ({
    readonly type: "push";
    readonly items: readonly string[];
    readonly maxLength?: number | undefined;
  } & Expiring)
  | { readonly type: "shift" | "drop"; readonly count: number }
  /** Its result is a `through`, and then the items, one a line. */
  | { readonly type: "peek"; readonly limit: number }
  | { readonly type: "dropThrough"; readonly through: string }
  /** Its result is the next `cursor`, which is empty at the end, and then items, one a line. */
  | { readonly type: "page"; readonly cursor: string }
  /** Gives an id to a list that was stored without one. */
  | { readonly type: "identify" }
  | ({ readonly type: "slice"; readonly start: number } & Paged);

export type SetCommand =
  | ({ readonly type: "add"; readonly items: readonly string[]; readonly score: number } & Expiring)
  | { readonly type: "remove"; readonly items: readonly string[] }
  | ({ readonly type: "removeRange" | "count" } & Bounds)
  | { readonly type: "score"; readonly item: string }
  | ({ readonly type: "range"; readonly after?: Row | undefined } & Bounds & Paged)
  | ({ readonly type: "take"; readonly count: number } & Pick<Bounds, "max">);

export type Command = CommonCommand | ListCommand | SetCommand;

const name: Shape = (value) => typeof value === "string" && value.length <= MAX_NAME_LENGTH;
const score: Shape = Number.isFinite;
const ttlMs: Shape = (value) =>
  value === undefined || (count(value) && (value as number) <= MAX_TTL_MS);

const SHAPES = /* @__PURE__ */ (() => {
  const min = optional(score), max = min;
  const paged = { limit: optional(count), reverse: optional(flag) };
  const items = listOf(name, MAX_CALL_ITEMS);
  const bare = record({});
  const common = { size: bare, delete: bare, expiresAt: bare, touch: record({ ttlMs }) };
  const of = <C extends Command>(own: Record<C["type"], Shape>) =>
    new Map<unknown, Shape>(Object.entries({ ...common, ...own }));
  return {
    list: of<Exclude<ListCommand, { type: "push" }>>({
      shift: record({ count }),
      drop: record({ count }),
      peek: record({ limit: count }),
      dropThrough: record({ through: name }),
      page: record({ cursor: name }),
      identify: bare,
      slice: record({ start: count, ...paged }),
    }),
    set: of<Exclude<SetCommand, { type: "score" }>>({
      add: record({ items, score, ttlMs }),
      remove: record({ items }),
      removeRange: record({ min, max }),
      count: record({ min, max }),
      range: record({ after: optional(tuple(name, score)), min, max, ...paged }),
      take: record({ count, max }),
    }),
  };
})();

/** Whether a command changes nothing. */
export function isQuery(type: Command["type"]): boolean {
  return type === "size" || type === "slice" || type === "score" || type === "range" ||
    type === "peek" || type === "page" || type === "count" || type === "expiresAt";
}

/** Whether a command works only at a protocol level whose lists have ids. */
export function needsListIds(type: Command["type"]): boolean {
  return type === "peek" || type === "dropThrough" || type === "identify";
}

export function encodeCommand(command: Command): string {
  if (command.type === "push") {
    let text = `p${command.maxLength ?? ""} ${command.ttlMs ?? ""}`;
    for (const item of command.items) text += `\n${item}`;
    return text;
  }
  if (command.type === "score") return `s${command.item}`;
  if (command.type === "slice" && command.reverse === undefined) {
    return `l${command.start} ${command.limit ?? ""}`;
  }
  return command.type === "add" && command.items.length === 1
    ? `a${command.score} ${command.ttlMs ?? ""}\n${command.items[0]}`
    : JSON.stringify(command);
}

/** Returns `undefined` for a string that no handle of that kind sends. */
export function parseCommand(text: string, kind: "list" | "set"): Command | undefined {
  if (text[0] === (kind === "list" ? "p" : "a")) return parseCompact(text);
  if (text[0] === (kind === "list" ? "l" : "s")) return parseCompactQuery(text);
  try {
    const command = JSON.parse(text);
    return SHAPES[kind].get(command?.type)?.(command) ? command : undefined;
  } catch {
    return undefined;
  }
}

function parseCompact(text: string): Command | undefined {
  const space = text.indexOf(" "), lineBreak = text.indexOf("\n");
  const end = lineBreak < 0 ? text.length : lineBreak;
  if (space < 0 || space > end) return undefined;
  const first = numberIn(text, 1, space), ttl = numberIn(text, space + 1, end);
  if (!ttlMs(ttl)) return undefined;
  const rest = text.slice(end + 1);
  if (text[0] === "a") {
    const isValid = score(first) && lineBreak > 0 && name(rest);
    return isValid ? { type: "add", items: [rest], score: first!, ttlMs: ttl } : undefined;
  }
  const items = lineBreak < 0 ? [] : linesOf(rest, MAX_CALL_ITEMS + 1);
  const isValid = (first === undefined || count(first)) && items.length <= MAX_CALL_ITEMS &&
    !items.includes("");
  return isValid ? { type: "push", items, maxLength: first, ttlMs: ttl } : undefined;
}

function parseCompactQuery(text: string): Command | undefined {
  if (text[0] === "s") {
    const item = text.slice(1);
    return name(item) ? { type: "score", item } : undefined;
  }
  const space = text.indexOf(" ");
  const start = numberIn(text, 1, space), limit = numberIn(text, space + 1, text.length);
  const isValid = space > 0 && count(start) && (limit === undefined || count(limit));
  return isValid ? { type: "slice", start: start!, limit, reverse: undefined } : undefined;
}

/** Most texts have one line, for which `split` would cost as much as the rest of a read. */
export function linesOf(text: string, limit?: number): readonly string[] {
  return text.includes("\n") ? text.split("\n", limit) : [text];
}

function numberIn(text: string, start: number, end: number): number | undefined {
  return start === end ? undefined : Number(text.slice(start, end));
}
