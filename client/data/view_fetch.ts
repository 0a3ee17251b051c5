import process from "node:process";
import { directFetch } from "../../cluster/http/direct_fetch.ts";
import { type DenoRuntime, proxied } from "../../transport/http2/deno_proxy.ts";

/**
 * Fetches a view for a client with the secret. That reaches members directly, so `HTTP_PROXY`, which
 * the `fetch` of Deno and Bun obeys, is not meant for it.
 */
export async function fetchView(url: string, init: RequestInit): Promise<Response> {
  const response = url.startsWith("http:") ? await bypassProxy(url, init) : undefined;
  if (response?.headers.has("location") === false) return response;
  // A redirect may lead to a host that needs the proxy.
  await response?.body?.cancel();
  return await fetch(url, init);
}

/** Resolves to `undefined` if there is no proxy to bypass. */
async function bypassProxy(url: string, init: RequestInit): Promise<Response | undefined> {
  if ("Bun" in globalThis && (process.env.HTTP_PROXY || process.env.http_proxy)) {
    return await directFetch(url, init);
  }
  const { Deno } = globalThis as unknown as { Deno?: DenoRuntime };
  if (Deno === undefined || !proxied()) return undefined;
  // The `node:http` of Deno 2.6 throws an uncaught error when a watch breaks.
  const { hostname, port } = new URL(url);
  const client = Deno.createHttpClient({
    proxy: { transport: "tcp", hostname, port: Number(port || 80) },
  });
  try {
    return await fetch(url, { ...init, redirect: "manual", client } as RequestInit);
  } finally {
    client.close();
  }
}
