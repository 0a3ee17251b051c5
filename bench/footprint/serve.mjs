// deno-lint-ignore-file explicit-module-boundary-types -- Plain JavaScript, for the reason in server.mjs.

/** Starts the runtime's default server on a free loopback port, and returns the port. */
export async function serve(fetch) {
  const [hostname, port] = ["127.0.0.1", 0];
  if (globalThis.Deno !== undefined) {
    return Deno.serve({ hostname, port, onListen: () => {} }, fetch).addr.port;
  }
  if (globalThis.Bun !== undefined) {
    return Bun.serve({ hostname, port, fetch }).port;
  }
  const { serve } = await import("@hono/node-server");
  return (await new Promise((resolve) => serve({ hostname, port, fetch }, resolve))).port;
}
