import process from "node:process";
import { directFetch } from "../../member/routing/direct_fetch.ts";
import { type DenoRuntime, proxied } from "../../../transport/http2/deno_proxy.ts";
import { assertDenoSupports, isBrokenOnDeno } from "../../../kit/runtime_version.ts";
import type { ClientTlsOptions } from "../../../transport/http2/options.ts";
import type { Fetch } from "../http_source.ts";

const NEEDS_NODE_HTTPS = "a client's 'tls' with 'serverName', a proxy or no verification";

/** Chooses how a client with the secret or `tls` fetches views. @throws {Error} When Deno is too old for `tls`. */
export function viewFetchFor(tls: ClientTlsOptions | undefined): Fetch {
  if (tls === undefined) return fetchView;
  if (!isBrokenOnDeno(NEEDS_NODE_HTTPS)) return (url, init) => directFetch(url, init, tls);
  if (tls.serverName !== undefined || tls.rejectUnauthorized === false || proxied()) {
    assertDenoSupports("create a client", NEEDS_NODE_HTTPS);
  }
  return (url, init) => {
    const { ca, cert, key } = tls.certificates?.() ?? tls;
    return fetchOnDeno(url, init, { caCerts: ca === undefined ? [] : [ca], cert, key });
  };
}

/**
 * Fetches a view for a client with the secret. That reaches members directly, so `HTTP_PROXY`, which
 * the `fetch` of Deno and Bun obeys, is not meant for it.
 */
async function fetchView(url: string, init: RequestInit): Promise<Response> {
  const response = url.startsWith("http:") ? await fetchDirectly(url, init) : undefined;
  if (response?.headers.has("location") === false) return response;
  // A redirect may lead to a host that needs the proxy.
  await response?.body?.cancel();
  return await fetch(url, init);
}

/** Resolves to `undefined` if the runtime's `fetch` is as good. */
async function fetchDirectly(url: string, init: RequestInit): Promise<Response | undefined> {
  if ("Bun" in globalThis) {
    const hasProxy = process.env.HTTP_PROXY || process.env.http_proxy;
    return hasProxy ? await directFetch(url, init) : undefined;
  }
  // The first use of Node's `fetch` compiles its parser, which takes about 18 MB.
  if (!("Deno" in globalThis)) return await directFetch(url, init);
  if (!proxied()) return undefined;
  // The `node:http` of Deno 2.6 throws an uncaught error when a watch breaks.
  const { hostname, port } = new URL(url);
  return await fetchOnDeno(url, init, {
    proxy: { transport: "tcp", hostname, port: Number(port || 80) },
  });
}

async function fetchOnDeno(
  url: string,
  init: RequestInit,
  clientOptions: Record<string, unknown>,
): Promise<Response> {
  const { Deno } = globalThis as unknown as { Deno: DenoRuntime };
  const client = Deno.createHttpClient(clientOptions);
  try {
    return await fetch(url, { ...init, redirect: "manual", client } as RequestInit);
  } finally {
    client.close();
  }
}
