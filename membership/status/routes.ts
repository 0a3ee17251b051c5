/**
 * The dashboard of a `Node`.
 *
 * @module
 */
import type { Hono } from "hono";
import { assertKnown } from "../../kit/pure/options.ts";
import type { Peer } from "../../shard/peer.ts";
import type { Dashboard } from "../../dashboard/dashboard.ts";
import { pageRoutes } from "../../dashboard/routes.ts";
import type { NodeJournal } from "./journal.ts";
import { assertFunction } from "../../kit/pure/arguments.ts";

/** Options of `node.page()`. */
export interface NodePageOptions {
  /**
   * Returns the URL of a peer's dashboard, or `undefined` if it has none. The dashboard uses it to
   * fetch the views of up to 128 peers, which gossip does not carry.
   *
   * @default {undefined} the dashboard shows only the local view
   */
  readonly urlOf?: (peer: Peer) => string | undefined;
  /** Fetches from peers' dashboards. Override it to add credentials. @default {fetch} */
  readonly fetch?: (url: string, init: RequestInit) => Promise<Response>;
}

/** Serves the dashboard, `/status`, and `/report` for other nodes' dashboards. */
export function nodePageRoutes(journal: NodeJournal, options: NodePageOptions): Hono {
  assertKnown("create a dashboard", options, ["urlOf", "fetch"]);
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined) assertFunction("create a dashboard", name, value);
  }
  let dashboard: Promise<Dashboard> | undefined;
  const load = () =>
    dashboard ??= import("./status.ts").then(({ dashboardOf }) => dashboardOf(journal, options));
  const app = pageRoutes(load);
  app.get("/", async () => await (await load()).page());
  app.get("/report", async (c) => {
    const { reportOf } = await import("./status.ts");
    return c.json(reportOf(journal, c.req.query("view")), 200, { "cache-control": "no-store" });
  });
  return app;
}
