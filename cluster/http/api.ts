/**
 * A cluster over HTTP, for tools and clients: which route is answered by what.
 *
 * @module
 */
import { type Context, Hono as App } from "hono";
import type { Hono } from "../../transport/http2.ts";
import { mountStatus } from "../status/monitor.ts";
import { type ApiOptions, limitsOf } from "./limits.ts";
import type { Observed } from "./http_context.ts";
import { obey, ORDERS } from "./admin.ts";
import { notJoined, type Read, READS } from "./reads.ts";
import type { Streams } from "./streams.ts";

/** Makes the routes. */
export function apiRoutes(observed: Observed, options: ApiOptions): Hono {
  const { cluster, counts } = observed;
  const limits = limitsOf(options);
  const app = new App();
  mountStatus(app, cluster);
  const route = (path: string, methods: readonly string[], answer: Read) => {
    const allow = methods.join(", ");
    app.all(path, async (c) => {
      c.header("cache-control", "no-cache");
      c.header("x-content-type-options", "nosniff");
      const response = methods.includes(c.req.method)
        ? await answer(c, observed)
        : c.json({ error: `only ${allow} is answered here` }, 405, { allow });
      counts.addRequest(path, response.status);
      return response;
    });
  };
  for (const [path, read] of Object.entries({ ...READS, ...forClients(limits.maxStreams) })) {
    route(path, ["GET", "HEAD"], read);
  }
  for (const [path, order] of Object.entries(ORDERS)) {
    route(path, ["POST"], (c) => obey(c, order, observed, limits));
  }
  route("/join", ["POST"], (c) => {
    const how = `Cluster.join({ seeds: ["${cluster.self.addr}"] })`;
    return c.json({ error: `members join by themselves: start one with ${how}` }, 501);
  });

  const notFound = (c: Context) => {
    counts.addRequest("other", 404);
    return c.json({ error: "there is no such route" }, 404);
  };
  app.notFound(notFound);
  // `app.route()` leaves `notFound` behind. Paths that the app answers, and all others at its root, stay its own.
  app.use(async (c, next) => {
    const isMountedBelow = c.req.routePath !== "/*";
    const { routeIndex } = c.req;
    await next();
    if (!isMountedBelow || c.req.routeIndex !== routeIndex || c.res.status !== 404) return;
    c.res = undefined;
    c.res = notFound(c);
  });
  return app;
}

/** Loaded when the first client comes. */
function forClients(maxStreams: number): Readonly<Record<string, Read>> {
  let streams: Promise<Streams> | undefined;
  const read = (name: "topology" | "watch" | "events"): Read => async (c, observed) => {
    if (observed.cluster.partitions.length === 0) return notJoined(c);
    streams ??= import("./streams.ts").then(({ Streams }) => new Streams(observed, maxStreams));
    return (await streams)[name](c);
  };
  return {
    "/v1/topology": read("topology"),
    "/v1/watch": read("watch"),
    "/v1/events": read("events"),
  };
}
