/**
 * Mounts the engine's `api()` and `metricsRoutes()` in the application's server.
 *
 * @module
 */
import { Hono } from "hono";
import { routePattern } from "../../dashboard/matched_routes.ts";
import type { CallOptions } from "../../kit/calls.ts";
import { untilAborted } from "../../kit/scheduling/clock_waits.ts";
import { trimOldest } from "../../kit/pure/trim_oldest.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import type { ApiOptions, ReadAccessOptions } from "../http/limits.ts";
import { type Caller, callerOf, knownCallers } from "../http/read_access.ts";
import { type Emit, emitAll, emitted } from "./bridge/streams.ts";

/** A mount path may have parameters, and so any number of values. */
const MAX_MOUNTS = 64;

/** The engine's routes, with their options. */
export type RelayedRoutes = { readonly api: ApiOptions } | { readonly metrics: ReadAccessOptions };

interface RequestHead {
  readonly target: RelayedRoutes;
  /** Only the application's thread has the connection. */
  readonly caller: Caller;
  readonly base: string;
  readonly url: string;
  readonly method: string;
  readonly headers: [string, string][];
}

interface ResponseHead {
  readonly status: number;
  readonly headers: [string, string][];
  readonly hasBody: boolean;
}

type Body = (emit: Emit<Uint8Array>) => Promise<void>;

/** Yields the head of the response and then its body, or nothing if no route has that path. */
export type RelayedFetch = (
  head: RequestHead,
  body: Body | undefined,
  options: Required<CallOptions>,
) => AsyncGenerator<ResponseHead | Uint8Array>;

/** The engine's side. */
export function serveRelayed(routesOf: (target: RelayedRoutes) => Hono): RelayedFetch {
  const routes = new Map<string, Hono>();
  const mounts = new Map<string, Hono>();
  const cached = (cache: Map<string, Hono>, key: string, create: () => Hono): Hono => {
    if (!cache.has(key)) trimOldest(cache.set(key, create()), MAX_MOUNTS);
    return cache.get(key)!;
  };
  return async function* ({ target, caller, base, url, method, headers }, body, { signal }) {
    const key = JSON.stringify(target);
    const app = cached(
      mounts,
      key + base,
      () =>
        new Hono().route(base, cached(routes, key, () => routesOf(target))).all(
          "*",
          (c) => c.body(null, 421),
        ),
    );
    const init = {
      method,
      headers,
      signal,
      body: body ? streamOf(emitted(body)) : null,
      duplex: "half",
    };
    const request = new Request(url, init);
    knownCallers.set(request, caller);
    const response = await app.fetch(request);
    if (response.status === 421) return;
    const reader = response.body?.getReader();
    const cancel = (): void => void reader?.cancel().catch(() => {});
    void untilAborted(signal).then(cancel);
    try {
      yield {
        status: response.status,
        headers: [...response.headers],
        hasBody: reader !== undefined,
      };
      for (let chunk; (chunk = (await reader?.read())?.value) !== undefined;) yield chunk;
    } finally {
      cancel();
    }
  };
}

/** The application's side. A request that the engine has no route for goes on to the later ones. */
export function relayedRoutes(
  fetch: RelayedFetch,
  target: RelayedRoutes,
): Hono {
  const path = "api" in target ? "/*" : "/metrics";
  return new Hono().all(path, async (c, next) => {
    const { url, method, headers, body } = c.req.raw;

    const head = {
      target,
      caller: callerOf(c),
      base: routePattern(c).slice(0, -path.length) || "/",
      url,
      method,
      headers: [...headers],
    };
    const cancelled = new AbortController();
    const items = fetch(head, body ? (emit) => emitAll(body, emit) : undefined, {
      signal: cancelled.signal,
    });
    const cancel = (): void => {
      cancelled.abort();
      items.return(undefined).catch(() => {});
    };
    void untilAborted(c.req.raw.signal).then(cancel);
    const first = await items.next().catch(() => undefined);
    if (first === undefined) {
      await next();
      if (c.res.status !== 404) return;
      c.res = undefined;
      return void (c.res = c.json({ error: "this member has stopped" }, 503));
    }
    if (first.done) return await next();
    const { hasBody, ...init } = first.value as ResponseHead;
    if (!hasBody) cancel();
    return new Response(
      hasBody ? streamOf(items as AsyncGenerator<Uint8Array>, cancel) : null,
      init,
    );
  });
}

/** A stream that is cut off by the member's end just ends, as it does without a thread. */
function streamOf(
  chunks: AsyncGenerator<Uint8Array>,
  cancel = (): void => void chunks.return(undefined).catch(() => {}),
): ReadableStream<Uint8Array> {
  return new ReadableStream(
    {
      async pull(controller) {
        const next = await chunks.next().catch((error) =>
          error instanceof StoppedError ? undefined : Promise.reject(error)
        );
        if (next?.done === false) controller.enqueue(next.value);
        else controller.close();
      },
      cancel,
    },
    { highWaterMark: 0 },
  );
}
