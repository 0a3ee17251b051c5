import { systemClock } from "../kit/clock.ts";
import type { BackupFile } from "./member/shutdown/final_backup.ts";
import { detached } from "../kit/context.ts";
import type { CallOptions } from "../kit/calls.ts";
import { KeepAlive, keepAliveDuring } from "../kit/keep_alive.ts";
import { isLoopbackAddr } from "../kit/pure/ip.ts";
import { StoppedError } from "../kit/stopped_error.ts";
import type { DirectStreams } from "../transport/direct/direct_streams.ts";
import { withLongLivedStreams } from "../transport/conn/long_lived.ts";
import { http2, type Http2Transport } from "../transport/http2.ts";
import { KEEP_ALIVE, SERVER_CLOSED } from "../transport/http2/options.ts";
import { assertFunction } from "../kit/pure/arguments.ts";
import { type CloseOptions, RequestDrain } from "./member/shutdown/request_drain.ts";
import { failedError, SimulatedCrash } from "./coordination/faults.ts";
import { drainHalted } from "./member/shutdown/halt.ts";
import { Shutdown } from "./member/shutdown/shutdown.ts";
import type { ShutdownCause } from "./member/shutdown/successors.ts";
import { awaitLeaders, awaitPartitionTable } from "./operations.ts";
import { MemberHttp } from "./http/member_http.ts";
import { assertConsensus, backendOf, type SimulatedHost } from "./coordination/coordination.ts";
import type { MemberRuntime } from "./member/member_runtime.ts";
import { defineInternals } from "./member/internals.ts";
import type { MemberOptions, ResolvedOptions } from "./member/resolved_options.ts";
import type { Transport } from "../transport/transport.ts";
import { EarlyCalls } from "./member/handles/early_calls.ts";
import { AddressClaim } from "./start/local/hot_reload.ts";
import { memberAddress } from "./start/network/member_address.ts";
import { rerouted, type Route } from "./start/network/rerouted.ts";
import { redetect, watchAddress } from "./start/network/address_watch.ts";
import { startStep } from "./start/start_step.ts";
import { seedsOf } from "./start/options/option_checks.ts";
import { assertChoicesMade } from "./start/options/required_choices.ts";
import { monitorOf } from "./member/monitoring/status/monitor.ts";
import type { Closable, ClusterAdmin } from "./member/cluster_access.ts";
import { routeGuardOf } from "../transport/secure/route_guard.ts";
import type { ApplicationThread } from "./coordination/member_context.ts";
import { addListeners, type MemberLifecycle } from "./member_lifecycle.ts";
import { countInWindow } from "./store/caller/window_counts.ts";
import { runStep } from "../kit/faults.ts";
import { preloadNetworking } from "./start/preload.ts";
import { DenoListeners } from "./start/process/program_listeners.ts";
import { outliveWatcher } from "./start/process/raise.ts";
import { closeOnSignals } from "./start/process/signals.ts";
import { openListeners } from "../transport/server/requests.ts";
import { loadModule } from "../kit/load_module.ts";

/** Streams that a member accepts over HTTP/2. Each peer opens up to ten. */
const MAX_STREAMS = 8_192;

/** A member that a hot reload replaces has lost its routes, so its handoff may never end. */
const REPLACED_DRAIN_MS = 1_000;

/** Loaded by the first start, so that programs that use only `Node` save its memory. */
let runtimeModule: typeof import("./create_runtime.ts") | undefined;

/** Spares the first start its import, whose real duration would change a simulation's result. */
export function preloadRuntime(module: NonNullable<typeof runtimeModule>): void {
  runtimeModule = module;
}

/** Starts and stops the runtime behind a `Cluster`. */
export class LocalLifecycle implements MemberLifecycle {
  options: ResolvedOptions;
  readonly simulatedHost: SimulatedHost | undefined;
  readonly transport: Http2Transport | undefined;
  /** Set when the member has a port of its own. */
  direct: DirectStreams | undefined;
  /** Set when the member dials the copies of its program over loopback. */
  route: Route | undefined;
  /** Set when the member keeps its data through a clean stop. */
  backupFile: BackupFile | undefined;
  /** The member's timers and sockets. */
  readonly keepAlive: KeepAlive = new KeepAlive();
  readonly early: EarlyCalls;
  /** Set in the engine of a member with `thread: true`. */
  application: ApplicationThread | undefined;
  addr: string;
  runtime: MemberRuntime | undefined;
  readonly #startListeners: ((runtime: MemberRuntime) => void)[] = [];
  #started: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #shutdown: Shutdown | undefined;
  readonly #requests: RequestDrain;
  readonly #serverClosed = new AbortController();
  #serverWatch: Promise<() => void> | undefined;
  /** Set for a mounted member. */
  #claim: AddressClaim | undefined;
  #cause: ShutdownCause = "call";
  /** Created early, as a program commonly adds its signal listeners before `start()`. */
  readonly #denoListeners: DenoListeners | undefined;
  #removeSignalListeners: (() => void) | undefined;
  /** Set by {@link standBy}; closing aborts it. */
  #standby: AbortController | undefined;
  readonly http: MemberHttp;
  /** Releases resources that were opened for this member, such as its listener. */
  onClosed: () => Promise<void> = () => Promise.resolve();

  readonly #cluster: ClusterAdmin & EventTarget;

  constructor(cluster: ClusterAdmin & EventTarget, options: ResolvedOptions) {
    this.#cluster = cluster;
    this.options = options;
    const { coordination, tls, name } = this.options;
    addListeners(cluster, options);
    this.#requests = new RequestDrain(options.logger);

    this.simulatedHost = backendOf(coordination)!.simulatedHost?.(name);
    this.simulatedHost?.onCrash?.(() => this.#crash());
    this.transport = this.simulatedHost === undefined
      ? http2({
        ...(tls !== undefined && { tls }),
        maxConnections: MAX_STREAMS,
        onConnectionLimit: () => this.#reportStreamLimit(),
        ...{ [KEEP_ALIVE]: this.keepAlive, [SERVER_CLOSED]: this.#serverClosed.signal },
      })
      : undefined;
    this.#denoListeners = this.transport && new DenoListeners();
    this.addr = this.simulatedHost?.addr ?? this.options.advertiseAddr;
    this.early = new EarlyCalls(
      this.simulatedHost?.clock ?? systemClock(),
      () => cluster.health.reasons,
    );
    defineInternals(this.#cluster, {
      countInWindow,
      early: this.early,
      onStart: (attach) =>
        this.runtime ? attach(this.runtime) : void this.#startListeners.push(attach),
      running: (action) => this.running(action),
      waiting: (promise) => this.waiting(promise),
      signalled: (signal) => this.#cause = signal,
      standBy: () => this.standBy(),
      savesData: () => this.backupFile !== undefined,
      hasRunningJobs: () =>
        Promise.resolve(
          this.runtime!.failure === undefined && this.runtime!.shutdown.isRunning("standby"),
        ),
      assertConsensus: (action) => assertConsensus(coordination, action),
      addMetrics: (metrics) => {
        const unregisterMetrics = metrics.registerIn(this.http.registry, "metrics");
        const { registry } = this.options;
        return registry === undefined ? unregisterMetrics : metrics.registerIn(registry, "metrics");
      },
    });
    this.http = new MemberHttp(this.#cluster, this.options);
    this.options = { ...this.options, hooks: this.http.counts.timed(this.options.hooks) };
  }

  start(seeds: readonly string[] | undefined, options: CallOptions): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(new StoppedError("start"));
    if (this.#started === undefined) {
      this.#handleSignals();
      const starting = this.#start(seedsOf(seeds), options.signal);
      this.early.begin();
      this.#started = this.waiting(starting.catch(async (error) => {
        this.early.fail(error);
        await outliveWatcher();
        throw error;
      }));
      this.simulatedHost?.starting?.(this.#started);
    }
    return this.#started;
  }

  get servesCalls(): boolean {
    return this.#closing === undefined || this.#shutdown?.servesCalls === true;
  }

  setMember(member: MemberOptions): void {
    this.options = { ...this.options, member };
  }

  get hasConsensus(): boolean {
    return backendOf(this.options.coordination)!.hasConsensus !== false;
  }

  /** Advances virtual time, or keeps the process alive in standby, until the promise settles. */
  waiting<T>(promise: Promise<T>): Promise<T> {
    if (this.simulatedHost !== undefined) return this.simulatedHost.during(promise);
    return this.#standby === undefined ? promise : keepAliveDuring(promise);
  }

  /** See `Internals.standBy`. */
  async standBy(): Promise<void> {
    const { runtime, options } = this;
    if (runtime === undefined || this.#closing !== undefined) return;
    const { signal } = this.#standby = new AbortController();
    runtime.isShutdownPending = true;
    runtime.watchers.changedSoon();
    if (runtime.failure !== undefined) return this.keepAlive.unref();
    const permanent = !backendOf(options.coordination)!.durable;
    this.#shutdown ??= new Shutdown(runtime, this.#cause, this.#requests);
    if (options.isDrainTimeoutExplicit) runtime.shutdown.stop("standby");
    await this.waiting(this.#shutdown.standBy(permanent, signal));
    if (!signal.aborted) this.keepAlive.unref();
  }

  /**
   * A message takes one turn of the event loop over a direct stream, and up to three over HTTP/2. A
   * member in standby can also let its process exit over them, but not over HTTP/2 on Deno and Bun.
   */
  #prefersDirect(to: string): boolean {
    if (this.hasConsensus) return true;
    if (this.runtime === undefined) return false;
    const { state, isShutdownPending } = this.runtime;
    // A route changes only the host.
    const isDialled = (addr: string): boolean =>
      this.route === undefined ? addr === to : addr.endsWith(to.slice(to.lastIndexOf(":")));
    return isShutdownPending ||
      state.members.some(({ addr, leaving }) => leaving && isDialled(addr));
  }

  #streamsOver(base: Http2Transport): Transport {
    if (this.direct === undefined) return withLongLivedStreams(base);
    const streams = this.direct.over(base, (to) => this.#prefersDirect(to));
    return this.route === undefined ? streams : rerouted(streams, this.route);
  }

  running(action: string): MemberRuntime {
    if (!this.servesCalls) throw new StoppedError(action);
    if (this.runtime?.failure !== undefined) {
      throw failedError(action, this.runtime.failure, "not-done");
    }
    if (this.runtime !== undefined) return this.runtime;
    throw new Error(`Cannot ${action} as the member must be started first`);
  }

  async #start(seeds: readonly string[], signal: AbortSignal | undefined): Promise<void> {
    const { advertiseAddr, coordination, discovery, logger } = this.options;
    const simulatedHost = this.simulatedHost;
    const step = <T>(name: string, run: () => Promise<T>): Promise<T> =>
      simulatedHost ? run() : startStep(logger, name, run);
    if (simulatedHost === undefined && this.direct === undefined) await this.#replacePredecessor();
    const backend = backendOf(coordination)!;
    const peers = [...seeds, ...backend.servers ?? []];
    if (simulatedHost === undefined) {
      const onFallback = discovery === undefined ? (text: string) => logger.warn(text) : undefined;
      this.addr = await step(
        "detecting its address",
        () => memberAddress({ advertiseAddr, peers, onFallback, signal }),
      );
      if (this.direct === undefined && !isLoopbackAddr(this.addr)) {
        assertChoicesMade(this.options, `advertises ${this.addr}`);
      }
    }
    const loading = step(
      "loading modules",
      () =>
        Promise.all([
          runtimeModule ??
            loadModule("cluster/create_runtime", () => import("./create_runtime.ts")),
          backend.load(),
          this.transport && preloadNetworking(this.options.tls),
        ]),
    );
    backend.holdForImport?.(loading);
    const [module, create] = await loading;
    const { createRuntime } = runtimeModule = module;
    if (this.#closing !== undefined) throw new StoppedError("start");
    if (this.transport) routeGuardOf(this.transport)!.protect("cluster", this.options, logger.warn);
    const monitor = monitorOf(this.#cluster);
    const runtime: MemberRuntime = this.runtime = createRuntime(this.#cluster, {
      options: () => this.options,
      addr: this.addr,
      simulatedHost,
      transport: this.transport && this.#streamsOver(this.transport),
      keepAlive: this.keepAlive,
      seeds,
      create,
      application: this.application,
      isMounted: this.direct === undefined,
      isClosing: () => this.#closing !== undefined,
      emit: (event) =>
        detached(() => {
          runtime.observe(() => {
            this.http.counts.add(event);
            monitor.reporter?.record(event);
          });
          this.#cluster.dispatchEvent(new CustomEvent(event.type, { detail: event.detail }));
        }),
    });
    const backupFile = runtime.backupFile = this.backupFile;
    monitor.attach(runtime, this.hasConsensus, () => this.#cluster.self.name);
    const isDetected = simulatedHost === undefined && advertiseAddr.startsWith(":") &&
      (peers.length > 0 || discovery !== undefined);
    const watch = !isDetected ? undefined : watchAddress({
      addr: this.addr,
      detect: (signal) => redetect(this.addr, { seeds: peers, signal }),
      clock: runtime.clock,
    });
    if (watch !== undefined) signal = AbortSignal.any([watch.changed, ...signal ? [signal] : []]);
    try {
      for (const attach of this.#startListeners.splice(0)) attach(runtime);
      if (!this.#claim?.hasData && !backupFile?.isPending) {
        awaitPartitionTable(runtime).then(() => this.early.release(), () => {}).catch(runtime.fail);
      }
      await step("joining the cluster", () => runtime.driver.start(signal));
      await step("waiting for partition leaders", () => awaitLeaders(runtime, signal));
      if (watch !== undefined) await watch.finish();
      await this.#claim?.restore(signal);
      if (backupFile !== undefined) {
        await step("loading the data of the last stop", () => backupFile.load(runtime, signal));
      }
      this.early.release();
    } catch (error) {
      watch?.stop();
      const returns = backend.durable && watch?.changed.aborted === true;
      this.#closing ??= runtime.driver.close(returns).finally(() => this.#closed());
      await this.#closing;
      if (runtime.driver.superseded !== undefined) throw runtime.driver.superseded;
      throw error instanceof StoppedError && runtime.failure !== undefined
        ? runtime.calls.errorOf("start", false)
        : error;
    }
  }

  end(permanent: boolean, { signal, drain }: CloseOptions): Promise<void> {
    if (drain !== undefined) {
      assertFunction("close", "drain", drain);
      this.#requests.add(drain);
      this.#watchServer();
    }
    this.#standby?.abort();
    this.early.fail(new StoppedError("complete a call"));
    this.#closing ??= this.waiting(this.#shutDown(permanent, signal))
      .finally(() => this.waiting(this.#closed()));
    return this.#closing;
  }

  /** Stops the member as a failure does. Its host has no network left, so the peers receive nothing. */
  #crash(): void {
    if (this.runtime === undefined) this.#startListeners.push(() => this.#crash());
    else if (!this.runtime.driver.isClosed) this.runtime.fail(new SimulatedCrash());
  }

  /** A mounted member handles signals only beside `listen()`, as it cannot drain another server. */
  #handleSignals(): void {
    const denoListeners = this.#denoListeners;
    if (denoListeners && this.direct === undefined && openListeners.size > 0) {
      this.#removeSignalListeners = closeOnSignals(
        this.#cluster as ClusterAdmin & EventTarget & Closable,
        {
          drainTimeoutMs: this.options.drainTimeoutMs,
          mounted: { denoListeners },
        },
      );
    } else denoListeners?.close();
  }

  /** Closes the mounted member that an earlier load of the program has left at this address. */
  async #replacePredecessor(): Promise<void> {
    const { advertiseAddr, clusterName, coordination } = this.options;
    const close = async ({ drain }: CloseOptions) => {
      // The start may be unawaited, and `bun --hot` stops its timers after an unhandled rejection.
      this.#started?.catch(() => {});
      const limit = new AbortController();
      const cancel = systemClock().setTimer(REPLACED_DRAIN_MS, () => limit.abort());
      await this.end(!backendOf(coordination)!.durable, { signal: limit.signal, drain }).finally(
        cancel,
      );
    };
    const claim = new AddressClaim(`${advertiseAddr} in "${clusterName}"`, this.options);
    await claim.take().finally(() => claim.occupy({ cluster: this.#cluster, close }));
    this.#claim = claim;
    if (this.#closing !== undefined) claim.release();
  }

  /** Ends a mounted member's responses once `drain` has stopped the server, which waits for them. */
  #watchServer(): void {
    const { runtime, transport, direct } = this;
    if (!runtime || !transport || direct || !this.servesCalls) return;
    this.#serverWatch ??= loadModule(
      "cluster/member/shutdown/server_watch",
      () => import("./member/shutdown/server_watch.ts"),
    ).then(({ watchServer }) =>
      watchServer(this.addr, () =>
        runStep(() => {
          this.#serverClosed.abort();
          runtime.shutdown.stop("responses");
          monitorOf(this.#cluster).close();
        }, runtime.fail))
    ).catch((error) => {
      runtime.tolerate("watching the server", error);
      return () => {};
    });
  }

  #reportStreamLimit(): void {
    this.runtime?.monitor.raise(
      "streams",
      `${this.#cluster.self.name} refuses connections, as ${MAX_STREAMS} streams are open: run fewer members, and keep other clients off its port`,
    );
  }

  async #closed(): Promise<void> {
    this.#removeSignalListeners?.();
    this.http.unregisterMetrics();
    this.#claim?.release();
    this.#requests.begin({ needsServer: false });
    if (this.#serverWatch !== undefined) (await this.#serverWatch)();
    monitorOf(this.#cluster).close();
    await this.onClosed().finally(() => this.#denoListeners?.close());
  }

  async #shutDown(permanent: boolean, signal: AbortSignal | undefined): Promise<void> {
    const runtime = this.runtime;
    if (runtime === undefined) {
      await this.transport?.close();
      await this.simulatedHost?.transport.close();
      return;
    }
    const deadlineMs = runtime.clock.now() + this.options.drainTimeoutMs;
    if (runtime.failure === undefined) {
      this.#shutdown ??= new Shutdown(runtime, this.#cause, this.#requests);
      runtime.shutdown.stop("standby");
      await this.#shutdown.drain(permanent, signal);
    }
    if (runtime.failure !== undefined) {
      await drainHalted(runtime, this.#requests, deadlineMs, signal);
    }
    if (this.application !== undefined) await this.application.caughtUp();
    await runtime.driver.close(!permanent);
  }
}
