/** The events of a rolling upgrade, and the guarantees that they must satisfy. */

/** A completed operation, a failed one, or an observation of one process. */
export interface UpgradeEvent {
  readonly type:
    | "write"
    | "count"
    | "call"
    | "lock"
    | "pause"
    | "pauseUndone"
    | "route"
    | "add"
    | "publish"
    | "received"
    | "task"
    | "job"
    | "partitionLost";
  readonly key?: string;
  readonly error?: { readonly message: string; readonly outcome?: string };
  /** The period for which a lock was held, on the machine's wall clock. */
  readonly held?: { readonly fromMs: number; readonly toMs: number; readonly token: string };
}

/** The cluster's data after the load has stopped. */
export interface Contents {
  /** The keys whose value is missing or wrong. */
  readonly lost: readonly string[];
  /** The items of all objects. */
  readonly items: readonly string[];
  readonly count: number;
}

/** The keys of the successful events of a type. */
export function keysOf(events: readonly UpgradeEvent[], type: UpgradeEvent["type"]): string[] {
  return events.filter((one) => one.type === type && !one.error).map(({ key = "" }) => key);
}

/** Describes each violated guarantee. */
export function violationsOf(events: readonly UpgradeEvent[], contents: Contents): string[] {
  const { lost, items, count } = contents;
  const repeats = (keys: readonly string[]): number => keys.length - new Set(keys).size;
  const missing = (keys: readonly string[], from: readonly string[]): number =>
    new Set(keys).difference(new Set(from)).size;
  const possible = events.filter((one) =>
    one.type === "count" && one.error?.outcome !== "not-done"
  );
  const holds = events.flatMap(({ held }) => held ?? []).sort((a, b) => a.fromMs - b.fromMs);
  const pairs = holds.slice(1).map((next, i) => [holds[i]!, next] as const);
  return Object.entries({
    "lost writes": lost.length,
    "lost increments": keysOf(events, "count").length - count,
    "repeated increments": count - possible.length,
    "lost object calls": missing(keysOf(events, "call"), items),
    "repeated object calls": repeats(items),
    "lost tasks": missing(keysOf(events, "add"), keysOf(events, "task")),
    "repeated job runs": repeats(keysOf(events, "job")),
    "overlapping locks": pairs.filter(([a, b]) => b.fromMs < a.toMs).length,
    "tokens that did not grow": pairs.filter(([a, b]) => BigInt(b.token) <= BigInt(a.token)).length,
    "undone pauses": keysOf(events, "pauseUndone").length,
    "lost partitions": keysOf(events, "partitionLost").length,
  }).filter(([, times]) => times > 0).map(([what, times]) => `${what}: ${times}`);
}
