/**
 * The dashboard's routes. Their implementation is loaded on the first request.
 *
 * @module
 */
import { type Context, Hono } from "hono";
import type { Dashboard } from "./dashboard.ts";
import { routePattern } from "./matched_routes.ts";

/** Returns the response for a request that may not read, and `undefined` for one that may. */
export type ReadGuard = (c: Context) => Response | undefined;

/** The guard of routes that everyone may read. */
export function admitAll(): undefined {}

/** Whether a request names a type, and does not rule it out with `q=0`. */
function accepts(c: Context, type: string): boolean {
  return (c.req.header("accept") ?? "").toLowerCase().replaceAll(" ", "").split(",")
    .some((range) => range.split(";")[0] === type && !/;q=0(\.0*)?(;|$)/.test(range));
}

/**
 * `/status`, and the page at `/` for requests that accept HTML; other requests for `/` go on to the routes that are added later.
 *
 * @param load Gives the same one each time.
 * @param guard Covers the page and the status, but not the page's assets.
 */
export function pageRoutes(
  load: () => Promise<Dashboard>,
  guard: ReadGuard = admitAll,
): Hono {
  const app = new Hono();
  const root = async (c: Context, next: () => Promise<void>) => {
    const name = c.req.query("ck-asset");
    const asset = name && (await load()).asset(name);
    if (asset) return asset;
    if (accepts(c, "text/html")) {
      return guard(c) ?? await (await load()).page(new URL(c.req.url).search);
    }
    if (accepts(c, "text/event-stream")) return guard(c) ?? (await load()).pageStream();
    await next();
    c.header("vary", "accept", { append: true });
  };
  app.get("/", root);
  // People type `/cluster/`, too, which no other pattern matches.
  app.get("/*", (c, next) => {
    const { path } = c.req;
    const isRoot = path !== "/" && path.endsWith("/") &&
      path.split("/").length === routePattern(c).replace(/\{.*?\}/g, "").split("/").length;
    return isRoot ? root(c, next) : next();
  });
  app.get("/status", async (c) => {
    const refusal = guard(c);
    if (refusal !== undefined) return refusal;
    const dashboard = await load();
    return accepts(c, "text/event-stream") ? dashboard.statusStream() : await dashboard.status();
  });
  app.all("/status", onlyReading);
  return app;
}

/** Refuses other methods than GET and HEAD. */
export function onlyReading(c: Context): Response {
  return c.json({ error: "only GET, HEAD is allowed" }, 405, { allow: "GET, HEAD" });
}
