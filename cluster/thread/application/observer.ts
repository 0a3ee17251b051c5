import type { Hono } from "hono";
import type { Engine } from "../../coordination/engine.ts";
import { keepAliveDuring } from "../../../kit/keep_alive.ts";
import type { OwnRegistry } from "../../../metrics/_own_registry.ts";
import type { ClusterAdmin } from "../../member/cluster_access.ts";
import { ClusterCounts } from "../../member/monitoring/counts.ts";
import {
  type ApiOptions,
  limitsOf,
  needsToken,
  type ReadAccessOptions,
} from "../../http/limits.ts";
import { forward } from "../../http/member_http.ts";
import { addListeners } from "../../member_lifecycle.ts";
import type { ClusterEvent } from "../../member/monitoring/event_map.ts";
import type { ResolvedOptions } from "../../member/resolved_options.ts";
import { relayedRoutes } from "../http.ts";
import { type MetricHead, relayedMetrics, SharedMetrics } from "../metrics.ts";
import type { Control } from "../protocol.ts";
import { deepFreeze } from "./engine_mirror.ts";
import { addNotFound } from "../../http/not_found.ts";

/** The events, metrics and routes of a member whose engine is on another thread. */
export class Observer {
  readonly metrics: SharedMetrics = new SharedMetrics();
  /** Publishes to this thread's diagnostics channels. The engine has the counts that metrics show. */
  readonly counts: ClusterCounts;
  readonly #cluster: ClusterAdmin & EventTarget;
  readonly #options: ResolvedOptions;
  readonly #control: Control;
  readonly #runtime: () => Engine | undefined;

  constructor(
    cluster: ClusterAdmin & EventTarget,
    options: ResolvedOptions,
    control: Control,
    runtime: () => Engine | undefined,
  ) {
    this.#cluster = cluster;
    this.#options = options;
    this.#control = control;
    this.#runtime = runtime;
    this.counts = Object.assign(new ClusterCounts(cluster), {
      addHook: control.countHook,
      addRequest: control.countRequest,
    });
    addListeners(cluster, options);
  }

  emit(event: ClusterEvent): void {
    this.counts.add(deepFreeze(event));
    this.#cluster.dispatchEvent(new CustomEvent(event.type, { detail: event.detail }));
  }

  /** Emits the `healthChange` of an engine that has died. */
  emitFailure(): void {
    const { health, members } = this.#cluster;
    const live = members.filter(({ live, self }) => live && !self);
    const downMembers = members.filter((one) => !live.includes(one)).map(({ name }) => name);
    const timestampMs = Math.round(this.#runtime()!.wallMs());
    const counts = { clusterSize: members.length, liveMembers: live.length };
    this.emit({ type: "healthChange", detail: { ...health, timestampMs, ...counts, downMembers } });
  }

  /** Adds the engine's metrics to the user's registry. @throws {Error} When that has one of their names. */
  showMetrics(heads: readonly MetricHead[]): () => void {
    return this.#register(
      relayedMetrics(heads, () => this.#waiting(this.#control.readMetrics())),
      "a cluster",
    );
  }

  /** See `Internals.addMetrics`. */
  shareMetrics(metrics: OwnRegistry): () => void {
    this.#control.addMetrics(this.metrics.add(metrics));
    return this.#register(metrics, "metrics");
  }

  api(options: ApiOptions): Hono {
    limitsOf(options);
    return addNotFound(relayedRoutes(this.#fetch, { api: { ...options } }), this.counts);
  }

  metricsRoutes(access: ReadAccessOptions): Hono {
    return relayedRoutes(this.#fetch, { metrics: { token: needsToken(access) } });
  }

  forward(of: Parameters<ClusterAdmin["leader"]>[0], request: Request): Promise<Response> {
    const addForward: ClusterCounts["addForward"] = (request, outcome, durationMs) => {
      this.counts.addForward(request, outcome, durationMs);
      this.#control.countForward(outcome);
    };
    return forward(
      {
        cluster: this.#cluster,
        options: this.#options,
        counts: { addForward },
        runtime: this.#runtime,
      },
      of,
      request,
    );
  }

  readonly #fetch: Control["fetch"] = (...args) => {
    const items = this.#control.fetch(...args);
    const next = items.next.bind(items);
    return Object.assign(items, { next: () => this.#waiting(next()) });
  };

  /** A member that stands by closes once nothing keeps its process alive. */
  #waiting<T>(promise: Promise<T>): Promise<T> {
    return this.#runtime()?.isShutdownPending ? keepAliveDuring(promise) : promise;
  }

  #register(metrics: OwnRegistry, owner: string): () => void {
    const { registry } = this.#options;
    return registry === undefined ? () => {} : metrics.registerIn(registry, owner);
  }
}
