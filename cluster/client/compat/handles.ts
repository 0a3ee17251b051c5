/**
 * Below protocol level 7, a member executes a client's calls as its own. Each call checks the level,
 * so a client that outlives an upgrade gains the new guarantees.
 *
 * @module
 */
import type { ClientCaller } from "../data/caller.ts";
import type { ClientQueues } from "../../services/queues/client/queues.ts";
import { sendablePolicy } from "../../client/data/stores.ts";
import type { ClientStore } from "../../client/data/types.ts";
import { hasFeature } from "../../coordination/core/features.ts";
import { FOR_ADAPTER } from "../../store/caller/arguments.ts";
import type { StoreOptions } from "../../store/types.ts";
import { adapterStore } from "./adapter_store.ts";
import { queueCalls } from "../../services/queues/compat/client_calls.ts";
import { clientStore } from "./store.ts";

type Methods = Record<string, (...args: unknown[]) => unknown>;

export function compatibleStore<V>(
  caller: ClientCaller,
  handle: ClientStore<V>,
  name: string,
  options: StoreOptions | undefined,
): ClientStore<V> {
  return withFallback(caller, handle, () => {
    const { ttlMs = Infinity } = options ?? {};
    const policy = sendablePolicy(options ?? {}) as StoreOptions;
    return FOR_ADAPTER in Object(options)
      ? adapterStore(caller.session, name, policy)
      : clientStore(caller.session, name, { ttlMs }, { policy });
  });
}

export function compatibleQueue<Handle extends { readonly name: string }>(
  caller: ClientCaller,
  queues: ClientQueues,
  handle: Handle,
): Handle {
  return withFallback(
    caller,
    handle,
    () => ({ ...handle, ...queueCalls(caller, queues, handle.name) }),
  );
}

function withFallback<T extends object>(
  { data }: ClientCaller,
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
