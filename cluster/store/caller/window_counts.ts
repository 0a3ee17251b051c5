import type { Engine } from "../../coordination/engine.ts";
import { storeNamespace } from "../core/keys.ts";
import type { CountedWindow, WindowName } from "../core/leader/window_count.ts";
import { STORES } from "./endpoint.ts";
import type { WriteSettings } from "./operations.ts";

/** Hits of one counter of a store, in the window that they name. */
export interface WindowCount extends WriteSettings {
  readonly store: string;
  readonly partition: number;
  readonly key: string;
  readonly hits: number;
  readonly name: WindowName;
  readonly windowMs: number;
}

/**
 * Sends the operation `count`, which needs the feature `windowCounts`. The result is not paced, as no
 * user code waits for it.
 *
 * @returns `null` if the key has no window.
 * @throws {TypeError} When the entry is no counter.
 */
export async function countInWindow(
  engine: Engine,
  { store, partition, key, hits, name, windowMs, ...settings }: WindowCount,
): Promise<CountedWindow | null> {
  const result = await engine.connect(STORES).write(
    store,
    partition,
    storeNamespace(store) + key,
    "count",
    JSON.stringify(name),
    hits,
    windowMs,
    settings,
  );
  if (typeof result === "string") return JSON.parse(result);
  throw new TypeError(`Cannot count ${JSON.stringify(key)} as its value is no expiring number`);
}
