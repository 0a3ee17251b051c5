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
import { loadModule } from "../../kit/load_module.ts";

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
  let dashboard: Dashboard | undefined;
  const loadStatus = () => loadModule("membership/status/status", () => import("./status.ts"));
  // Peers request the report. After a failure, the first request tries again.
  loadStatus().catch(() => {});
  const load = async () => {
    const { dashboardOf } = await loadStatus();
    dashboard ??= dashboardOf(journal, options);
    return dashboard;
  };
  const app = pageRoutes(load);
  app.get("/", async () => await (await load()).page());
  app.get("/report", async (c) => {
    const { reportOf } = await loadStatus();
    return c.json(reportOf(journal, c.req.query("view")), 200, { "cache-control": "no-store" });
  });
  return app;
}
