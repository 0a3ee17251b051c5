import { Hono } from "hono";
import { VALUE } from "./load.ts";

/** The operations that the route needs from a store or Redis. */
export interface Backend {
  get(key: string): Promise<unknown>;
  set(key: string, value: string): Promise<unknown>;
}

export const SESSIONS = 1_000;
const PAGES = 100;

/** Serves `GET /:user`, which reads a session and then a cached value, on the runtime's default server. */
export async function serveSessionRoute(port: number, { get, set }: Backend): Promise<void> {
  await Promise.all(Array.from({ length: SESSIONS }, (_, i) => set(`session:${i}`, VALUE)));
  await Promise.all(Array.from({ length: PAGES }, (_, i) => set(`page:${i}`, VALUE)));
  const { fetch } = new Hono().get("/:user", async (c) => {
    const user = Number(c.req.param("user"));
    if (!await get(`session:${user}`)) return c.body(null, 401);
    return c.text(String(await get(`page:${user % PAGES}`)));
  });
  if ("Deno" in globalThis || "Bun" in globalThis) {
    const { defaultServer } = await import("../../transport/http1/_harness.ts");
    return void await defaultServer(fetch, { port });
  }
  const { serve } = await import("@hono/node-server");
  await new Promise((resolve) => serve({ port, hostname: "127.0.0.1", fetch }, resolve));
}
