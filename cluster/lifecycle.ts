import { detached } from "../kit/context.ts";
import { guardListeners } from "../kit/guard.ts";
import type { CallOptions } from "../kit/calls.ts";
import { systemClock } from "../kit/clock.ts";
import { StoppedError } from "../kit/stopped_error.ts";
import { http2, type Http2Transport } from "../transport/http2.ts";
import { handOn } from "./handoff/shutdown.ts";
import { reachableAt } from "../coordination/environment.ts";
import { served } from "./operations.ts";
import { MemberHttp } from "./http/member_http.ts";
import { assertConsensus, backendOf, type SimulatedHost } from "../coordination/coordination.ts";
import type { MemberRuntime } from "./member_runtime.ts";
import { createRuntime } from "./create_runtime.ts";
import { defineInternals } from "./internals.ts";
import { type ResolvedOptions, seedsOf } from "./options.ts";
import { EVENT_TYPES } from "./observe/event_map.ts";
import { monitorOf } from "./status/monitor.ts";
import type { Cluster } from "./cluster.ts";

/** Behind a `Cluster`: what it is made of at rest, while it runs, and while it closes. */
export class Lifecycle {
  options: ResolvedOptions;
  readonly place: SimulatedHost | undefined;
  readonly transport: Http2Transport | undefined;
  addr: string;
  runtime: MemberRuntime | undefined;
  readonly #attaching: ((runtime: MemberRuntime) => void)[] = [];
  #started: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  readonly http: MemberHttp;
  /** What was opened for this member, and closes with it. */
  after: () => Promise<void> = () => Promise.resolve();

  readonly #cluster: Cluster;

  constructor(cluster: Cluster, options: ResolvedOptions) {
    this.#cluster = cluster;
    this.options = options;
    const { coordination, tls, name, listeners, logger } = this.options;
    guardListeners(
      cluster,
      (error, event) => logger.error("an event listener failed", { event, error }),
    );
    for (const type of EVENT_TYPES) {
      const listener = listeners[type] as EventListener | undefined;
      if (listener !== undefined) cluster.addEventListener(type, listener.bind(listeners));
    }
    this.place = backendOf(coordination)!.simulatedHost?.(name);
    this.transport = this.place === undefined ? http2(tls === undefined ? {} : { tls }) : undefined;
    this.addr = this.place?.addr ?? this.options.advertiseAddr;
    defineInternals(this.#cluster, {
      onStart: (attach) => this.runtime ? attach(this.runtime) : void this.#attaching.push(attach),
      running: (action) => this.running(action),
      waiting: (promise) => this.waiting(promise),
      assertConsensus: (action) => this.assertAgrees(action),
      addMetrics: (metrics) => {
        const forget = metrics.registerIn(this.http.registry, "metrics");
        const { registry } = this.options;
        return registry === undefined ? forget : metrics.registerIn(registry, "metrics");
      },
    });
    this.http = new MemberHttp(this.#cluster, this.options);
    this.options = { ...this.options, hooks: this.http.counts.timed(this.options.hooks) };
  }

  start(seeds: readonly string[] | undefined, options: CallOptions): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(new StoppedError("start"));
    return this.#started ??= this.waiting(this.#start(seedsOf(seeds), options.signal));
  }

  get agrees(): boolean {
    return backendOf(this.options.coordination)!.hasConsensus !== false;
  }

  assertAgrees(action: string): void {
    assertConsensus(this.options.coordination, action);
  }

  /** In a simulated world, time passes while somebody waits. */
  waiting<T>(promise: Promise<T>): Promise<T> {
    return this.place === undefined ? promise : this.place.during(promise);
  }

  running(action: string): MemberRuntime {
    if (this.#closing !== undefined) throw new StoppedError(action);
    if (this.runtime !== undefined) return this.runtime;
    throw new Error(`Cannot ${action} as the member must be started first`);
  }

  async #start(seeds: readonly string[], signal: AbortSignal | undefined): Promise<void> {
    const { advertiseAddr, coordination } = this.options;
    const place = this.place;
    const others = [...seeds, ...backendOf(coordination)!.servers ?? []];
    if (place === undefined) this.addr = await reachableAt(advertiseAddr, others, signal);
    const create = await backendOf(coordination)!.load();
    if (this.#closing !== undefined) throw new StoppedError("start");
    const monitor = monitorOf(this.#cluster);
    const runtime = this.runtime = createRuntime(this.#cluster, {
      options: () => this.options,
      addr: this.addr,
      place,
      transport: this.transport,
      seeds,
      create,
      tell: (event) =>
        detached(() => {
          this.http.counts.add(event);
          monitor.reporter?.heard(event);
          this.#cluster.dispatchEvent(new CustomEvent(event.type, { detail: event.detail }));
        }),
    });
    monitor.attach(runtime, this.agrees, () => this.#cluster.self.name);
    try {
      for (const attach of this.#attaching.splice(0)) attach(runtime);
      await runtime.start(signal);
      await served(runtime, signal);
    } catch (error) {
      this.#closing ??= runtime.close(false).finally(() => this.#closed());
      await this.#closing;
      throw error;
    }
  }

  end(forGood: boolean, { signal }: CallOptions): Promise<void> {
    this.#closing ??= this.waiting(this.#handOn(forGood, signal)).finally(() => this.#closed());
    return this.#closing;
  }

  #closed(): Promise<void> {
    monitorOf(this.#cluster).close();
    return this.after();
  }

  async #handOn(forGood: boolean, signal: AbortSignal | undefined): Promise<void> {
    const runtime = this.runtime;
    if (runtime === undefined) {
      this.http.forget();
      await this.transport?.close();
      await this.place?.transport.close();
      return;
    }
    const clock = this.place?.clock ?? systemClock();
    await handOn(runtime, { ...this.options, forGood, clock, signal });
    await runtime.close(!forGood);
  }
}
