import type { Context, Hono } from "hono";
import { matchedRoutes, routePattern } from "../../dashboard/matched_routes.ts";
import type { ClusterCounts } from "../member/monitoring/counts.ts";

/** Answers unknown paths below the API's mount point as JSON. */
export function addNotFound(app: Hono, counts: Pick<ClusterCounts, "addRequest">): Hono {
  const notFound = (c: Context) => {
    counts.addRequest("other", 404);
    return c.json({ error: "there is no such route" }, 404);
  };
  app.notFound(notFound);
  // `app.route()` leaves `notFound` behind. Paths that the app answers, and all others at its root, stay its own.
  app.use(async (c, next) => {
    const isOurs = routePattern(c) !== "/*" && c.req.routeIndex === matchedRoutes(c).length - 1;
    await next();
    if (!isOurs || c.res.status !== 404) return;
    c.res = undefined;
    c.res = notFound(c);
  });
  return app;
}
