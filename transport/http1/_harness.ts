import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { serve } from "@hono/node-server";

/** A server with its runtime's default options. */
export interface DefaultServer {
  readonly addr: string;
  /** The server's own graceful shutdown, which waits for requests in progress. */
  shutdown(): Promise<unknown>;
}

/** Serves with `Deno.serve`, `Bun.serve` or `@hono/node-server`. */
export async function defaultServer(
  fetch: (request: Request, env?: object) => Response | Promise<Response>,
  { port = 0, tls }: { port?: number; tls?: { cert: string; key: string } } = {},
): Promise<DefaultServer> {
  const at = { hostname: "127.0.0.1", port };
  if ("Deno" in globalThis) {
    const server = Deno.serve({ ...at, ...tls, onListen() {} }, fetch);
    return { addr: `127.0.0.1:${server.addr.port}`, shutdown: () => server.shutdown() };
  }
  if ("Bun" in globalThis) {
    const server = Reflect.get(globalThis, "Bun").serve({ ...at, fetch, tls });
    return { addr: `127.0.0.1:${server.port}`, shutdown: () => server.stop() };
  }
  const server = serve({ ...at, fetch, ...tls && { createServer, serverOptions: tls } });
  await new Promise((resolve) => server.once("listening", resolve));
  return {
    addr: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    shutdown: () => new Promise((resolve) => server.close(resolve)),
  };
}
