/**
 * The checks that the channels of members and clients share.
 *
 * @module
 */
import { assertFunction } from "../../../../kit/pure/arguments.ts";
import { misuse } from "../../../../kit/pure/options.ts";
import { isChannelName, MAX_NAME_LENGTH } from "../core/limits.ts";
import type { Callbacks } from "./subscriber.ts";
import type { SubscribeOptions } from "./types.ts";

export function assertChannelName(name: string): void {
  if (isChannelName(name)) return;
  const rule = `its name must have 1 to ${MAX_NAME_LENGTH} characters`;
  throw new TypeError(misuse("use a channel", rule, String(name).slice(0, 80)));
}

/** @throws {TypeError} When a callback is no function. */
export function callbacksOf(
  listener: (message: never) => unknown,
  { onGap }: SubscribeOptions,
): Callbacks {
  assertFunction("subscribe", "listener", listener);
  if (onGap !== undefined) assertFunction("subscribe", "onGap", onGap);
  return { listener, onGap } as Callbacks;
}
