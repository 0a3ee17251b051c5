/**
 * Puts a client beside every member in virtual time of the test files that are loaded after this one.
 * It makes the member's calls, and shares its crashes and pauses:
 * `deno task test deno --together tests/support/through_clients.ts FILE…`.
 *
 * @module
 */
import {
  clientInternalsOf,
  defineClientInternals,
} from "../../cluster/member/handles/client_internals.ts";
import type { ClusterClient } from "../../cluster/client/mod.ts";
import type { StoreOptions } from "../../cluster/store/types.ts";
import type { Transport } from "../../transport/transport.ts";
import { Cluster } from "../../cluster/cluster.ts";
import { engineInternalsOf } from "../../cluster/member/internals.ts";
import {
  backendOf,
  coordination,
  type SimulatedHost,
} from "../../cluster/coordination/coordination.ts";
import { CALL_TIMEOUT_MS } from "../../cluster/coordination/core/timing.ts";
import { clients } from "./callers.ts";
import { virtualClient } from "../../sim/cluster/clients/virtual_client.ts";

const { join, prototype } = Cluster, { store, close, leave } = prototype;
const beside = new WeakMap<Cluster, ClusterClient>();
clients.of = beside;

Cluster.join = async (options = {}) => {
  const backend = backendOf(options.coordination!);
  if (!backend?.simulatedHost || backend.hasConsensus === false) return join.call(Cluster, options);
  const { secret = "the secret of all members and clients", logger = false } = options;
  let host!: SimulatedHost;
  const simulatedHost = (name: string | undefined) => {
    host = backend.simulatedHost!(name);
    return host;
  };
  const member = await join.call(Cluster, {
    ...options,
    secret,
    coordination: coordination("memory", { ...backend, simulatedHost }),
  });
  const { state, view, options: { clusterName } } = engineInternalsOf(member, "test").running(
    "test",
  );
  // The member's own handlers must stay on the host's transport.
  const dial: Transport["dial"] = (...args) => host.transport.dial(...args);
  const transport = { dial, serve() {}, close() {} } as unknown as SimulatedHost["transport"];
  const client = await virtualClient(
    { ...host, transport },
    { cluster: clusterName, hash: state.hash, agreed: true, current: true, view },
    {
      endpoints: [host.addr],
      discover: false,
      timeoutMs: CALL_TIMEOUT_MS,
      secret: secret || undefined,
      logger,
    },
  );
  beside.set(member, client);
  defineClientInternals(member, (action) => clientInternalsOf(client, action)!);
  return member;
};

/** Tests inspect replicas with `entries()`, which stays the member's. */
prototype.store = function <V>(this: Cluster, name: string, options?: StoreOptions) {
  const handle = beside.get(this)?.store<V>(name, options);
  if (handle === undefined) return (store<V>).call(this, name, options);
  return Object.freeze({ ...handle, entries: (store<V>).call(this, name).entries });
};

for (const end of [close, leave]) {
  prototype[end.name as "close" | "leave"] = async function (options) {
    await beside.get(this)?.close();
    await end.call(this, options);
  };
}
