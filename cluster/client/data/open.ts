/**
 * The part of the client that needs the secret. It is loaded only then, and `package.json` leaves
 * it out of browser bundles, as it needs the members' transport.
 *
 * @module
 */
import type { HostInternals } from "../../member/internals.ts";
import { STORES, type Stores } from "../../store/caller/endpoint.ts";
import { clientStoreOf } from "../../store/store.ts";
import type { ClusterClient } from "../client.ts";
import type { ClientContext } from "../scope.ts";
import { openServices, type ServiceMethods } from "../service_table.ts";
import { ClientCaller } from "./caller.ts";
import { type ClientEnvironment, environmentOf } from "./environment.ts";
import { ClientStores } from "./stores.ts";
import type { ClientStoreOptions } from "./types.ts";

export { generatedSecretHint } from "../../../kit/files/private_directory.ts";
export { withVariables } from "./variables.ts";
export { directFetch } from "../../member/routing/direct_fetch.ts";
export { viewFetchFor } from "./view_fetch.ts";

/** What the secret adds to a client. */
export interface ClientData extends Pick<ClusterClient, "store">, ServiceMethods {
  readonly internals: HostInternals;
  /** Ends the work that needs last requests. Call it while those are served. */
  drain(): Promise<unknown>;
  close(): void;
}

/** Resolves when a member has accepted the secret. @throws {ClusterError} `otherSecret`, `unreachable`. Nothing is left open. */
export async function openData(
  context: ClientContext,
  environment: ClientEnvironment = environmentOf(context.settings),
): Promise<ClientData> {
  const caller = new ClientCaller(context, environment);
  const { session, requests, host, drains } = caller;
  try {
    await session.request({ type: "ready" }, { signal: context.settings.signal });
  } catch (error) {
    caller.close();
    throw error;
  }
  caller.provide<Stores, "entries">(STORES, new ClientStores(caller));
  return {
    ...openServices(caller),
    internals: host,
    store: <V>(name: string, options?: ClientStoreOptions) =>
      Object.freeze(clientStoreOf<V>(name, options, host)),
    drain: () =>
      Promise.all([...[...drains].map((drain) => drain()), session.drain(() => requests.isBusy)]),
    close: () => caller.close(),
  };
}
