/**
 * Values of stores and items of lists beyond {@link MAX_VALUE_LENGTH}. Ten at once take
 * hundreds of MiB, so a small process writes none. Moves, loads and restores have no such limit.
 *
 * @module
 */
import { hasFeature } from "../coordination/core/features.ts";
import type { State } from "../coordination/core/state.ts";
import { type ProcessMemory, processMemory } from "./memory/default_budget.ts";
import { jsonRule, tooLarge } from "./value_limits.ts";
import { encodeStored, hasBinary, MAX_VALUE_LENGTH } from "./values.ts";

const MIB = 1024 * 1024;
/** As JSON. It has room for 6 MiB in Base64 and their tag. */
export const MAX_LARGE_LENGTH: number = 8 * MIB + 32;
const MIN_MEMORY_BYTES = 512 * MIB;

/** What an error says of a process that writes no large values. */
export const LACKS_MEMORY = "has less than 512 MiB of memory or 256 MiB of heap";

/** Whether this process may write large values. V8 gives its heap half of a small container. */
export function hasMemoryForLargeValues(
  { containerLimitBytes, heapLimitBytes }: Omit<ProcessMemory, "usage"> = processMemory(),
): boolean {
  return containerLimitBytes >= MIN_MEMORY_BYTES && heapLimitBytes >= MIN_MEMORY_BYTES / 2;
}

/** Encodes a value. @throws {ClusterError} `tooLarge` */
export type Encode = (value: unknown, caller: { readonly state: State }) => string;

/** @param action Names the write in an error, as in `push to the lists "mail"`. */
export function encoderOf(action: string, what: "a value" | "an item"): Encode {
  const rule = (): string => jsonRule(action, what, MAX_LARGE_LENGTH);
  return (value, caller) => {
    const text = encodeStored(value, MAX_LARGE_LENGTH, rule);
    if (text.length <= MAX_VALUE_LENGTH) return text;
    const isAllowed = hasFeature(caller.state, "largeValues");
    if (isAllowed && hasMemoryForLargeValues()) return text;
    const cause = isAllowed
      ? `while this process ${LACKS_MEMORY}`
      : "until all members are upgraded and have no 'maxProtocol'";
    const small = `${jsonRule(action, what, MAX_VALUE_LENGTH)} ${cause}`;
    throw tooLarge(small, text.length, hasBinary(text));
  };
}

/** Encodes the values of a store. */
export function valueEncoderOf(store: string): Encode {
  return encoderOf(`write to the store ${JSON.stringify(store)}`, "a value");
}

/**
 * Whether a value is a long string that may be accepted. It cannot change, so it is encoded only when
 * it is sent, and many writes at once neither block the event loop nor hold all their copies.
 */
export function isEncodedLate(value: unknown, caller: { readonly state: State }): value is string {
  return typeof value === "string" && value.length > MAX_VALUE_LENGTH &&
    value.length < MAX_LARGE_LENGTH && hasFeature(caller.state, "largeValues") &&
    hasMemoryForLargeValues();
}
