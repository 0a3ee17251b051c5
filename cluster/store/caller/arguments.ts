/**
 * Checks what users pass to a store.
 *
 * @module
 */
import { misuse } from "../../../kit/pure/options.ts";
import { patternWarningOf } from "../../../kit/pure/words.ts";
import type { Engine } from "../../coordination/engine.ts";
import type { ComponentKey } from "../../coordination/components.ts";
import { MAX_TTL_MS } from "../core/operation.ts";
import type { StoreOptions } from "../types.ts";

const STORE_WARNINGS: ComponentKey<Set<string>> = { name: "store warnings" };

const MAX_WARNINGS = 256;

export function invalid(rule: string, value: unknown, Type: ErrorConstructor = TypeError): never {
  throw new Type(misuse("use a store", rule, String(value).slice(0, 80)));
}

export function checkName(what: string, name: unknown): void {
  if (typeof name !== "string" || name === "" || name.length > 200) {
    invalid(`${what} must have 1 to 200 characters`, name);
  }
}

export function checkKey(key: unknown): void {
  if (typeof key !== "string" || key.length > 4_096) {
    invalid("a key must be a string of at most 4096 characters", key);
  }
}

/** Returns whole milliseconds, or 0 for no expiry. */
export function checkedTtlMs(ttlMs: unknown): number {
  if (typeof ttlMs !== "number") invalid("'ttlMs' must be a number", ttlMs);
  if (!(ttlMs > 0)) {
    invalid("'ttlMs' must be above 0, or Infinity for no expiry", ttlMs, RangeError);
  }
  return ttlMs > MAX_TTL_MS ? 0 : Math.ceil(ttlMs);
}

/** The options of a store that apply in the whole cluster. */
export type StorePolicyOptions = Pick<StoreOptions, "evict" | "maxBytes" | "persist">;

export function checkPolicy({ evict, maxBytes, persist }: StorePolicyOptions): void {
  if (persist !== undefined && typeof persist !== "boolean") {
    invalid("'persist' must be true or false", persist);
  }
  if (evict !== undefined && evict !== "lru" && evict !== "none") {
    invalid("'evict' must be lru or none", evict);
  }
  if (maxBytes !== undefined && !(typeof maxBytes === "number" && maxBytes >= 1)) {
    invalid("'maxBytes' must be a number of at least 1", maxBytes, RangeError);
  }
}

/** An internal option of `get`: unless it is a local hit, the leader waits for the key's uncommitted writes, of any member. */
export const AWAIT_PENDING_WRITES: unique symbol = Symbol.for("@ck/cluster awaitPendingWrites");
/** An internal option of `set`: an absent key stays absent. */
export const IF_EXISTS: unique symbol = Symbol.for("@ck/cluster ifExists");
/** An internal option of a leader-only `increment`: a rate limiter's limit. The leader may then count in memory. */
export const HIT_LIMIT: unique symbol = Symbol.for("@ck/cluster hitLimit");

/** Logs a message once for each member. Of messages with the same `key`, only the first is logged. */
export function warnOnce(
  context: Pick<Engine, "components" | "logger">,
  message: string,
  key: string = message,
): void {
  const logged = context.components.get(STORE_WARNINGS, () => new Set<string>());
  if (logged.has(key) || logged.size >= MAX_WARNINGS) return;
  logged.add(key);
  context.logger.warn(message);
}

/** Warns once of a prefix that looks like a pattern of Redis. It is not refused, as a key may contain `*`. */
export function warnOfPattern(
  context: Pick<Engine, "components" | "logger">,
  store: string,
  prefix: string,
): void {
  const warning = patternWarningOf(prefix, `the store ${JSON.stringify(store)}`);
  if (warning !== undefined) warnOnce(context, warning, "pattern");
}

/** Unknown options are accepted, as earlier releases did. */
export function warnOfUnknown(
  context: Pick<Engine, "components" | "logger">,
  options: unknown,
  known: readonly string[],
): void {
  const remedy = (isTtl: boolean) =>
    isTtl && known.includes("ttlMs")
      ? "use { ttlMs }, in milliseconds"
      : `the options are ${known.join(", ")}`;
  if (typeof options !== "object") {
    return warnOnce(
      context,
      `a store ignores a ${typeof options} in place of options: ${remedy(true)}`,
    );
  }
  for (const name in options) {
    if (known.includes(name)) continue;
    const quoted = JSON.stringify(name.slice(0, 40));
    warnOnce(
      context,
      `a store ignores the option ${quoted}: ${remedy(/ttl|expir|age|^[ep]x$/i.test(name))}`,
    );
  }
}
