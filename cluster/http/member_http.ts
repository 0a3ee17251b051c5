/**
 * A member's HTTP surface for applications, clients and tools.
 *
 * @module
 */
import { Hono as App } from "hono";
import { OwnRegistry } from "../../metrics/_own_registry.ts";
import type { Registry } from "../../metrics/registry.ts";
import { type Hono, metricsRoutes } from "../../metrics/routes.ts";
import type { ClusterAdmin } from "../member/cluster_access.ts";
import type { MemberRuntime } from "../member/member_runtime.ts";
import { engineInternalsOf } from "../member/internals.ts";
import type { ResolvedOptions } from "../member/resolved_options.ts";
import { apiRoutes } from "./api.ts";
import { clusterMetrics, registerTables } from "../member/monitoring/metrics/cluster_metrics.ts";
import { ClusterCounts } from "../member/monitoring/counts.ts";
import { metricsJson } from "../member/monitoring/documents.ts";
import { type ApiOptions, needsToken, type ReadAccessOptions } from "./limits.ts";
import { admitAll } from "../../dashboard/routes.ts";
import { readGuard } from "./read_access.ts";
import type { MonitoringContext } from "../member/monitoring/monitoring_context.ts";
import type { Engine } from "../coordination/engine.ts";
import { forwarded } from "./forward.ts";

/** The API, the metrics and `forward()` of one member. */
export class MemberHttp {
  readonly #context: MonitoringContext;
  readonly registry: Registry;
  #runtime: MemberRuntime | undefined;

  readonly counts: ClusterCounts;
  /** The part of `registry` that the services add when the member starts. */
  readonly serviceMetrics: OwnRegistry = new OwnRegistry();
  readonly #registrations: (() => void)[] = [];

  /** @throws {Error} When the user's registry has the name of a metric. It is then unchanged. */
  constructor(cluster: ClusterAdmin, options: ResolvedOptions) {
    const counts = this.counts = new ClusterCounts(cluster);
    this.#context = { cluster, options, counts, runtime: () => this.#runtime };
    const own = this.registry = clusterMetrics(this.#context);
    const share = (metrics: OwnRegistry): void => {
      if (options.registry) {
        this.#registrations.push(metrics.registerIn(options.registry, "a cluster"));
      }
    };
    share(own);
    engineInternalsOf(cluster, "serve HTTP").onStart((runtime) => {
      this.#runtime = runtime;
      const tables = runtime.services.flatMap(({ metrics }) => metrics?.(runtime) ?? []);
      registerTables(this.serviceMetrics, own, tables);
      this.serviceMetrics.registerIn(own, "a cluster");
      share(this.serviceMetrics);
      runtime.watchers.subscribe(() => counts.changedMs = runtime.wallMs(), () => {});
    });
  }

  /** Removes the metrics from the user's registry. Idempotent. */
  readonly unregisterMetrics = (): void =>
    this.#registrations.forEach((unregister) => unregister());

  /** See `Cluster.api()`. */
  api(options: ApiOptions): Hono {
    return apiRoutes(this.#context, options);
  }

  /** See `Cluster.metricsRoutes()`. */
  metricsRoutes(access: ReadAccessOptions): Hono {
    const { options } = this.#context;
    const guard = needsToken(access) && !options.openStatus ? readGuard(options) : admitAll;
    const allow = "GET, HEAD";
    return new App()
      .get("/metrics", async (c, next) => {
        const refusal = guard(c);
        if (refusal !== undefined) return refusal;
        c.header("vary", "accept");
        if (!c.req.header("accept")?.startsWith("application/json")) return await next();
        return c.json(metricsJson(this.#context));
      })
      .route("/", metricsRoutes(this.registry))
      .all("/metrics", (c) => c.json({ error: `only ${allow} is allowed` }, 405, { allow }));
  }

  /** See `Cluster.forward()`. */
  forward(of: Parameters<ClusterAdmin["leader"]>[0], request: Request): Promise<Response> {
    return forward(this.#context, of, request);
  }
}

/** See `Cluster.forward()`. It runs on the application side. */
export async function forward(
  { cluster, options: { tls }, counts, runtime }: Pick<MonitoringContext, "cluster" | "options"> & {
    readonly counts: Pick<ClusterCounts, "addForward">;
    readonly runtime: () => Engine | undefined;
  },
  of: Parameters<ClusterAdmin["leader"]>[0],
  request: Request,
): Promise<Response> {
  const startedMs = performance.now();
  const { response, outcome } = await forwarded(request, {
    view: cluster,
    leader: () => cluster.partitions.length === 0 ? undefined : cluster.leader(of),
    subscribe: (change) => runtime()?.watchers.subscribe(change, () => {}) ?? (() => {}),
    tls,
    timeoutMs: 10_000,
  });
  counts.addForward(request, outcome, performance.now() - startedMs);
  return response;
}
