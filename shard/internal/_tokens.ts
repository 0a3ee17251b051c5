import { synchronous } from "../../kit/pure/synchronous.ts";
import type { KeySpace } from "./_key_space.ts";
import type { Roster } from "./_roster.ts";
import { TOKENS_PER_CALL } from "../hash/_kernel.ts";
import type { HashStream } from "../hash/family.ts";

/** High and low words of tokens. */
export interface Tokens {
  readonly high: Uint32Array;
  readonly low: Uint32Array;
}

/** Tokens of a node: `tokens` times its weight, rounded, at least one. */
export function tokenCount(tokens: number, weight: number): number {
  return Math.max(1, Math.round(tokens * weight));
}

/** Returns the token counts of the given nodes. */
export function tokenCounts(
  { specs }: Roster,
  names: readonly string[],
  tokens: number,
): number[] {
  return names.map((name) => tokenCount(tokens, specs.get(name)!.weight ?? 1));
}

/**
 * Generates each node's tokens in turn. Token t is the hash of the name followed by the bytes 0, 1,
 * …, t (mod 256), so a node's first tokens do not depend on its weight.
 */
export function makeTokens(
  keys: KeySpace,
  names: readonly string[],
  counts: readonly number[],
): Tokens {
  let size = 0;
  for (const count of counts) size += count;
  const tokens = { high: new Uint32Array(size), low: new Uint32Array(size) };
  let at = 0;
  for (let i = 0; i < names.length; i++) {
    const count = counts[i]!;
    if (keys.native) fillNative(keys, names[i]!, { tokens, at, count });
    else fillForeign(keys, names[i]!, { tokens, at, count });
    at += count;
  }
  return tokens;
}

interface Target {
  readonly tokens: Tokens;
  readonly at: number;
  readonly count: number;
}

function fillNative(
  { kernel }: KeySpace,
  name: string,
  { tokens: { high, low }, at, count }: Target,
): void {
  kernel.run.reset();
  kernel.writeText(name);
  for (let made = 0; made < count; made += TOKENS_PER_CALL) {
    const part = Math.min(TOKENS_PER_CALL, count - made);
    kernel.run.tokens(made, part);
    kernel.readTokens(high, low, at + made, part);
  }
}

function fillForeign(
  keys: KeySpace,
  name: string,
  { tokens: { high, low }, at, count }: Target,
): void {
  const stream = synchronous(keys.family.stream?.()) ?? rehashing(keys);
  synchronous(stream.write(new TextEncoder().encode(name)));
  for (let t = 0; t < count; t++) {
    stream.write(new Uint8Array([t]));
    const token = keys.cut(stream.digest());
    const bottom = Number(token & 0xffff_ffffn);
    high[at + t] = keys.short ? bottom : Number(token >> 32n);
    low[at + t] = keys.short ? 0 : bottom;
  }
}

/** Emulates streaming for a family without it, by rehashing all input for each digest. */
function rehashing({ family }: KeySpace): HashStream {
  const bytes: number[] = [];
  return {
    write: (chunk) => bytes.push(...chunk),
    digest: () => family.hash(new Uint8Array(bytes)),
  };
}
