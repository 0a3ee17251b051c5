import { detached } from "../kit/context.ts";
import { guardListeners } from "../kit/guard.ts";
import type { CallOptions } from "../kit/calls.ts";
import { systemClock } from "../kit/clock.ts";
import { StoppedError } from "../kit/stopped_error.ts";
import { http2, type Http2Transport } from "../transport/http2.ts";
import { handOn } from "./hand_on.ts";
import { reachableAt } from "./surroundings.ts";
import { served } from "./operations.ts";
import { MemberHttp } from "./http/member_http.ts";
import { assertAgrees, insideOf, type Place } from "./coordination.ts";
import type { Engine } from "./engine.ts";
import { engineOf } from "./engine_of.ts";
import { defineInternals } from "./internals.ts";
import { type ResolvedOptions, seedsOf } from "./options.ts";
import { EVENT_TYPES } from "./seen/event_map.ts";
import { monitorOf } from "./status/monitor.ts";
import type { Cluster } from "./cluster.ts";

/** Behind a `Cluster`: what it is made of at rest, while it runs, and while it closes. */
export class Lifecycle {
  options: ResolvedOptions;
  readonly place: Place | undefined;
  readonly transport: Http2Transport | undefined;
  addr: string;
  engine: Engine | undefined;
  readonly #attaching: ((engine: Engine) => void)[] = [];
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
    this.place = insideOf(coordination)!.place?.(name);
    this.transport = this.place === undefined ? http2(tls === undefined ? {} : { tls }) : undefined;
    this.addr = this.place?.addr ?? this.options.advertiseAddr;
    defineInternals(this.#cluster, {
      withEngine: (attach) => this.engine ? attach(this.engine) : void this.#attaching.push(attach),
      running: (action) => this.running(action),
      waiting: (promise) => this.waiting(promise),
      assertAgrees: (action) => this.assertAgrees(action),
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
    return insideOf(this.options.coordination)!.agrees !== false;
  }

  assertAgrees(action: string): void {
    assertAgrees(this.options.coordination, action);
  }

  /** In a simulated world, time passes while somebody waits. */
  waiting<T>(promise: Promise<T>): Promise<T> {
    return this.place === undefined ? promise : this.place.during(promise);
  }

  running(action: string): Engine {
    if (this.#closing !== undefined) throw new StoppedError(action);
    if (this.engine !== undefined) return this.engine;
    throw new Error(`Cannot ${action} as the member must be started first`);
  }

  async #start(seeds: readonly string[], signal: AbortSignal | undefined): Promise<void> {
    const { advertiseAddr, coordination } = this.options;
    const place = this.place;
    const others = [...seeds, ...insideOf(coordination)!.servers ?? []];
    if (place === undefined) this.addr = await reachableAt(advertiseAddr, others, signal);
    const create = await insideOf(coordination)!.load();
    if (this.#closing !== undefined) throw new StoppedError("start");
    const monitor = monitorOf(this.#cluster);
    const engine = this.engine = engineOf(this.#cluster, {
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
    monitor.attach(engine, this.agrees, () => this.#cluster.self.name);
    try {
      for (const attach of this.#attaching.splice(0)) attach(engine);
      await engine.start(signal);
      await served(engine, signal);
    } catch (error) {
      this.#closing ??= engine.close(false).finally(() => this.#closed());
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
    const engine = this.engine;
    if (engine === undefined) {
      this.http.forget();
      await this.transport?.close();
      await this.place?.transport.close();
      return;
    }
    const clock = this.place?.clock ?? systemClock();
    await handOn(engine, { ...this.options, forGood, clock, signal });
    await engine.close(!forGood);
  }
}
