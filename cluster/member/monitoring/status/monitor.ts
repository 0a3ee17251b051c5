/**
 * The monitoring routes: the dashboard, `/status` and `/plan`.
 *
 * @module
 */
import type { Hono } from "hono";
import type { Dashboard } from "../../../../dashboard/dashboard.ts";
import { onlyReading, pageRoutes, type ReadGuard } from "../../../../dashboard/routes.ts";
import type { ClusterReader } from "../../cluster_access.ts";
import type { MemberRuntime } from "../../member_runtime.ts";
import { internalsOf } from "../../internals.ts";
import type { Plans } from "./plans.ts";
import { Reporter } from "./reporter.ts";
import { loadModule } from "../../../../kit/load_module.ts";

/** The content and the readers of one mount of the routes. */
interface StatusAccess {
  readonly details: boolean;
  readonly guard: ReadGuard;
}

const newMonitor = () => new Monitor();

/** Returns the member's monitor. */
export function monitorOf(cluster: ClusterReader): Monitor {
  return internalsOf(cluster, "show the status").part("monitor", newMonitor);
}

/** Adds the page, `/status` and `/plan`. Requests for `/` that are not for the page go on to routes that are added later. */
export function mountStatus(app: Hono, cluster: ClusterReader, access: StatusAccess): void {
  app.route("/", monitorOf(cluster).routes(cluster, access));
}

/** Loads all but the {@link Reporter} with the first request for it. */
export class Monitor {
  readonly #ended = new AbortController();
  readonly #dashboards: { open?: Promise<Dashboard>; detailed?: Promise<Dashboard> } = {};
  #plans: Promise<Plans> | undefined;
  /** Set at startup. */
  reporter: Reporter | undefined;

  /** Called at startup. */
  attach(runtime: MemberRuntime, hasConsensus: boolean, name: () => string): void {
    this.reporter = new Reporter(runtime, hasConsensus, name);
  }

  /** Creates the routes. All instances with the same `details` share polling rounds and limits. */
  routes(cluster: ClusterReader, { details, guard }: StatusAccess): Hono {
    const load = () =>
      this.#dashboards[details ? "detailed" : "open"] ??= loadModule(
        "cluster/member/monitoring/status/gather",
        () => import("./gather.ts"),
      ).then((
        { dashboardOf },
      ) => dashboardOf(cluster, () => this.reporter, this.#ended.signal, details));
    const app = pageRoutes(load, guard);
    app.get("/plan", async (c) => {
      const refusal = guard(c);
      if (refusal !== undefined) return refusal;
      this.#plans ??= loadModule(
        "cluster/member/monitoring/status/plans",
        () => import("./plans.ts"),
      )
        .then(({ Plans }) => new Plans());
      return (await this.#plans).handle(c, this.reporter);
    });
    app.all("/plan", onlyReading);
    return app;
  }

  /** Ends the streams of open pages, which would keep the program's server from closing. */
  close(): void {
    this.#ended.abort();
  }
}
