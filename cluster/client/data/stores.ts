import { ANY_REPLICA } from "../../member/relay/protocol.ts";
import type { Stores } from "../../store/caller/endpoint.ts";
import { NO_SETTINGS, type ReadSettings, StoreOperations } from "../../store/caller/operations.ts";
import { type DeclaredPolicy, STORE_POLICIES } from "../../store/caller/declarations.ts";
import { AWAIT_COMMIT, operation, type Value } from "../../store/core/operation.ts";
import { isCache } from "../../store/outages.ts";
import type { ClientCaller } from "./caller.ts";

const asValue = (served: unknown): Value => served as Value;

/** JSON has no `Infinity`, so the largest number stands for it. */
function sendablePolicy({ evict, maxBytes, persist }: DeclaredPolicy): DeclaredPolicy {
  return { evict, maxBytes: maxBytes === Infinity ? Number.MAX_VALUE : maxBytes, persist };
}

/** The remote endpoint of stores. */
export class ClientStores extends StoreOperations implements Omit<Stores, "entries"> {
  readonly #caller: ClientCaller;

  constructor(caller: ClientCaller) {
    super(caller);
    this.#caller = caller;
    caller.components.get(STORE_POLICIES, () => caller.policies.stores);
  }

  /** `nearest` is linearizable too, since the next member's replica could lack this client's writes. */
  read(
    _store: string,
    partition: number,
    key: string,
    { from, awaitsPendingWrites, signal }: ReadSettings = NO_SETTINGS,
  ): Promise<Value> {
    const argument = (from === "leader" ? 0 : ANY_REPLICA) |
      (awaitsPendingWrites ? AWAIT_COMMIT : 0);
    const get = operation("get", key, null, argument);
    return this.#caller.requests.run(partition, get, { signal, isOrdered: true }, asValue);
  }

  async evicts(store: string): Promise<boolean | undefined> {
    if (isCache(this.#caller, store)) return true;
    try {
      return (await this.#caller.session.request({ type: "evicts", store })).value === "true";
    } catch (error) {
      // It is the response to an unknown request.
      if (!(error instanceof TypeError)) throw error;
    }
  }

  declare(name: string, policy: DeclaredPolicy): void {
    this.#caller.policies.stores.declare(name, sendablePolicy(policy));
  }

  forget(name: string): void {
    this.#caller.policies.stores.all.delete(name);
  }
}
