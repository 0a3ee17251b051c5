import type { Client } from "./client.ts";
import type { ResolvedHttp2Options } from "./options.ts";

/** Loads the client for the current runtime. */
export async function clientFor(options: ResolvedHttp2Options): Promise<Client> {
  if (options.tls === undefined && !options.usesTlsClient) {
    return new (await import("../h2c/client.ts")).H2cClient(options);
  }
  // node:http2 on Deno crashes on GOAWAY (denoland/deno#36788), but fetch cannot skip certificate
  // verification.
  if ("Deno" in globalThis && options.tls?.rejectUnauthorized !== false) {
    return new (await import("./fetch_client.ts")).FetchClient(options);
  }
  return new (await import("./node_client.ts")).NodeClient(options);
}
