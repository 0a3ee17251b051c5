import { withFallback } from "../../member/compat/fallback.ts";
import type { ClientCaller } from "../data/caller.ts";
import { sendablePolicy } from "../../client/data/stores.ts";
import type { ClientStore } from "../../client/data/types.ts";
import { FOR_ADAPTER, warnOfPattern } from "../../store/caller/arguments.ts";
import type { PrefixOptions, StoreOptions } from "../../store/types.ts";
import { adapterStore } from "./adapter_store.ts";
import { clientStore } from "./store.ts";

export function compatibleStore<V>(
  caller: ClientCaller,
  handle: ClientStore<V>,
  name: string,
  options: StoreOptions | undefined,
): ClientStore<V> {
  return withFallback(caller, handle, () => {
    const { ttlMs = Infinity } = options ?? {};
    const policy = sendablePolicy(options ?? {}) as StoreOptions;
    const older = FOR_ADAPTER in Object(options)
      ? adapterStore(caller.session, name, policy)
      : clientStore(caller.session, name, { ttlMs }, { policy });
    const checked = (options?: PrefixOptions) => {
      if (typeof options?.prefix === "string") warnOfPattern(caller, name, options.prefix);
      return options;
    };
    return {
      ...older,
      list: (options?: PrefixOptions) => older.list(checked(options)),
      clear: (options?: PrefixOptions) => older.clear(checked(options)),
    };
  });
}
