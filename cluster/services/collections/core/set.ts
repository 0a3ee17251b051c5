/**
 * Sets, and their commands.
 *
 * @module
 */
import { blankOf } from "../../../../kit/pure/blank.ts";
import { utf8Length } from "../../../../kit/pure/utf8_length.ts";
import type { Write } from "../../../store/core/change.ts";
import { Body, type BodyPlace, type Collection, type Inline } from "./collection.ts";
import {
  type Bounds,
  FAILURES,
  ITEM_OVERHEAD,
  MAX_TAKEN_BYTES,
  MAX_TEXT_LENGTH,
  REMOVAL_PAGE,
  type Row,
  type SetCommand,
} from "./commands.ts";
import type { BodyRef } from "./records.ts";
import { compareRows, type IsBefore, ScoreIndex } from "./score_index.ts";

/** One command changes an item at most once. */
export interface ScoredSet extends Collection {
  scoreOf(item: string): number | undefined;
  /** @param old The item's score so far. */
  put(row: Row, old: number | undefined, writes: Write[]): void;
  delete(row: Row, writes: Write[]): void;
  /** As {@link ScoreIndex.rows}. */
  rows(isBefore: IsBefore, reverse: boolean): Iterable<Row>;
  /** The number of rows before a place. */
  rankOf(isBefore: IsBefore): number;
}

/** A small set. */
export class InlineSet implements ScoredSet, Inline {
  static readonly blank: object = /* @__PURE__ */ blankOf(this, null);
  readonly #scores: Map<string, number>;

  constructor(header: string | null) {
    this.#scores = new Map(header === null ? [] : JSON.parse(header));
  }

  get size(): number {
    return this.#scores.size;
  }

  get header(): string {
    return JSON.stringify([...this.#scores]);
  }

  scoreOf(item: string): number | undefined {
    return this.#scores.get(item);
  }

  put(row: Row): void {
    this.#scores.set(row[0], row[1]);
  }

  delete(row: Row): void {
    this.#scores.delete(row[0]);
  }

  rows(isBefore: IsBefore, reverse: boolean): readonly Row[] {
    const rows = [...this.#scores].filter(([item, score]) => isBefore(item, score) === reverse)
      .sort((a, b) => compareRows(a[0], a[1], b));
    return reverse ? rows.reverse() : rows;
  }

  rankOf(isBefore: IsBefore): number {
    return [...this.#scores].filter(([item, score]) => isBefore(item, score)).length;
  }

  moveTo(place: BodyPlace, writes: Write[]): SetBody {
    const body = new SetBody(place);
    for (const row of this.#scores) body.put(row, undefined, writes);
    return body;
  }
}

/** A large set. The entries give each item's score, and the leader's index their order. */
export class SetBody extends Body implements ScoredSet {
  readonly header: string = JSON.stringify({ body: this.number } satisfies BodyRef);
  readonly #index = new ScoreIndex();

  get size(): number {
    return this.#index.size;
  }

  get hasGarbage(): boolean {
    return this.isDeleted && this.size > 0;
  }

  load(item: string, text: string): void {
    this.#index.add([item, scoreIn(text)]);
  }

  adopt(): void {}

  takeGarbage(): readonly string[] {
    return this.#index.takeBlock().map((item) => this.prefix + item);
  }

  scoreOf(item: string): number | undefined {
    const text = this.read(this.prefix + item);
    return text === null ? undefined : scoreIn(text);
  }

  put(row: Row, old: number | undefined, writes: Write[]): void {
    if (old !== undefined) this.#index.delete([row[0], old]);
    this.#index.add(row);
    writes.push([this.prefix + row[0], String(row[1])]);
  }

  delete(row: Row, writes: Write[]): void {
    this.#index.delete(row);
    writes.push([this.prefix + row[0], null]);
  }

  rows(isBefore: IsBefore, reverse: boolean): Iterable<Row> {
    return this.#index.rows(isBefore, reverse);
  }

  rankOf(isBefore: IsBefore): number {
    return this.#index.rankOf(isBefore);
  }
}

function scoreIn(text: string): number {
  const score = Number(text);
  return Number.isFinite(score) ? score : 0;
}

/** Returns the command's result. */
export function executeOnSet(set: ScoredSet, command: SetCommand, writes: Write[]): string {
  const { size } = set;
  switch (command.type) {
    case "add":
      for (const item of distinct(command.items)) {
        const old = set.scoreOf(item);
        if (old !== command.score) set.put([item, command.score], old, writes);
      }
      return String(set.size - size);
    case "remove":
      for (const item of distinct(command.items)) {
        const score = set.scoreOf(item);
        if (score !== undefined) set.delete([item, score], writes);
      }
      return String(size - set.size);
    case "score":
      return String(set.scoreOf(command.item) ?? "");
    case "count": {
      const { min = -Infinity, max = Infinity } = command;
      const below = set.rankOf((_, score) => score < min);
      return String(Math.max(0, set.rankOf((_, score) => score <= max) - below));
    }
    case "removeRange":
      for (const row of rowsOf(set, command).take(REMOVAL_PAGE).toArray()) set.delete(row, writes);
      return String(size - set.size);
    case "take": {
      const rows: Row[] = [];
      let bytes = 0;
      for (const row of rowsOf(set, command).take(command.count)) {
        if ((bytes += ITEM_OVERHEAD + utf8Length(row[0])) > MAX_TAKEN_BYTES) break;
        rows.push(row);
      }
      for (const row of rows) set.delete(row, writes);
      return JSON.stringify(rows);
    }
    case "range": {
      const rows: Row[] = [];
      let length = 0;
      for (const row of rowsOf(set, command).take(command.limit ?? Infinity)) {
        if ((length += ITEM_OVERHEAD + row[0].length) > MAX_TEXT_LENGTH) return FAILURES.tooLarge;
        rows.push(row);
      }
      return JSON.stringify(rows);
    }
  }
}

function distinct(items: readonly string[]): Iterable<string> {
  return items.length > 1 ? new Set(items) : items;
}

function* rowsOf(
  set: ScoredSet,
  range: Bounds & { readonly after?: Row | undefined; readonly reverse?: boolean | undefined },
): Generator<Row> {
  const { min = -Infinity, max = Infinity, after, reverse = false } = range;
  const isBefore: IsBefore = reverse
    ? (item, score) => score <= max && (after === undefined || compareRows(item, score, after) < 0)
    : (item, score) => score < min || (after !== undefined && compareRows(item, score, after) <= 0);
  for (const row of set.rows(isBefore, reverse)) {
    if (row[1] < min || row[1] > max) return;
    yield row;
  }
}
