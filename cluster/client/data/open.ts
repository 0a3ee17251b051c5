/**
 * The part of the client that needs the secret. It is loaded only then, and `package.json` leaves
 * it out of browser bundles, as it needs the members' transport.
 *
 * @module
 */
import type { BullmqCalls } from "../../services/bullmq/engine/endpoint.ts";
import { packAll, unpack } from "../../member/relay/protocol.ts";
import type { HostInternals } from "../../member/internals.ts";
import { compatibleQueue, compatibleStore } from "../compat/handles.ts";
import { RELEASE } from "../../../kit/release.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import { inSpan, traceContext } from "../../../kit/tracing.ts";
import { channelOf } from "../../services/channels/api/channel.ts";
import { settingsOf } from "../../services/queues/api/handle.ts";
import type { TaskHandler } from "../../services/queues/api/types.ts";
import { policyOf } from "../../services/queues/caller/arguments.ts";
import { queueClientOf } from "../../services/queues/caller/queue_calls.ts";
import type { QueueOptions } from "../../services/queues/caller/types.ts";
import { labelOf } from "../../services/objects/failures.ts";
import { assertName } from "../../services/objects/values.ts";
import { clientStoreOf } from "../../store/store.ts";
import type { ClusterClient } from "../client.ts";
import type { ClientContext } from "../scope.ts";
import { ClientChannels } from "../../services/channels/client/channels.ts";
import { ClientCaller } from "./caller.ts";
import { type ClientEnvironment, environmentOf } from "./environment.ts";
import { ClientLocks } from "../../services/jobs/client/locks.ts";
import { SingleSends } from "../../member/relay/order.ts";
import { ClientQueues } from "../../services/queues/client/queues.ts";
import { Session } from "./session.ts";
import { ClientStores } from "./stores.ts";
import type { ClientObjects, ClientQueue, ClientStoreOptions } from "./types.ts";
import { ClientWorkers } from "../../services/queues/client/workers.ts";

export { viewFetchFor } from "./view_fetch.ts";

/** What the secret adds to a client. */
export type ClientData =
  & Pick<ClusterClient, "store" | "objects" | "queue" | "channel">
  & {
    readonly internals: HostInternals;
    exclusive: ClientLocks["exclusive"];
    /** Ends the work that needs last requests. Call it while those are served. */
    drain(): Promise<unknown>;
    close(): void;
  };

/** Resolves when a member has accepted the secret. @throws {ClusterError} `otherSecret`, `unreachable`. Nothing is left open. */
export async function openData(
  context: ClientContext,
  environment: ClientEnvironment = environmentOf(context.settings),
): Promise<ClientData> {
  const caller = new ClientCaller(context, environment);
  const { session, policies, requests, order } = caller;
  try {
    await session.request({ type: "ready" }, { signal: context.settings.signal });
  } catch (error) {
    caller.close();
    throw error;
  }
  // Workers and locks have their own, so that no renewal waits behind the program's calls.
  const leases = new Session(context, environment, { restore: (link) => policies.restore(link) });
  const workers = new ClientWorkers(leases, environment, policies, order.id);
  const locks = new ClientLocks({
    ...environment,
    async request(request, timeoutMs) {
      const ordered = { type: "lock", request, timeoutMs, order: order.next() } as const;
      return JSON.parse((await leases.request(ordered, { timeoutMs })).value);
    },
  });
  const queues = new ClientQueues(caller);
  const channels = new ClientChannels(session, environment, order.id);
  const objectCalls = new SingleSends(order.id);
  caller.endpoints.set("stores", new ClientStores(caller)).set("queues", queues)
    .set("channels", channels).set("bullmq", clientBullmq(leases));
  const internals: HostInternals = {
    release: RELEASE,
    waiting: environment.waiting,
    onStart: (listener) => listener(caller),
    part: (name, make) => caller.components.get({ name }, () => make(internals)),
    running(action) {
      if (requests.isClosed) throw new StoppedError(action);
      return caller;
    },
  };
  const host = { ...internals, partition: (key: string) => caller.partition(key) };
  return {
    internals,
    store: <V>(name: string, options?: ClientStoreOptions) =>
      Object.freeze(compatibleStore(caller, clientStoreOf<V>(name, options, host), name, options)),
    objects: (kind) => clientObjects(session, objectCalls, kind),
    queue<T, R>(name: string, options?: QueueOptions) {
      const handle = compatibleQueue(caller, queues, queueClientOf<T, R>(name, host));
      const policy = policyOf(options);
      if (policy !== undefined) policies.declare(name, policy);
      return Object.freeze<ClientQueue<T, R>>({
        ...handle,
        work: (handler, options = {}) =>
          workers.start(settingsOf(name, handler as TaskHandler<unknown>, options)),
      });
    },
    channel: (name) => channelOf(internals, name),
    exclusive: (name, work, options) => locks.exclusive(name, work, options),
    drain: () => Promise.all([workers.stop(), locks.stop(), session.drain(() => requests.isBusy)]),
    close() {
      for (const part of [caller, leases, channels]) part.close();
    },
  };
}

function clientBullmq(session: Session): Pick<BullmqCalls, "send"> {
  return {
    async send(partition, request) {
      const { cache, source } = session.context;
      source.touch?.();
      const destination = cache.view.partitions[partition]?.leader?.addr;
      return (await session.request({ type: "bullmq", partition, request }, { destination })).value;
    },
  };
}

function clientObjects<T>(session: Session, calls: SingleSends, kind: string): ClientObjects<T> {
  assertName("use objects", "kind", kind);
  const call = async (key: string, method: string, values: readonly unknown[]) => {
    const [args, trace] = [packAll(values), traceContext()];
    const { value } = await calls.run((order) =>
      session.request({ type: "object", kind, key, method, args, trace, order })
    );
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
