import { hasFeature } from "../../coordination/core/features.ts";
import type { Caller } from "../../coordination/engine.ts";

type Methods = Record<string, (...args: unknown[]) => unknown>;

/**
 * Below protocol level 7, a member executes a client's calls as its own. Each call checks the level,
 * so a client that outlives an upgrade gains the new guarantees.
 */
export function withFallback<T extends object>(
  { data }: Caller,
  handle: T,
  create: () => object,
): T {
  const methods = { ...handle } as Methods;
  let older: Methods | undefined;
  for (const [name, method] of Object.entries(methods)) {
    if (typeof method !== "function") continue;
    methods[name] = (first, second, third) => {
      if (hasFeature(data, "clientOperations")) return method(first, second, third);
      older ??= create() as Methods;
      return older[name]!(first, second, third);
    };
  }
  return methods as T;
}
