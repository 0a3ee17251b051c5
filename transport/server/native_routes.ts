/**
 * Lets an application's own `Deno.serve` or `Bun.serve` send our routes' responses, although Hono
 * creates them with whichever `Response` is global.
 *
 * @module
 */
import type { Context, Hono, Next } from "hono";
import { nativeResponse, toNative } from "./native_response.ts";

type Pending<T> = T | Promise<T>;

/** The same routes, whose responses have the runtime's own class, mounted or through `fetch`. */
export function nativeRoutes(routes: Hono): Hono {
  if (!("Deno" in globalThis || "Bun" in globalThis)) return routes;
  for (const route of routes.routes) {
    const { handler } = route;
    route.handler = (c: Context, next: Next) =>
      then(handler(c, next) as Pending<Response | void>, (returned) => sent(c, returned));
  }
  const { fetch } = routes;
  return Object.assign(routes, {
    // Deno passes no request to a function that declares no parameter.
    fetch: ((request, ...rest) => then(fetch(request, ...rest), converted)) satisfies Hono["fetch"],
  });
}

/** Middleware leaves its response in the context, and returns nothing. */
function sent(c: Context, returned: Response | void): Pending<Response | void> {
  if (!c.finalized) return returned ? converted(returned) : undefined;
  return then(converted(c.res), (response) => {
    // Hono would otherwise merge both responses into one of the global class.
    c.res = undefined;
    c.res = response;
  });
}

/** Without the permission to find the class, the response stays, as `node:http` can send it. */
function converted(response: Response): Pending<Response> {
  const found = nativeResponse();
  return found instanceof Promise
    ? found.then((Native) => toNative(Native, response), () => response)
    : toNative(found, response);
}

function then<T, U>(value: Pending<T>, next: (value: T) => Pending<U>): Pending<U> {
  return value instanceof Promise ? value.then(next) : next(value);
}
