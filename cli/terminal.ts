/**
 * Text for a terminal. Names come from the cluster, and must not be able to move the cursor or change colours.
 *
 * @module
 */
import process from "node:process";
import { styleText } from "node:util";
import type { Tone } from "../dashboard/core/reading.ts";

/** Control characters, and those that turn the direction of a line around. */
const UNPRINTABLE = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;
const WIDE = /[\p{Emoji_Presentation}\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uff01-\uff60]/u;
const STYLES = { good: "green", warn: "yellow", bad: "red", plain: "dim" } as const;

/** Escapes control characters as JSON does. */
export function printable(text: string): string {
  return text.replace(
    UNPRINTABLE,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Printable, and in a colour if standard output shows colours. */
export function colorize(text: string, tone?: Tone): string {
  return tone === undefined ? printable(text) : styleText(STYLES[tone], printable(text));
}

/** A table cell. Numbers are right-aligned. */
export type Cell = string | number | readonly [text: string, tone: Tone | undefined];

/** Lines with aligned columns. A column in which no row has anything is left out. */
export function table(
  head: readonly string[],
  rows: readonly (readonly Cell[])[],
): readonly string[] {
  const columns = head.flatMap((title, at) => {
    if (rows.every((row) => row[at] === "")) return [];
    const isNumber = rows.every((row) => typeof row[at] === "number");
    const cells = [[title, "plain"] as const, ...rows.map((row) => row[at]!)].map((cell) => {
      const [text, tone] = typeof cell === "object" ? cell : [String(cell)];
      return { text: colorize(text, tone), width: widthOf(printable(text)) };
    });
    const max = cells.reduce((max, { width }) => Math.max(max, width), 0);
    return [cells.map(({ text, width }) => {
      const gap = " ".repeat(max - width);
      return isNumber ? gap + text : text + gap;
    })];
  });
  return (columns[0] ?? []).map((_, at) => columns.map((cells) => cells[at]).join("  ").trimEnd());
}

function widthOf(text: string): number {
  return [...text.replace(/[\p{Mn}\p{Cf}]/gu, "")]
    .reduce((width, one) => width + (WIDE.test(one) ? 2 : 1), 0);
}

/** While a command sends binary data to stdout, its result goes to stderr. */
export const stdoutUse: { isBinary: boolean } = { isBinary: false };

/** Writes a result. */
export function print(lines: readonly string[]): void {
  if (stdoutUse.isBinary) note(lines);
  else process.stdout.write(lines.map((line) => `${line}\n`).join(""));
}

/** Resolves when the reader of stdout has caught up. */
export function flushed(): Promise<void> {
  return new Promise((resolve) => void process.stdout.write("", () => resolve()));
}

/** Writes a result as one line of JSON. */
export function printJson(value: unknown): void {
  print([printable(JSON.stringify(value))]);
}

/** Writes progress, prompts and errors to stderr. */
export function note(lines: readonly string[]): void {
  process.stderr.write(lines.map((line) => `${line}\n`).join(""));
}

/** Closes stdin so that the process can exit. Deno needs `pause()` for that. */
export function releaseInput(): void {
  process.stdin.pause().destroy();
}
