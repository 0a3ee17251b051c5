/**
 * The real client on a simulated host. Only its view of the members does not come over HTTP.
 *
 * @module
 */
import { Cache } from "../../../cluster/client/cache.ts";
import { clientOf } from "../../../cluster/client/create.ts";
import { openData } from "../../../cluster/client/data/open.ts";
import { type ClientOptions, settingsOf } from "../../../cluster/client/options.ts";
import { Scopes } from "../../../cluster/client/scope.ts";
import { CLIENT_PROTOCOL } from "../../../cluster/member/relay/protocol.ts";
import type { ClusterClient } from "../../../cluster/client/client.ts";
import type { Topology } from "../../../cluster/client/topology.ts";
import type { SimulatedHost } from "../../../cluster/coordination/coordination.ts";
import { SILENT } from "../../../kit/logger.ts";
import { within } from "../../../kit/scheduling/clock_waits.ts";
import { Pacer } from "../../../kit/scheduling/pacer.ts";
import { Protocols } from "../../../transport/protocols/protocols.ts";
import { secured } from "../../../transport/rpc/secret.ts";

export async function virtualClient(
  host: Pick<SimulatedHost, "clock" | "wallMs" | "random" | "defer" | "transport" | "during">,
  topology: Topology,
  options: ClientOptions,
  /** Stands in for a load balancer. */
  route: (addr: string) => string | Promise<string> = (addr) => addr,
): Promise<ClusterClient> {
  const settings = settingsOf(options), cache = new Cache(undefined);
  cache.offer(topology);
  const { clock, defer } = host, { secret, encryption } = settings;
  const protocols = new Protocols(
    secured(host.transport, { secret, encryption, isClient: true, refused() {} }),
  );
  const streams = protocols.transport(CLIENT_PROTOCOL);
  const source = {
    problems: [],
    follow: () => Promise.resolve(),
    refresh: () => Promise.resolve(true),
  };
  const context = { settings, cache, source, scopes: new Scopes(cache, clock) };
  const data = await host.during(openData(context, {
    ...host,
    logger: settings.logger || SILENT,
    pacer: new Pacer({ clock, defer }),
    waiting: host.during,
    async dial(addr, signal) {
      const to = await route(addr);
      const conn = await within(
        clock,
        settings.connectTimeoutMs,
        streams.dial(to, { signal }),
      );
      if (conn === undefined) throw new Error("it has not responded");
      return conn;
    },
  }));
  return clientOf(context, async () => {
    await host.during(data.drain());
    cache.watchers.end();
    data.close();
  }, data);
}
