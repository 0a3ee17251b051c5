/**
 * Checks what users pass to a store.
 *
 * @module
 */
import { assertKnown, misuse } from "../../../kit/pure/options.ts";
import { patternWarningOf, shown } from "../../../kit/pure/words.ts";
import type { Engine } from "../../coordination/engine.ts";
import type { ComponentKey } from "../../coordination/components.ts";
import { MAX_TTL_MS } from "../core/operation.ts";
import type { StoreOptions } from "../types.ts";
import { typeOf } from "../value_forms.ts";

const STORE_WARNINGS: ComponentKey<Set<string>> = { name: "store warnings" };

const ACTION = "use a store";
const MAX_WARNINGS = 256;

export function invalid(rule: string, value: unknown, Type: ErrorConstructor = TypeError): never {
  throw new Type(misuse(ACTION, rule, String(value).slice(0, 80)));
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

/** For the options of Redis and of other libraries: the rest of a sentence that begins with the name. */
const FOREIGN_OPTIONS: readonly (readonly [name: RegExp, remedy: string])[] = [
  [/^(nx|ifNotExists|onlyIfNew)$/i, "is the method add() here"],
  [/^(xx|keepTtl|get|condition)$/i, "needs the method update() here"],
];
const TTL_OPTION = /ttl|expir|age|^[ep]x(at)?$/i;

/** It allocates nothing for valid options. @throws {TypeError} Unless they are a record of known options. */
export function checkOptions(options: unknown, known: readonly string[]): void {
  if ((options as object | null)?.constructor !== Object && typeOf(options) !== "Object") {
    const example = known.includes("ttlMs") ? ", as in { ttlMs }" : "";
    invalid(`'options' must be an object${example}`, shown(options));
  }
  for (const name in options as object) {
    if (known.includes(name) || !Object.hasOwn(options as object, name)) continue;
    const isTtl = known.includes("ttlMs") && TTL_OPTION.test(name);
    const remedy = FOREIGN_OPTIONS.find(([pattern]) => pattern.test(name))?.[1] ??
      (isTtl ? "is 'ttlMs' here, in milliseconds from now" : undefined);
    assertKnown(ACTION, options as object, known, "", remedy ? { [name]: remedy } : undefined);
  }
}
