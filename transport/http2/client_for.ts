import type { Client } from "./client.ts";
import type { ResolvedHttp2Options } from "./options.ts";

/** The client for the runtime at hand. */
export async function clientFor(options: ResolvedHttp2Options): Promise<Client> {
  // node:http2 on Deno ends the process when a peer sends GOAWAY (denoland/deno#36788). Only fetch cannot be told to trust anybody.
  if ("Deno" in globalThis && options.tls?.rejectUnauthorized !== false) {
    return new (await import("./fetch_client.ts")).FetchClient(options);
  }
  return new (await import("./node_client.ts")).NodeClient(options);
}
