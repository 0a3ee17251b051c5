/** One Hono route, served by `listen()` or by `@hono/node-server`. Neither replaces globals. */
import { serve } from "@hono/node-server";
import { Hono } from "hono";
import { serveCalls } from "../../tests/support/remote.ts";
import { listen } from "../../transport/server/listen.ts";

const { fetch } = new Hono().get("/:id", (c) => c.text(`page ${c.req.param("id")}`));

export const functions = {
  async listen(port: number) {
    await listen({ port, fetch });
  },
  serve: (port: number) =>
    new Promise<void>((resolve) =>
      serve({ port, hostname: "127.0.0.1", fetch, overrideGlobalObjects: false }, () => resolve())
    ),
};

serveCalls(functions);
