/**
 * The part of the client that needs the secret. It is loaded only then, and `package.json` leaves
 * it out of browser bundles, as it needs the members' transport.
 *
 * @module
 */
import { packAll, unpack } from "../../cluster/clients/protocol.ts";
import { inSpan, traceContext } from "../../kit/tracing.ts";
import { labelOf } from "../../objects/failures.ts";
import { assertName } from "../../objects/values.ts";
import type { ClusterClient } from "../client.ts";
import type { ClientInternals } from "../internals.ts";
import type { ClientContext } from "../scope.ts";
import { adapterStore } from "./adapter_store.ts";
import { clientChannel } from "./channel.ts";
import { dialerOf } from "./dialer.ts";
import { environmentOf } from "./environment.ts";
import type { Link } from "./link.ts";
import { ClientLocks } from "./locks.ts";
import { Publisher } from "./publisher.ts";
import { clientQueue } from "./queue.ts";
import { DeclaredPolicies } from "./policies.ts";
import { Session } from "./session.ts";
import { clientStore } from "./store.ts";
import { Subscriptions } from "./subscriptions.ts";
import type { ClientObjects } from "./types.ts";
import { ClientWorkers } from "./workers.ts";

export { viewFetchFor } from "./view_fetch.ts";

/** It is taken now, so that a test's mock of the time does not look like a freeze. */
const realWallMs = Date.now;

/** What the secret adds to a client. */
export type ClientData =
  & Pick<ClusterClient, "store" | "objects" | "queue" | "channel">
  & ClientInternals
  & {
    exclusive: ClientLocks["exclusive"];
    /** Ends the work that needs last requests. Call it while those are served. */
    drain(): Promise<unknown>;
    close(): void;
  };

/** Resolves when a member has accepted the secret. @throws {ClusterError} `otherSecret`, `unreachable`. Nothing is left open. */
export async function openData(context: ClientContext): Promise<ClientData> {
  const restore = (link: Link) => policies.restore(link);
  const session = new Session(context, {
    dial: dialerOf(context.settings, false),
    wallMs: realWallMs,
    restore,
    // The workers of other processes need the policies, even while this client is idle.
    staysConnected: () => !policies.isEmpty,
  });
  const policies: DeclaredPolicies = new DeclaredPolicies(session);
  const { signal } = context.settings;
  try {
    await session.request({ type: "ready" }, { ...(signal && { signal }), repeat: "read" });
  } catch (error) {
    session.close();
    throw error;
  }
  const environment = environmentOf(context.settings);
  // Workers and locks have their own, so that no renewal waits behind the program's calls.
  let forLeases: Session | undefined;
  const leaseSession = () =>
    forLeases ??= new Session(context, { dial: dialerOf(context.settings, true), restore });
  const workers = new ClientWorkers(leaseSession, environment, policies);
  const publisher = new Publisher(session);
  const subscriptions = new Subscriptions(context, environment);
  const locks = new ClientLocks({
    ...environment,
    async request(request, timeoutMs) {
      const options = { timeoutMs, repeat: "read" } as const;
      const { value } = await leaseSession().request(
        { type: "lock", request, timeoutMs },
        options,
      );
      return JSON.parse(value);
    },
  });
  return {
    store: (name, options) => clientStore(session, name, options),
    objects: (kind) => clientObjects(session, kind),
    queue: (name, options) =>
      clientQueue({ session, workers, policies, logger: environment.logger }, name, options),
    channel: (name) => clientChannel({ session, publisher, subscriptions }, name),
    exclusive: (name, work, options) => locks.exclusive(name, work, options),
    drain: () => Promise.all([workers.stop(), locks.stop(), session.drain()]),
    logger: environment.logger,
    adapterStore: (name, policy) => adapterStore(session, name, policy),
    send: async (request, destination) =>
      (await leaseSession().request(request, { repeat: "deduplicated", destination })).value,
    close() {
      for (const part of [session, forLeases, subscriptions]) part?.close();
    },
  };
}

function clientObjects<T>(session: Session, kind: string): ClientObjects<T> {
  assertName("use objects", "kind", kind);
  const call = async (key: string, method: string, values: readonly unknown[]) => {
    const [args, trace] = [packAll(values), traceContext()];
    const { value } = await session.request({ type: "object", kind, key, method, args, trace });
    return unpack(value);
  };
  const methods: ProxyHandler<{ readonly key: string }> = {
    get({ key }, method) {
      // JavaScript reads these implicitly when a value is awaited or printed.
      if (typeof method === "symbol" || ["then", "toJSON", "valueOf"].includes(method)) return;
      if (method === "toString") return () => labelOf({ kind, key });
      return (...args: unknown[]) =>
        inSpan({ service: kind, method }, () => call(key, method, args));
    },
  };
  return Object.freeze({
    get(key: string) {
      assertName("get an object", "key", key);
      return new Proxy({ key }, methods) as unknown as ReturnType<ClientObjects<T>["get"]>;
    },
  });
}
