/**
 * Starts the engine's thread.
 *
 * @module
 */
import { RELEASE } from "../../../kit/release.ts";
import process from "node:process";
import { runInNewContext } from "node:vm";
import { Worker } from "node:worker_threads";
import {
  backendOf,
  type Coordination,
  type SimulatedHost,
} from "../../coordination/coordination.ts";
import { systemEnvironment } from "../../coordination/environment.ts";
import type { Environment } from "../../coordination/strategy.ts";
import { readVariables } from "../../../kit/environment.ts";
import { callGuarded } from "../../../kit/guard.ts";
import type { KeepAlive } from "../../../kit/keep_alive.ts";
import { isClusterWorker } from "../../start/process/cluster_worker.ts";
import { collectNearLimit } from "../../store/memory/collector.ts";
import { type EngineMessage, type Envelope, isEnvelope } from "../protocol.ts";
import { COUNTER, type SharedMemory } from "../shared_memory.ts";
import { wordOf } from "../../../kit/pure/words.ts";
import { packBatch } from "../bridge/packing.ts";
import { type Flag, flagSets, withoutRefused } from "./preloads.ts";

/** The npm build replaces it. */
const PACKAGE_ROOT = "../../../";
const IS_NODE = !("Deno" in globalThis || "Bun" in globalThis);
/** Node would let a second young generation grow by about 100 MB under load. */
const LIMITS = IS_NODE ? { resourceLimits: { maxYoungGenerationSizeMb: 24 } } : {};

/** The application's end of the engine's thread, real or simulated. */
export interface EngineThread {
  readonly environment: Environment;
  /** Set for a real one. See `Engine.dateMs`. */
  readonly dateMs?: () => number;
  /** Set for a simulated one. */
  readonly simulatedHost?: SimulatedHost;
  readonly inner?: () => object | undefined;
  /** @throws When the batch cannot be cloned. */
  send(batch: readonly unknown[]): void;
  terminate(): Promise<unknown>;
}

/** What a thread is started with. */
export interface ThreadOptions {
  readonly coordination: Coordination;
  readonly name: string | undefined;
  readonly shared: SharedMemory;
  readonly keepAlive: KeepAlive;
  readonly receive: (message: EngineMessage) => void;
  readonly died: (cause: unknown) => void;
}

/** The engine's `workerData.ckEngine`. */
export interface EngineData {
  readonly isDefaultFile: boolean;
  readonly isClusterWorker: boolean;
  readonly release: string;
  readonly buffer: SharedArrayBuffer;
  readonly strategy: string;
  readonly strategyOptions: object;
  /** Copies of a program find each other by its entry file. */
  readonly argv: readonly string[];
  /** The application may have replaced `process.env`, which has `POD_IP` and the `PG` variables. */
  readonly env: typeof process.env | undefined;
}

/** @throws {TypeError} When an option of the coordination cannot cross threads. */
export function startWorker(
  { coordination, shared, keepAlive, receive, died }: ThreadOptions,
  file: string | URL | undefined,
): EngineThread {
  const ckEngine: EngineData = {
    isDefaultFile: file === undefined,
    isClusterWorker: isClusterWorker(),
    release: RELEASE,
    buffer: shared.buffer,
    strategy: coordination.name,
    strategyOptions: backendOf(coordination)!.plainOptions?.() ?? {},
    argv: [...process.argv],
    env: readVariables(),
  };
  const [flags, ...fallbacks] = IS_NODE ? flagSets(process.execArgv, process.env.NODE_OPTIONS) : [];
  /** The messages so far, while a thread with other options may still need them. */
  let sent: Envelope<unknown>[] | undefined = fallbacks.length > 0 ? [] : undefined;
  let firstFailure: unknown;
  const start = (flags: readonly Flag[] | undefined): Worker => {
    const started = newWorker(file ?? defaultFile(), ckEngine, flags);
    const untrack = keepAlive.add(started);
    const ended = (cause: unknown): void => {
      if (started !== worker) return;
      if (shared.count(COUNTER.loaded) > 0) return died(cause);
      firstFailure ??= cause;
      if (sent === undefined || fallbacks.length === 0) return died(firstFailure);
      untrack();
      callGuarded(() => {
        worker = start(fallbacks.shift());
        for (const message of sent!) worker.postMessage(message);
      }, died);
    };
    return started.on("error", ended).on("messageerror", died)
      .on("exit", (code) => ended(new Error(`it exited with code ${code}`)))
      .on("message", (message) => {
        if (!isEnvelope<EngineMessage>(message)) return;
        sent = undefined;
        receive(message.ckEngine);
      });
  };
  let worker: Worker;
  try {
    worker = start(flags);
  } catch (cause) {
    throw startFailure(cause);
  }
  const environment = systemEnvironment(keepAlive);
  const stopCollecting = collectNearLimit(environment.clock);
  return {
    // A context of its own has the engine's wall clock, even if a test has replaced `Date`.
    environment: { ...environment, wallMs: runInNewContext("Date.now") },
    dateMs: () => Date.now(),
    send(batch) {
      const message = { ckEngine: packBatch(batch) };
      worker.postMessage(message);
      sent?.push(message);
    },
    terminate() {
      sent = undefined;
      stopCollecting();
      return worker.terminate();
    },
  };
}

/** @param flags Replace the process's options and `NODE_OPTIONS`. */
function newWorker(
  file: string | URL,
  ckEngine: EngineData,
  flags: readonly Flag[] | undefined,
): Worker {
  const options = { workerData: { ckEngine }, ...LIMITS };
  if (flags === undefined) return new Worker(file, options);
  const { NODE_OPTIONS: _, ...env } = process.env;
  try {
    return new Worker(file, { ...options, env, execArgv: flags.flat() });
  } catch (error) {
    const accepted = Object(error).code === "ERR_WORKER_INVALID_EXEC_ARGV"
      ? withoutRefused(flags, (error as Error).message)
      : flags;
    if (accepted.length === flags.length) throw error;
    return newWorker(file, ckEngine, accepted);
  }
}

export function startFailure(cause: unknown): Error {
  const remedy = wordOf(cause).includes("Requires read access")
    ? "let Deno read the files of @ck/cluster, with --allow-read"
    : wordOf(cause).includes("process.connected")
    ? "Deno starts no threads in workers of node:cluster, so start separate processes, or omit 'thread'"
    : "keep @ck/cluster out of your bundle, or pass an 'engineFile' that calls runEngine() of @ck/cluster/engine";
  return new Error(
    `Cannot join as the member's thread did not start (${wordOf(cause)}): ${remedy}`,
    { cause },
  );
}

/** Computed, or bundlers would add the engine to every application, or fail to. */
function defaultFile(): URL {
  const url = new URL(import.meta.url);
  url.pathname = url.pathname.replace(/[^/]*(\.\w+)$/, `${PACKAGE_ROOT}engine$1`);
  // A worker accepts no remote module, such as one of JSR.
  return url.protocol === "file:"
    ? url
    : new URL(`data:text/javascript,${encodeURIComponent(`import ${JSON.stringify(url.href)};`)}`);
}
