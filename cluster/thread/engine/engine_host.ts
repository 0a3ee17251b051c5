/**
 * Runs an ordinary member as the engine of an application on another thread.
 *
 * @module
 */
import { saveAtOnce } from "../../member/shutdown/final_backup.ts";
import { announceExit } from "../../coordination/exits.ts";
import type { CallOptions } from "../../../kit/calls.ts";
import type { LogFields, Logger } from "../../../kit/logger.ts";
import { within } from "../../../kit/scheduling/clock_waits.ts";
import type { TlsCredentials } from "../../../transport/http2/options.ts";
import type { ClusterAdmin } from "../../member/cluster_access.ts";
import type { ForwardOutcome } from "../../member/monitoring/counts.ts";
import { engineInternalsOf, internalsOf } from "../../member/internals.ts";
import { LocalLifecycle } from "../../local_lifecycle.ts";
import type { MemberRuntime } from "../../member/member_runtime.ts";
import { EVENT_TYPES } from "../../member/monitoring/event_map.ts";
import type { MemberOptions, ResolvedOptions } from "../../member/resolved_options.ts";
import { implement } from "../../member/service.ts";
import { Bridge } from "../bridge/bridge.ts";
import { methodOf, post, stubOf } from "../bridge/stubs.ts";
import { type RelayedFetch, serveRelayed } from "../http.ts";
import { type MetricHead, type MetricSample, relayedMetrics, SharedMetrics } from "../metrics.ts";
import {
  APPLICATION,
  type Application,
  CONTROL,
  type Control,
  type EngineConfig,
  type EngineMessage,
  type JoinSettings,
} from "../protocol.ts";
import { CACHE_SOURCE, cacheSourceOf } from "../read_cache.ts";
import { COUNTER, type SharedMemory } from "../shared_memory.ts";
import { proxiesOf, USER_CODE } from "../user_code.ts";
import { ApplicationMonitor } from "./application_monitor.ts";
import { relayLeaderships, relayObjects } from "./leaderships.ts";
import { StatusFeed } from "./status_feed.ts";
import { CREATE_LIFECYCLE, type CreateLifecycle } from "../../member_lifecycle.ts";

/** The messages that may wait for a blocked application. Later ones are merged, and so are their states. */
const MAX_UNHANDLED_BATCHES = 256;
const MAX_WAITING_LOGS = 1_000;
/** The events that are still kept after `maxBlockMs`. */
const MAX_LATE_EVENTS = 10_000;
/** A scrape shows the application's last values if it takes longer to respond. */
const METRICS_TIMEOUT_MS = 500;

/** Options of {@link EngineHost}. */
export interface EngineHostOptions {
  readonly shared: SharedMemory;
  readonly send: (message: EngineMessage) => void;
  readonly defer: (act: () => void) => void;
  /** `Cluster.join()`, with the member's coordination. */
  readonly join: (options: JoinSettings) => Promise<unknown>;
}

/** Owns the member on the engine's thread, and serves the application's calls to it. */
export class EngineHost implements Control {
  readonly bridge: Bridge;
  readonly fetch: RelayedFetch = serveRelayed((target) => {
    const { http } = this.#lifecycle;
    return "api" in target ? http.api(target.api) : http.metricsRoutes(target.metrics);
  });
  /** The member, from {@link start} on. */
  cluster: object | undefined;
  readonly #options: EngineHostOptions;
  readonly #application: Application;
  readonly #metrics = new SharedMetrics();
  readonly #feed: StatusFeed;
  #lifecycle!: LocalLifecycle;
  #monitor: ApplicationMonitor | undefined;
  #credentials: TlsCredentials | undefined;
  #isFlushDue = false;
  #sentBatches = 0;
  #waitingLogs = 0;
  #lateEvents = 0;

  constructor(options: EngineHostOptions) {
    this.#options = options;
    this.#feed = new StatusFeed(options.shared);
    this.bridge = new Bridge({
      schedule: () => this.#flushSoon(),
      find: (name, method) => {
        if (name === CONTROL.name) return methodOf(CONTROL, this, method);
        const { endpoint } = this.#runtime.implementations.get(name)!;
        return methodOf(endpoint, this.#runtime.connect(endpoint), method);
      },
      onError: (error) =>
        this.#log("error", "a call from the application's thread failed", { error }),
    });
    this.#application = stubOf(this.bridge, APPLICATION);
  }

  async start(config: EngineConfig, options: CallOptions): Promise<void> {
    const { plain, tls, maxBlockMs } = config;
    const monitor = this.#monitor = new ApplicationMonitor({
      shared: this.#options.shared,
      maxBlockMs,
      ping: this.#application.ping,
      changed: () => (this.#feed.isStale = true, this.#flushSoon()),
    });
    const log = (level: keyof Logger): Logger["warn"] => (message, fields) =>
      this.#log(level, message, fields);
    const create: CreateLifecycle = (cluster, resolved) => this.#create(cluster, resolved, monitor);
    await this.#options.join({
      ...plain,
      ...options,
      ...proxiesOf(stubOf(this.bridge, USER_CODE), config, () => this.#runtime.clock),
      ...(tls &&
        { tls: { ...tls, ...(this.#credentials && { certificates: () => this.#credentials! }) } }),
      logger: plain.logger ??
        { debug: log("debug"), info: log("info"), warn: log("warn"), error: log("error") },
      closeOnSignals: false,
      ...{ [CREATE_LIFECYCLE]: create },
    });
  }

  end(
    permanent: boolean,
    drain: (() => Promise<void>) | undefined,
    options: CallOptions,
  ): Promise<void> {
    if (this.cluster === undefined) return Promise.resolve(); // it has at most a port
    return this.#lifecycle.end(permanent, { ...options, ...(drain && { drain }) });
  }

  standBy(): Promise<void> {
    return this.#lifecycle.standBy();
  }

  hasRunningJobs(): Promise<boolean> {
    return internalsOf(this.cluster!, "close").hasRunningJobs();
  }

  signalled(signal: "SIGTERM" | "SIGINT"): void {
    internalsOf(this.cluster!, "close").signalled(signal);
  }

  announceExit(isCertain: boolean): void {
    const { counters } = this.#options.shared;
    if (this.#runtime.backupFile !== undefined) {
      Atomics.store(counters, COUNTER.exited, 2);
      saveAtOnce(this.#runtime);
    }
    if (isCertain) this.#runtime.calls.stop();
    announceExit(this.#runtime);
    Atomics.store(counters, COUNTER.exited, 1);
    Atomics.notify(counters, COUNTER.exited);
  }

  revokeExit(): void {
    this.#runtime.backupFile?.revokeExit();
  }

  propose(
    ...[command, { signal }]: Parameters<Control["propose"]>
  ): ReturnType<Control["propose"]> {
    return this.#runtime.propose(command, signal);
  }

  setMember(member: MemberOptions): void {
    this.#lifecycle.setMember(member);
  }

  setCredentials(credentials: TlsCredentials): void {
    this.#credentials = credentials;
  }

  hostObjects(): void {
    relayObjects(this.#runtime, this.#application, this.#options.shared);
  }

  declareKind(name: string): void {
    this.#runtime.monitor.declareKind(name);
  }

  raise(key: string, text: string, forMs?: number): void {
    this.#runtime.monitor.raise(key, text, forMs);
  }

  fail(error: Error): void {
    this.#runtime.fail(error);
  }

  readMetrics(): Promise<readonly MetricSample[]> {
    return this.#metrics.read();
  }

  addMetrics(heads: readonly MetricHead[]): void {
    const read = async () =>
      this.#monitor!.blockedMs > 0
        ? undefined
        : await within(this.#runtime.clock, METRICS_TIMEOUT_MS, this.#application.readMetrics());
    internalsOf(this.cluster!, "add metrics").addMetrics(relayedMetrics(heads, read));
  }

  countForward(outcome: ForwardOutcome): void {
    this.#lifecycle.http.counts.forwarded[outcome]++;
  }

  countHook(hook: string, durationMs: number, hasFailed: boolean): void {
    this.#lifecycle.http.counts.addHook(hook, durationMs, hasFailed);
  }

  countRequest(route: string, status: number): void {
    this.#lifecycle.http.counts.addRequest(route, status);
  }

  /** Only a simulated thread needs this, as it cannot be terminated. */
  close(): void {
    this.#monitor?.close();
  }

  get #runtime(): MemberRuntime {
    return this.#lifecycle.runtime!;
  }

  #create(
    cluster: ClusterAdmin & EventTarget,
    options: ResolvedOptions,
    monitor: ApplicationMonitor,
  ): LocalLifecycle {
    const lifecycle = this.#lifecycle = new LocalLifecycle(this.cluster = cluster, options);
    lifecycle.application = monitor;
    lifecycle.options = options; // with untimed hooks, as the application side times them
    for (const type of EVENT_TYPES) {
      cluster.addEventListener(type, (event) => {
        this.#lateEvents = monitor.fault === undefined ? 0 : this.#lateEvents + 1;
        if (this.#lateEvents <= MAX_LATE_EVENTS) {
          this.#application.emit({ type, detail: (event as CustomEvent).detail });
        }
      });
    }
    this.#application.addMetrics(this.#metrics.add(lifecycle.http.registry));
    engineInternalsOf(cluster, "start").onStart((runtime) => {
      runtime.implementations.set(CACHE_SOURCE.name, implement(CACHE_SOURCE, cacheSourceOf));
      this.#application.addMetrics(this.#metrics.add(lifecycle.http.serviceMetrics));
      const { counters } = this.#options.shared;
      Atomics.store(counters, COUNTER.savesData, Number(runtime.backupFile !== undefined));
      Atomics.store(counters, COUNTER.loadsData, Number(runtime.backupFile?.isPending === true));
      this.#feed.attach(lifecycle);
      monitor.attach(runtime);
      relayLeaderships(runtime, this.#application, this.#options.shared, "application");
    });
    return lifecycle;
  }

  #log(level: keyof Logger, message: string, fields: LogFields | undefined): void {
    if (this.#waitingLogs >= MAX_WAITING_LOGS) return;
    const { error, ...others } = fields ?? {};
    const end = (): number => this.#waitingLogs--;
    this.#waitingLogs++;
    Promise.resolve(this.#application.log(level, message, fields && others, error)).then(end, end);
  }

  #flushSoon(): void {
    if (!this.#isFlushDue) this.#options.defer(this.#flush);
    this.#isFlushDue = true;
  }

  /** The monitor's next tick repeats a flush that was held back. */
  readonly #flush = (): void => {
    const { shared, send } = this.#options;
    this.#isFlushDue = false;
    if ((this.#sentBatches - shared.count(COUNTER.batches) | 0) >= MAX_UNHANDLED_BATCHES) return;
    const changes = this.#feed.next();
    const batch = this.bridge.take();
    if (batch.length === 0 && changes === undefined) return;
    this.#sentBatches++;
    post(this.bridge, batch, (batch) => send({ batch, ...changes }));
  };
}
