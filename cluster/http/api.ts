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
import { admitAll } from "../../dashboard/routes.ts";
import { readGuard } from "./read_access.ts";
import { notJoined, probes, type Read, READS, ROUTING_READS } from "./reads.ts";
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
  const details = limits.details && hasSecret;
  // `openStatus` does not publish the details that the application has put behind the token.
  const isOpen = !limits.token || (context.options.openStatus && !details);
  const guard = isOpen ? admitAll : readGuard(context.options);
  mountStatus(app, cluster, { details, guard });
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
  const stream = streamReads(limits.maxStreams);
  const open = {
    ...probes((c) => guard(c) === undefined),
    ...ROUTING_READS,
    "/v1/topology": stream("topology"),
    "/v1/watch": stream("watch"),
  };
  for (const [path, read] of Object.entries(open)) route(path, ["GET", "HEAD"], read);
  for (const [path, read] of Object.entries({ ...READS, "/v1/events": stream("events") })) {
    route(path, ["GET", "HEAD"], (c) => guard(c) ?? read(c, context));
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

/** Makes the handlers that share one set of streams. */
function streamReads(maxStreams: number): (name: "topology" | "watch" | "events") => Read {
  let streams: WatchStreams | undefined;
  return (name) => async (c, context) => {
    if (context.cluster.partitions.length === 0) return notJoined(c);
    streams ??= new WatchStreams(context, maxStreams);
    return await streams[name](c);
  };
}
