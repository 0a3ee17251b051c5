import process from "node:process";
import { directFetch } from "../../member/routing/direct_fetch.ts";
import { proxied } from "../../../transport/http2/deno_proxy.ts";
import type { ClientTlsOptions } from "../../../transport/http2/options.ts";
import type { Fetch } from "../http_source.ts";

/** Chooses how a client with the secret or `tls` fetches views. */
export function viewFetchFor(tls: ClientTlsOptions | undefined): Fetch {
  return tls === undefined ? fetchView : (url, init) => directFetch(url, init, tls);
}

/**
 * Fetches a view for a client with the secret. That reaches members directly, so `HTTP_PROXY`, which
 * the `fetch` of Deno and Bun obeys, is not meant for it.
 */
async function fetchView(url: string, init: RequestInit): Promise<Response> {
  const response = url.startsWith("http:") && avoidsFetch()
    ? await directFetch(url, init)
    : undefined;
  if (response?.headers.has("location") === false) return response;
  // A redirect may lead to a host that needs the proxy.
  await response?.body?.cancel();
  return await fetch(url, init);
}

function avoidsFetch(): boolean {
  if ("Bun" in globalThis) return Boolean(process.env.HTTP_PROXY || process.env.http_proxy);
  // The first use of Node's `fetch` compiles its parser, which takes about 18 MB.
  return !("Deno" in globalThis) || proxied();
}
