/**
 * The routes that match a request. They tell a mounted handler where the application mounted it.
 *
 * @module
 */
import type { Context } from "hono";
import { HonoRequest } from "hono/request";
import { matchedRoutes as ofOwnCopy } from "hono/route";

interface Route {
  readonly path: string;
}

type MatchResult = [matches: [[handler: unknown, route: Route]][]];

/**
 * The matching routes, in the order in which they run. `hono/route` reads them under a symbol that
 * is private to its copy of Hono, and the application may have another copy: JSR's, or the CommonJS
 * build of Hono 4.
 */
export function matchedRoutes(c: Context): readonly Route[] {
  const request: object = c.req;
  if (request instanceof HonoRequest) return ofOwnCopy(c);
  const result = Object.getOwnPropertySymbols(Object.getPrototypeOf(request))
    .map((key) => Reflect.get(request, key)).find(Array.isArray) as MatchResult | undefined;
  return result?.[0].map(([[, route]]) => route) ?? Reflect.get(request, "matchedRoutes") ?? [];
}

/** The running handler's pattern with its mount path, such as `/cluster/*`. */
export function routePattern(c: Context): string {
  return matchedRoutes(c)[c.req.routeIndex]?.path ?? "/*";
}
