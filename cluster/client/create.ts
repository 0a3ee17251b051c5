import { assertSupportedRuntime } from "../../kit/runtime_version.ts";
import type { HeldLock } from "../coordination/leaderships.ts";
import { ClusterError } from "../coordination/errors.ts";
import { assertKnownIfRecord, assertNoOptions } from "../../kit/pure/arguments.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import { listed } from "../../kit/pure/words.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import { watch } from "../../kit/watch.ts";
import { Cache } from "./cache.ts";
import { call } from "./call.ts";
import type { ClusterClient, PendingClient } from "./client.ts";
import type { ClientData } from "./data/open.ts";
import { etcdSource } from "./etcd_source.ts";
import { routedFetch } from "./fetch.ts";
import { HttpSource } from "./http_source.ts";
import {
  defineClientInternals,
  defineConnector,
  mayReconnect,
} from "../member/handles/client_internals.ts";
import { type ClientOptions, type Settings, settingsOf } from "./options.ts";
import { quorum } from "./quorum.ts";
import { type ClientContext, Scope, Scopes, type TimedOptions } from "./scope.ts";
import { UnusableResponseError } from "./topology.ts";

/**
 * Creates a client, and resolves when it has the cluster's view. Endpoints that do not answer are tried again until `timeoutMs`.
 * An adapter that is given the promise keeps trying after that. Without `endpoints` or `etcd`, it reads `CK_SEEDS` and `CK_SECRET`.
 *
 * @example Usage
 * ```ts
 * import { Cluster } from "@ck/cluster";
 * import { createClient } from "@ck/cluster/client";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ name: "a", listen: "127.0.0.1:0" });
 * await using client = await createClient({ endpoints: [cluster.self.addr] });
 *
 * assertEquals(client.leader("user:42")?.name, "a");
 * assertEquals(await client.call("user:42", (member) => member.addr), cluster.self.addr);
 * ```
 *
 * @throws {TypeError | RangeError} When an option is unknown, missing or wrong.
 * @throws {ClusterError} `unreachable`, with each endpoint's error; `otherSecret`. Nothing is left open.
 */
export function createClient(options: ClientOptions = {}): PendingClient {
  const closed = new AbortController();
  let latest: Promise<ClusterClient> | undefined;
  const first = async () => {
    assertSupportedRuntime("create a client");
    const isComplete = options?.endpoints ?? options?.etcd ?? options === null;
    const settings = settingsOf(isComplete ? options : (await loadData()).withVariables(options));
    const signal = AbortSignal.any([closed.signal, settings.signal ?? closed.signal]);
    const attempt = () => {
      latest = connect({ ...settings, signal });
      return latest;
    };
    return await attempt().catch((error) => {
      if (mayConnectLater(error)) defineConnector(error, { connect: attempt, mayConnectLater });
      throw error;
    });
  };
  return Object.assign(first(), {
    async close() {
      closed.abort(new StoppedError("create a client"));
      await latest?.then((client) => client.close(), () => {});
    },
  });
}

/** Whether `createClient()` may succeed later with the same options. */
export function mayConnectLater(error: unknown): error is Error {
  return mayReconnect(error) && !((error as Error).cause instanceof UnusableResponseError);
}

async function connect(settings: Settings): Promise<ClusterClient> {
  const { secret, tls } = settings;
  const loaded = secret === undefined && tls === undefined ? undefined : await loadData();
  const cache = new Cache(settings.clusterName);
  const closed = new AbortController();
  const source = settings.etcd === undefined
    ? new HttpSource(settings, cache, closed.signal, loaded?.viewFetchFor(tls))
    : etcdSource(settings, cache, closed.signal);
  const scopes = new Scopes(cache);
  const context = { settings, cache, source, scopes, directFetch: loaded?.directFetch };
  let following: Promise<void> | undefined;
  let data: ClientData | undefined;
  const close = async () => {
    if (data) await data.drain();
    cache.watchers.end();
    closed.abort();
    data?.close();
    await following;
  };
  try {
    await viewWithin(context, settings, () =>
      new Promise((resolve, reject) => {
        const unsubscribe = cache.watchers.subscribe(() => {
          unsubscribe();
          resolve(true);
        }, () => {});
        following = source.follow().catch(reject);
      }));
    if (secret !== undefined) data = await loaded!.openData(context);
  } catch (error) {
    await close();
    throw error;
  }
  return clientOf(context, close, data, data ? "" : await secretHint(cache));
}

/** Where unconfigured copies keep their secret. They advertise loopback, and a browser has no files. */
async function secretHint({ view }: Cache): Promise<string> {
  const addr = view.members.find(({ live }) => live)?.addr;
  if (!addr?.startsWith("127.")) return "";
  return await loadData().then((loaded) => loaded.generatedSecretHint(addr), () => "");
}

type DataModule = typeof import("./data/open.ts");

/** A client has no health, so browsers are spared `loadModule()`. */
async function loadData(): Promise<DataModule> {
  // In a browser bundle the module is empty.
  const loaded = { ...await import("./data/open.ts") };
  if (loaded.openData !== undefined) return loaded;
  throw new TypeError(
    "Cannot create a client with 'secret', 'tls' or no 'endpoints' in a browser bundle: bundle it for Node",
  );
}

/** Waits for a view. */
async function viewWithin(
  context: ClientContext,
  options: TimedOptions,
  request: () => Promise<boolean>,
): Promise<void> {
  const scope = new Scope(context, options);
  let cause: unknown;
  try {
    if (await scope.run(request)) return;
  } catch (error) {
    if (scope.ended === "stopped") throw error;
    cause = error;
  } finally {
    scope.dispose();
  }
  const why = listed(context.source.problems, "; ") || "no endpoint responded";
  throw new ClusterError("unreachable", `Cannot get the cluster's view: ${why}`, { cause });
}

/** Assembles the public handle. */
export function clientOf(
  context: ClientContext,
  close: () => Promise<void>,
  data: ClientData | undefined,
  hint: string = "",
): ClusterClient {
  const { cache, source } = context;
  const read = () => {
    source.touch?.();
    return cache;
  };
  const dataFor = (action: string): ClientData => {
    if (data !== undefined) return data;
    throw new TypeError(
      `Cannot ${action} as the client needs the cluster's secret: set 'secret'${hint}`,
    );
  };
  const client: ClusterClient = {
    get members() {
      return read().view.members;
    },
    get partitions() {
      return read().view.partitions;
    },
    get version() {
      return read().view.version;
    },
    get problems() {
      return Object.freeze(source.problems);
    },
    partition: (key) => cache.partition(key),
    leader: (of) => read().placement(of).leader,
    replicas: (of) => read().placement(of).replicas,
    watch(options = {}) {
      assertKnownIfRecord("watch", options, ["signal"]);
      return watch({
        current: () => cache.view,
        subscribe: (change, end) => cache.watchers.subscribe(change, end),
      }, options);
    },
    async refresh(options = {}) {
      assertKnownIfRecord("refresh", options, ["timeoutMs", "signal"]);
      await viewWithin(context, options, () => source.refresh());
    },
    async call(of, send, options = {}) {
      assertKnown("call", options, ["to", "idempotent", "retries", "timeoutMs", "signal"]);
      return await call(context, of, send, options);
    },
    fetch: (of, path, options = {}) => routedFetch(context, of, path, options),
    async quorum(of, send, options = {}) {
      assertKnown("call a quorum", options, ["needed", "timeoutMs", "signal"]);
      return await quorum(context, of, send, options);
    },
    store: (name, options) => dataFor("use a store").store(name, options),
    objects: (...args) => dataFor("use objects").objects(...args),
    queue: (name, options) => dataFor("use a queue").queue(name, options),
    channel: (...args) => dataFor("use a channel").channel(...args),
    exclusive: async <R>(name: string, work: (lock: HeldLock) => R, options?: object) =>
      await dataFor("take a lock").locks.exclusive(name, work, options) as Awaited<R>,
    acquire: async (name: string, options?: object) =>
      (await dataFor("take a lock").locks.acquire(name, options))!,
    async close(options?: unknown) {
      // As a listener, it is given an event.
      if (options?.constructor === Object) assertNoOptions("close", options);
      await close();
    },
    [Symbol.asyncDispose]: close,
  };
  defineClientInternals(client, (action) => dataFor(action).internals);
  return Object.freeze(client);
}
