/**
 * The application's side of policies, for members and clients alike. A process remembers a
 * declaration while the program can reach a handle of that name, or while it is among the latest.
 *
 * @module
 */
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import type { ComponentKey } from "../../coordination/components.ts";
import type { Endpoint } from "../../coordination/engine.ts";
import type { StoreHost } from "./member.ts";

/** Twice the policies of one kind that a cluster holds. A program may create a handle for each request. */
const MAX_RECENT = 2_048;

/** The methods that the endpoints of stores and queues have for policies. */
export interface PolicyEndpoint<Policy> {
  declare(name: string, policy: Policy): void;
  forget(name: string): void;
}

/** Keeps a declaration from being forgotten for as long as it can be reached. */
export interface PolicyHandle {
  token?: object | undefined;
}

/** Declares a policy once the host has started. Without one, the handle keeps an earlier declaration of the name. */
export function policyHandleOf<Policy>(
  host: Pick<StoreHost, "onStart">,
  endpoint: Endpoint<PolicyEndpoint<Policy>>,
  name: string,
  policy: Policy | undefined,
): PolicyHandle {
  const handle: PolicyHandle = {};
  host.onStart((context) => {
    const key: ComponentKey<Tokens> = { name: `policy tokens of ${endpoint.name}` };
    if (policy === undefined) return void (handle.token = context.components.find(key)?.find(name));
    const policies = context.connect(endpoint);
    handle.token = context.components.get(key, () => new Tokens(policies)).add(name);
    policies.declare(name, policy);
  });
  return handle;
}

/** One object for each declared name. Its collection ends the declaration. */
class Tokens {
  readonly #all = new Map<string, WeakRef<object>>();
  readonly #recent = new Map<string, object>();
  readonly #collected: FinalizationRegistry<string>;

  constructor(policies: Pick<PolicyEndpoint<never>, "forget">) {
    this.#collected = new FinalizationRegistry((name) => {
      // The name may have been declared again since the collection.
      if (this.find(name) === undefined && this.#all.delete(name)) policies.forget(name);
    });
  }

  find(name: string): object | undefined {
    return this.#all.get(name)?.deref();
  }

  add(name: string): object {
    let token = this.find(name);
    if (token === undefined) {
      this.#all.set(name, new WeakRef(token = {}));
      this.#collected.register(token, name);
    }
    this.#recent.delete(name);
    trimOldest(this.#recent.set(name, token), MAX_RECENT);
    return token;
  }
}
