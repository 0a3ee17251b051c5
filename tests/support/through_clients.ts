/**
 * Puts a client beside every member in virtual time of the test files that are loaded after this one.
 * It makes the member's calls, and shares its crashes and pauses:
 * `deno task test deno --together tests/support/through_clients.ts FILE…`.
 *
 * @module
 */
import { clientInternalsOf, defineClientInternals } from "../../client/internals.ts";
import { Cluster } from "../../cluster/cluster.ts";
import { engineInternalsOf } from "../../cluster/internals.ts";
import { backendOf, coordination } from "../../coordination/coordination.ts";
import { hasFeature } from "../../coordination/core/features.ts";
import { CALL_TIMEOUT_MS } from "../../coordination/core/timing.ts";
import { clients } from "./callers.ts";
import { virtualClient } from "../../sim/cluster/clients/virtual_client.ts";

const { join, prototype } = Cluster, { store, close, leave } = prototype;
clients.of = new WeakMap();

Cluster.join = async (options) => {
  const backend = backendOf(options?.coordination);
  if (!backend?.simulatedHost || backend.hasConsensus === false) return join.call(Cluster, options);
  const { secret = "the secret of all members and clients", logger } = options;
  let host;
  const simulatedHost = (name) => host = backend.simulatedHost(name);
  const member = await join.call(Cluster, {
    ...options,
    secret,
    coordination: coordination("memory", { ...backend, simulatedHost }),
  });
  const { state, view, options: { clusterName } } = engineInternalsOf(member, "test").running(
    "test",
  );
  if (!hasFeature(state, "clientOperations")) return member;
  const transport = { dial: (...args) => host.transport.dial(...args), serve() {}, close() {} };
  const client = await virtualClient({ ...host, transport }, {
    cluster: clusterName,
    hash: state.hash,
    view,
  }, {
    endpoints: [host.addr],
    discover: false,
    timeoutMs: CALL_TIMEOUT_MS,
    secret,
    logger,
  });
  clients.of.set(member, client);
  defineClientInternals(member, (action) => clientInternalsOf(client, action));
  return member;
};

/** Tests inspect replicas with `entries()`, which stays the member's. */
prototype.store = function (name, options) {
  const handle = clients.of.get(this)?.store(name, options);
  if (handle === undefined) return store.call(this, name, options);
  return Object.freeze({ ...handle, entries: store.call(this, name).entries });
};

for (const end of [close, leave]) {
  prototype[end.name] = async function (options) {
    await clients.of.get(this)?.close();
    await end.call(this, options);
  };
}
