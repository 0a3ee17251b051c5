/**
 * The routing table of the HTTP API.
 *
 * @module
 */
import { Hono as App } from "hono";
import type { Hono } from "../../transport/http2.ts";
import { mountStatus } from "../member/monitoring/status/monitor.ts";
import { ADMIN_OPERATIONS } from "../member/operator/admin_operations.ts";
import { type ApiOptions, limitsOf } from "./limits.ts";
import type { MonitoringContext } from "../member/monitoring/monitoring_context.ts";
import { handleAdminRequest } from "./admin.ts";
import { notJoined, type Read, READS } from "./reads.ts";
import { WatchStreams } from "./streams.ts";
import { addNotFound } from "./not_found.ts";

export function apiRoutes(context: MonitoringContext, options: ApiOptions): Hono {
  const { cluster, counts } = context;
  const limits = limitsOf(options);
  const app = new App();
  const hasSecret = context.options.secret !== undefined;
  if (limits.details && !hasSecret) {
    context.options.logger.warn("the dashboard shows no details, as the cluster has no 'secret'");
  }
  mountStatus(app, cluster, limits.details && hasSecret);
  const route = (path: string, methods: readonly string[], handler: Read) => {
    const allow = methods.join(", ");
    app.all(path, async (c) => {
      c.header("cache-control", "no-cache");
      c.header("x-content-type-options", "nosniff");
      const response = methods.includes(c.req.method)
        ? await handler(c, context)
        : c.json({ error: `only ${allow} is allowed` }, 405, { allow });
      counts.addRequest(path, response.status);
      return response;
    });
  };
  for (const [path, read] of Object.entries({ ...READS, ...forClients(limits.maxStreams) })) {
    route(path, ["GET", "HEAD"], read);
  }
  for (const [path, operation] of Object.entries(ADMIN_OPERATIONS)) {
    route(path, ["POST"], (c) => handleAdminRequest(c, operation, context, limits));
  }
  route("/join", ["POST"], (c) => {
    const how = `Cluster.join({ seeds: ["${cluster.self.addr}"] })`;
    return c.json({ error: `members join by themselves: start one with ${how}` }, 501);
  });

  return addNotFound(app, counts);
}

/** The routes for clients. */
function forClients(maxStreams: number): Readonly<Record<string, Read>> {
  let streams: WatchStreams | undefined;
  const read = (name: "topology" | "watch" | "events"): Read => async (c, context) => {
    if (context.cluster.partitions.length === 0) return notJoined(c);
    streams ??= new WatchStreams(context, maxStreams);
    return await streams[name](c);
  };
  return {
    "/v1/topology": read("topology"),
    "/v1/watch": read("watch"),
    "/v1/events": read("events"),
  };
}
