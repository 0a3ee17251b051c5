import { acceptOnBun } from "./bun.ts";
import { acceptOnDeno, type DenoSockets } from "./deno.ts";
import { ACCEPT, type Accept, bunServerOf, type Env } from "./env.ts";
import { isHandshake } from "./handshake.ts";

/**
 * The upgrade method of the request's server, or `undefined` if the handshake is invalid.
 *
 * @throws {TypeError} When `env` does not come from a server that supports upgrades.
 */
export function acceptorOf(request: Request, env: unknown): Accept | undefined {
  if (!isHandshake(request)) return undefined;
  const { [ACCEPT]: own, incoming } = (env ?? {}) as Env;
  if (own !== undefined) return own;
  const server = bunServerOf(env);
  if (server !== undefined) return (listener) => acceptOnBun(server, request, listener);
  const { Deno } = globalThis as { Deno?: DenoSockets };
  if (Deno && !incoming) return (listener) => acceptOnDeno(Deno, request, listener);
  throw new TypeError(
    "Cannot accept a WebSocket as 'env' must be the server's second handler argument: call " +
      'fetch(c.req.raw, c.env), and on node:http also server.on("upgrade", upgrade(app.fetch))',
  );
}
