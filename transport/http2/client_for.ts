import type { Client } from "./client.ts";
import { hasDenoFetch, NoHttp2Client } from "./deno_fetch.ts";
import type { ResolvedHttp2Options } from "./options.ts";
import { loadModule } from "../../kit/load_module.ts";

/** Loads the class of the client for the current runtime. */
export async function loadClient(
  options: Pick<ResolvedHttp2Options, "tls" | "usesTlsClient">,
): Promise<new (options: ResolvedHttp2Options) => Client> {
  if (options.tls === undefined && !options.usesTlsClient) {
    return (await loadModule("transport/h2c/client", () => import("../h2c/client.ts"))).H2cClient;
  }
  // node:http2 on Deno crashes on GOAWAY (denoland/deno#36788), but fetch cannot skip certificate
  // verification.
  if ("Deno" in globalThis && options.tls?.rejectUnauthorized !== false) {
    if (!await hasDenoFetch()) return NoHttp2Client;
    return (await loadModule("transport/http2/fetch_client", () => import("./fetch_client.ts")))
      .FetchClient;
  }
  return (await loadModule("transport/http2/node_client", () => import("./node_client.ts")))
    .NodeClient;
}
