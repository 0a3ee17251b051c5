/**
 * Strings of an exact size, in scripts whose characters, bytes and escaped lengths differ.
 *
 * @module
 */
import { Buffer } from "node:buffer";

const UNITS = {
  ascii: "x",
  chinese: "品",
  emoji: "😀",
  escapes: '"\\\n\u0001',
  surrogates: "\ud83d-",
} as const;

export type Script = keyof typeof UNITS;
export const SCRIPTS = Object.keys(UNITS) as readonly Script[];

/** The size of a string by the rule of some limit. Each further unit of a script must add the same. */
export type Measure = (text: string) => number;

export const characters = (text: string): number => text.length;
export const jsonCharacters = (text: string): number => JSON.stringify(text).length;
export const jsonBytes = (text: string): number => Buffer.byteLength(JSON.stringify(text));
/** As BullMQ stores a result or a stack trace: JSON within JSON. */
export const nestedJsonBytes = (text: string): number => jsonBytes(JSON.stringify(text));

/** A string that starts with `label` and has exactly this size, unless the label is larger. */
export function textOf(label: string, script: Script, size: number, measure: Measure): string {
  const unit = UNITS[script], labelSize = measure(label);
  const room = Math.max(0, Math.floor(size) - labelSize);
  const unitSize = measure(label + unit) - labelSize;
  return label + unit.repeat(Math.floor(room / unitSize)) + ".".repeat(room % unitSize);
}
