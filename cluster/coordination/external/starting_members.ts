/**
 * The members that start a new cluster list themselves in one key. They have no seeds, so the first
 * controller could not otherwise tell whether it has started alone.
 *
 * @module
 */
import { listOf, number, text, tuple } from "../../../kit/pure/shapes.ts";
import type { ExternalStrategyOptions } from "./strategy_options.ts";

type Options = Pick<ExternalStrategyOptions, "keyValue" | "keys" | "wallMs" | "evictAfterMs">;
type Entry = readonly [addr: string, wallMs: number];

/** Also bounds the attempts, since each conflict means that another member was listed. */
const MAX_LISTED = 16;

const isList = /* @__PURE__ */ listOf(/* @__PURE__ */ tuple(text, number), MAX_LISTED);

/** Adds an address to the list. */
export async function announceStart(
  options: Options,
  addr: string,
  signal: AbortSignal,
): Promise<void> {
  const { keyValue, keys: { starting: key }, wallMs } = options;
  for (let attempt = 0; attempt < MAX_LISTED; attempt++) {
    const expected = await keyValue.get(key, signal);
    const others = recentIn(expected, options).filter(([one]) => one !== addr);
    const list = [...others, [addr, wallMs()]].slice(-MAX_LISTED);
    const value = new TextEncoder().encode(JSON.stringify(list));
    if (await keyValue.swap({ key, expected, value, changes: [] }, signal)) return;
  }
}

/** The addresses that were listed within `evictAfterMs`. */
export async function startingAddrs(
  options: Options,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const value = await options.keyValue.get(options.keys.starting, signal);
  return recentIn(value, options).map(([addr]) => addr);
}

function recentIn(
  value: Uint8Array | undefined,
  { wallMs, evictAfterMs }: Options,
): readonly Entry[] {
  try {
    const list: readonly Entry[] = JSON.parse(new TextDecoder().decode(value));
    return isList(list) ? list.filter(([, atMs]) => wallMs() - atMs < evictAfterMs) : [];
  } catch {
    return [];
  }
}
