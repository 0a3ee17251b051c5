import { assertConsensus, type SimulatedHost } from "../../coordination/coordination.ts";
import { assertFunction } from "../../../kit/pure/arguments.ts";
import { type CloseOptions, SOCKETS_CLOSE_MS } from "../../member/shutdown/request_drain.ts";
import {
  describeFailure,
  FAILED_MESSAGE,
  failedError,
  MemberFaults,
} from "../../coordination/faults.ts";
import type { Environment } from "../../coordination/strategy.ts";
import { guardedClock, guardedDefer, runStep } from "../../../kit/faults.ts";
import type { CallOptions } from "../../../kit/calls.ts";
import { captureContext, detached } from "../../../kit/context.ts";
import { callGuarded } from "../../../kit/guard.ts";
import { KeepAlive, keepAliveDuring } from "../../../kit/keep_alive.ts";
import { microtask } from "../../../kit/scheduling/microtask.ts";
import { wordOf } from "../../../kit/pure/words.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import type { TlsCredentials } from "../../../transport/http2/options.ts";
import { sameCredentials } from "../../../transport/tls/credentials.ts";
import type { ClusterAdmin } from "../../member/cluster_access.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import { defineInternals } from "../../member/internals.ts";
import type { MemberLifecycle } from "../../member_lifecycle.ts";
import { awaitPartitionTable } from "../../operations.ts";
import type { MemberOptions, ResolvedOptions } from "../../member/resolved_options.ts";
import type { MemberEngine } from "../../member/runtime_context.ts";
import { EarlyCalls } from "../../member/handles/early_calls.ts";
import { onProcessExit } from "../../start/process/process_exit.ts";
import { outliveWatcher } from "../../start/process/raise.ts";
import { startStep } from "../../start/start_step.ts";
import { Bridge } from "../bridge/bridge.ts";
import { methodOf, post, stubOf } from "../bridge/stubs.ts";
import {
  APPLICATION,
  type Application,
  CONTROL,
  type Control,
  type EngineConfig,
  type EngineMessage,
  type EngineStatus,
  HEARTBEAT_MS,
} from "../protocol.ts";
import { COUNTER, SharedMemory, TIME } from "../shared_memory.ts";
import { USER_CODE, userCodeOf } from "../user_code.ts";
import { EngineMirror } from "./engine_mirror.ts";
import { Observer } from "./observer.ts";
import { type EngineThread, startFailure, type ThreadOptions } from "./thread.ts";
import { countInWindow } from "../../store/caller/window_counts.ts";

/** How long an exiting process waits for its engine to tell the peers. */
const EXIT_WAIT_MS = 1_000;
/** How much longer it waits for an engine that saves its data. */
const SAVE_WAIT_MS = 60_000;
const STAGE_POLL_MS = 10;

/** Options of {@link ThreadLifecycle}. */
export interface ThreadLifecycleOptions {
  readonly config: EngineConfig;
  readonly startThread: (options: ThreadOptions) => EngineThread;
  readonly onClosed: () => void;
}

/** Starts and stops an engine on another thread, and handles its messages. */
export class ThreadLifecycle implements MemberLifecycle {
  options: ResolvedOptions;
  runtime: EngineMirror | undefined;
  readonly simulatedHost: SimulatedHost | undefined;
  readonly early: EarlyCalls;
  readonly #observer: Observer;
  readonly #config: EngineConfig;
  readonly #shared = new SharedMemory();
  readonly #keepAlive = new KeepAlive();
  readonly #thread: EngineThread;
  readonly #faults: MemberFaults;
  readonly #environment: Environment;
  readonly #bridge: Bridge;
  readonly #control: Control;
  readonly #startListeners: ((engine: MemberEngine) => void)[] = [];
  readonly #undo: (() => void)[];
  #credentials: TlsCredentials | undefined;
  #cancelBeat: (() => void) | undefined;
  #started: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #terminated: Promise<unknown> | undefined;

  constructor(
    cluster: ClusterAdmin & EventTarget,
    options: ResolvedOptions,
    { config, startThread, onClosed }: ThreadLifecycleOptions,
  ) {
    const { coordination, name, logger } = this.options = options;
    this.#config = config;
    this.#undo = [onClosed];
    this.#thread = detached(() =>
      startThread({
        coordination,
        name,
        shared: this.#shared,
        keepAlive: this.#keepAlive,
        receive: (message) =>
          detached(() => runStep(() => this.#receive(message), this.#faults.fail)),
        died: (cause) => this.#died(cause),
      })
    );
    this.simulatedHost = this.#thread.simulatedHost;
    const { clock, defer, wallMs, random } = this.#thread.environment;
    const { fail } = this.#faults = new MemberFaults({
      clock,
      logger,
      name: () => this.runtime!.status.name,
      stop: (error) => this.#fail(error),
      raise: (key, text) => this.#control.raise(key, text),
      observe: this.simulatedHost?.onFault,
    });
    this.#environment = {
      clock: guardedClock(clock, fail),
      defer: guardedDefer(defer, fail),
      wallMs,
      random,
    };
    this.#bridge = new Bridge({
      schedule: () => this.runtime ? this.runtime.pacer.batch(this.#flush) : microtask(this.#flush),
      find: (name, method) =>
        name === USER_CODE.name
          ? methodOf(USER_CODE, userCode, method)
          : methodOf(APPLICATION, application, method),
      leaseFailure: () => this.runtime!.leaseFailure(),
      onError: (error) => logger.error("an abort listener failed", { error }),
    });
    this.#control = stubOf(this.#bridge, CONTROL);
    this.#observer = new Observer(cluster, options, this.#control, () => this.runtime);
    const userCode = userCodeOf(cluster, {
      ...options,
      hooks: this.#observer.counts.timed(options.hooks),
    });
    const application = this.#application();
    this.early = new EarlyCalls(this.#thread.environment.clock, () => cluster.health.reasons);
    defineInternals(cluster, {
      countInWindow,
      early: this.early,
      inner: this.#thread.inner,
      onStart: (attach) =>
        this.runtime ? attach(this.runtime) : void this.#startListeners.push(attach),
      running: (action) => this.running(action),
      waiting: (promise) => this.waiting(promise),
      signalled: (signal) => this.runtime && this.#control.signalled(signal),
      standBy: () => this.#standBy(),
      savesData: () => this.#shared.count(COUNTER.savesData) > 0,
      hasRunningJobs: async () =>
        this.runtime!.failure === undefined &&
        (this.runtime!.shutdown.isRunning("standby") || await this.#control.hasRunningJobs()),
      assertConsensus: (action) => assertConsensus(coordination, action),
      addMetrics: (metrics) => this.#observer.shareMetrics(metrics),
    });
  }

  get addr(): string {
    return this.runtime?.status.addr ?? this.simulatedHost?.addr ?? this.options.advertiseAddr;
  }

  get engineConfig(): object | undefined {
    return this.runtime?.status.config;
  }

  get http(): Observer {
    return this.#observer;
  }

  running(action: string): EngineMirror {
    if (this.runtime?.failure !== undefined && this.#closing === undefined) {
      throw failedError(action, this.runtime.failure, "not-done");
    }
    if (this.#terminated !== undefined || this.runtime?.status.servesCalls === false) {
      throw new StoppedError(action);
    }
    if (this.runtime !== undefined) return this.runtime;
    throw new Error(`Cannot ${action} as the member must be started first`);
  }

  waiting<T>(promise: Promise<T>): Promise<T> {
    if (this.simulatedHost !== undefined) return this.simulatedHost.during(promise);
    return this.runtime?.isShutdownPending ? keepAliveDuring(promise) : promise;
  }

  setMember(member: MemberOptions): void {
    this.options = { ...this.options, member };
    this.#control.setMember(member);
  }

  start(seeds: readonly string[] | undefined, options: CallOptions): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(new StoppedError("start"));
    return this.#started ??= this.waiting(this.#start(seeds, options));
  }

  end(
    permanent: boolean,
    { signal, drain }: CloseOptions,
  ): Promise<void> {
    if (drain !== undefined) assertFunction("close", "drain", drain);
    const inCallerContext = captureContext();
    const run = drain &&
      (async (): Promise<void> => void await inCallerContext(() => drain({ needsServer: false })));
    const isRunning = this.#started !== undefined && this.#terminated === undefined;
    this.#beginShutdown();
    this.early.fail(new StoppedError("complete a call"));
    if (run && !isRunning) {
      callGuarded(run, (error) => this.options.logger.error("drain() failed", { error }));
    }
    // A later call joins the first, but still adds its `drain`.
    const runWithoutSockets = run && (() => this.#closeSockets().then(run));
    const ended = isRunning
      ? this.#control.end(permanent, runWithoutSockets, signal ? { signal } : {})
      : Promise.resolve();
    ended.catch(() => {});
    return this.#closing ??= this.waiting(ended.finally(() => this.#terminate()));
  }

  async #start(seeds: readonly string[] | undefined, options: CallOptions): Promise<void> {
    const config = this.#config;
    this.early.begin();
    try {
      if (this.#terminated === undefined) {
        detached(() => this.#beat());
      }
      const plain = { ...config.plain, ...(seeds !== undefined && { seeds }) };
      const start = () => this.#control.start({ ...config, plain }, options);
      const isReported = () => this.#shared.count(COUNTER.loaded) > 0;
      await (this.simulatedHost
        ? start()
        : startStep(this.options.logger, "loading its thread", start, { isReported }));
      this.early.release();
    } catch (error) {
      this.early.fail(error);
      await (this.#closing ?? this.#terminate());
      await outliveWatcher();
      throw error;
    }
  }

  async #standBy(): Promise<void> {
    const { runtime } = this;
    if (runtime === undefined || this.#closing !== undefined) return;
    runtime.isShutdownPending = true;
    this.#beginShutdown();
    await this.waiting(this.#control.standBy());
    if (this.#closing === undefined) this.#keepAlive.unref();
  }

  /** Objects run on this side, where they do not see the engine's `isShutdownPending`. */
  async #closeSockets(): Promise<void> {
    const { runtime } = this;
    if (runtime === undefined) return;
    runtime.isShutdownPending = true;
    runtime.watchers.changedSoon();
    do await pause(runtime.clock, SOCKETS_CLOSE_MS); while (
      runtime.shutdown.isRunning("closeFrames")
    );
  }

  #beginShutdown(): void {
    if (this.runtime === undefined) return;
    const { shutdown, clock } = this.runtime;
    shutdown.hasBegun = true;
    shutdown.endBy(clock.now() + this.options.drainTimeoutMs);
  }

  #application(): Application {
    const observer = this.#observer;
    return {
      ping: () => {},
      log: (level, message, fields, error) =>
        this.options.logger[level](message, error === undefined ? fields : { ...fields, error }),
      emit: (event) => observer.emit(event),
      readMetrics: () => observer.metrics.read(),
      addMetrics: (heads) => {
        try {
          this.#undo.push(observer.showMetrics(heads));
        } catch (error) {
          void this.#terminate(error as Error);
        }
      },
      lead: (tier, partition, held) => this.runtime!.leaderships.lead(tier, partition, held),
      stop: async (stage) => {
        const { shutdown, clock } = this.runtime!;
        shutdown.stop(stage);
        while (shutdown.isRunning(stage) && this.#terminated === undefined) {
          await pause(clock, STAGE_POLL_MS);
        }
      },
      drain: async ({ signal }) =>
        void await Promise.allSettled([...this.runtime!.drains].map((drain) => drain(signal))),
    };
  }

  readonly #flush = (): void => runStep(this.#send, this.#faults.fail);

  readonly #send = (): void => {
    this.runtime?.cache.report(); // a write may evict, and must find the earlier reads counted
    const batch = this.#bridge.take();
    if (batch.length > 0) post(this.#bridge, batch, this.#thread.send);
  };

  #receive(message: EngineMessage): void {
    if (this.#terminated !== undefined) return;
    this.#shared.raise(COUNTER.batches);
    if (this.runtime === undefined && message.status !== undefined) this.#attach(message.status);
    this.runtime?.apply(message);
    const health = message.status?.health;
    if (health?.failed) this.runtime!.halt(health.reasons[0]!);
    this.#bridge.receive(message.batch);
  }

  #attach(status: EngineStatus): void {
    const { dateMs } = this.#thread;
    const runtime = this.runtime = new EngineMirror({
      environment: this.#environment,
      faults: this.#faults,
      dateMs,
      options: this.options,
      bridge: this.#bridge,
      control: this.#control,
      shared: this.#shared,
    }, status);
    for (const attach of this.#startListeners.splice(0)) attach(runtime);
    if (this.#shared.count(COUNTER.loadsData) === 0) {
      awaitPartitionTable(runtime).then(() => this.early.release(), () => {}).catch(runtime.fail);
    }
    if (this.simulatedHost === undefined) {
      const onExit = (isCertain: boolean) => this.#exit(runtime, isCertain);
      this.#undo.push(onProcessExit(onExit, () => this.#control.revokeExit()));
    }
  }

  /** Shows the engine that this thread runs. It also fires when the lease ends. */
  #beat(): void {
    const { clock } = this.#environment;
    const leftMs = this.runtime?.leaseLeftMs ?? 0;
    this.#cancelBeat = clock.setTimer(
      leftMs > 0 ? Math.min(HEARTBEAT_MS, leftMs) : HEARTBEAT_MS,
      () => this.#beat(),
    );
    this.#shared.times.set(TIME.heartbeat, clock.now());
    this.runtime?.checkLease();
    this.runtime?.cache.report();
    if (this.runtime !== undefined) {
      this.#faults.checkAssertions();
      this.#faults.checkImports();
    }
    callGuarded(() => {
      const credentials = this.options.tls?.certificates?.();
      if (credentials !== undefined && !sameCredentials(this.#credentials, credentials)) {
        this.#control.setCredentials(this.#credentials = { ...credentials });
      }
    }, () => {}); // the engine keeps the last ones
  }

  #exit(runtime: EngineMirror, isCertain: boolean): void {
    const { counters } = this.#shared;
    runtime.forfeit();
    if (isCertain) runtime.calls.stop();
    if (isCertain) this.#bridge.abortAll(new StoppedError("continue"));
    else runtime.checkLease();
    Atomics.store(counters, COUNTER.exited, 0);
    this.#control.announceExit(isCertain);
    this.#flush();
    Atomics.wait(counters, COUNTER.exited, 0, EXIT_WAIT_MS);
    Atomics.wait(counters, COUNTER.exited, 2, SAVE_WAIT_MS);
  }

  #died(cause: unknown): void {
    if (this.#terminated !== undefined) return;
    if (this.runtime === undefined) return void this.#terminate(startFailure(cause));
    const { runtime } = this;
    const error = new Error(`its thread has ended (${wordOf(cause)})`, { cause });
    const hasFailed = runtime.failure !== undefined;
    this.options.logger.error(FAILED_MESSAGE, { error });
    runtime.halt(describeFailure(runtime.status.name, error));
    void this.#terminate(runtime.calls.errorOf("finish the call"));
    if (!hasFailed) runStep(() => this.#observer.emitFailure(), this.#faults.fail);
  }

  /** An error on this thread. The engine logs it, and stops the rest of the member. */
  #fail(error: unknown): void {
    const { runtime } = this;
    if (this.#terminated !== undefined) {
      return this.options.logger.error("an error occurred after closing", { error });
    }
    if (runtime === undefined) return void this.#terminate(startFailure(error));
    runtime.halt(describeFailure(runtime.status.name, error));
    this.#control.fail(error instanceof Error ? error : new Error(wordOf(error)));
  }

  /** @param failure For the calls that are pending. */
  #terminate(failure: Error = new StoppedError("finish the call")): Promise<unknown> {
    if (this.#terminated !== undefined) return this.#terminated;
    // Deno reports the exit from within terminate(), which must not count as a death.
    this.#terminated = Promise.resolve().then(this.#thread.terminate);
    this.#cancelBeat?.();
    this.runtime?.forfeit();
    this.#bridge.close(failure, this.runtime?.calls.errorOf("continue", false) ?? failure);
    this.runtime?.calls.stop();
    this.runtime?.pacer.close();
    this.runtime?.watchers.end();
    for (const undo of this.#undo) undo();
    return this.#terminated;
  }
}
