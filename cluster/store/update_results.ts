/**
 * What the function of `update` returns to do more, or less, than replace the value.
 *
 * @module
 */
import { checkedTtlMs } from "./caller/arguments.ts";

/** It is registered, as a program can load two copies of the package. */
const INSTRUCTION: unique symbol = Symbol.for("@ck/cluster updateInstruction");

/** The result of {@link withTtl}, or {@link UNCHANGED}. It is no value: only `update` accepts it. */
export interface UpdateInstruction<V> {
  /** The new value, if there is one. */
  readonly value?: V | undefined;
  /** Throws a `TypeError`, so that an instruction is never stored by mistake. */
  toJSON(): never;
}

/** The meaning of an update function's result. */
interface Content<V> {
  readonly keepsValue: boolean;
  readonly value?: V | undefined;
  /** 0 is no expiry. If it is absent, an existing key keeps its TTL. */
  readonly ttlMs?: number;
}

function instructionOf<V>(content: Content<V>): UpdateInstruction<V> {
  return Object.freeze({ ...content, [INSTRUCTION]: true, toJSON: refuseAsValue });
}

function refuseAsValue(): never {
  throw new TypeError(
    "Cannot encode withTtl() or UNCHANGED as it is no value: return it from the function of a store's update()",
  );
}

/**
 * Return this from the function of a store's `update` to leave the value and the TTL alone. The call
 * resolves to the current value.
 *
 * @example Delete a key only if it has a given value
 * ```ts
 * import { Cluster, memory, UNCHANGED } from "@ck/cluster";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const leases = cluster.store<string>("leases");
 * await leases.set("report", "ada");
 * assertEquals(await leases.update("report", (old) => old === "bob" ? undefined : UNCHANGED), "ada");
 * ```
 */
export const UNCHANGED: UpdateInstruction<never> = /* @__PURE__ */ instructionOf({
  keepsValue: true,
});

/**
 * Return this from the function of a store's `update` to replace the value and the TTL in one step.
 *
 * @param value {@link UNCHANGED} keeps the value, and leaves an absent key absent. `undefined` deletes.
 * @param ttlMs The time to live from the write on, in ms above 0; `Infinity` never expires.
 * @throws {TypeError | RangeError} When `ttlMs` is invalid.
 *
 * @example Renew a lease if it is still mine
 * ```ts
 * import { Cluster, memory, UNCHANGED, withTtl } from "@ck/cluster";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const leases = cluster.store<string>("leases");
 * const renew = async (me: string) =>
 *   await leases.update("report", (old) => old === me ? withTtl(me, 30_000) : UNCHANGED) === me;
 *
 * await leases.add("report", "ada", { ttlMs: 30_000 });
 * assertEquals([await renew("ada"), await renew("bob")], [true, false]);
 * ```
 */
export function withTtl<V = never>(
  value: V | undefined | UpdateInstruction<V>,
  ttlMs: number,
): UpdateInstruction<V> {
  return instructionOf({ ...contentOf(value), ttlMs: checkedTtlMs(ttlMs) });
}

/** Interprets the result of an update's function. */
export function contentOf<V>(result: V | undefined | UpdateInstruction<V>): Content<V> {
  return typeof result === "object" && result !== null && INSTRUCTION in result
    ? result as unknown as Content<V>
    : { keepsValue: false, value: result as V | undefined };
}
