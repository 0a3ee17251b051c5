/**
 * Starts the engine's thread.
 *
 * @module
 */
import { RELEASE } from "../../../dashboard/software.ts";
import process from "node:process";
import { Worker } from "node:worker_threads";
import {
  backendOf,
  type Coordination,
  type SimulatedHost,
} from "../../../coordination/coordination.ts";
import type { Endpoint } from "../../../coordination/engine.ts";
import { systemEnvironment } from "../../../coordination/environment.ts";
import type { Environment } from "../../../coordination/strategy.ts";
import type { KeepAlive } from "../../../kit/keep_alive.ts";
import { isClusterWorker } from "../../start/cluster_worker.ts";
import type { EngineMessage } from "../protocol.ts";
import type { SharedMemory } from "../shared_memory.ts";
import { wordOf } from "../../../kit/pure/words.ts";
import { packBatch } from "../bridge/packing.ts";

/** The npm build replaces it. */
const PACKAGE_ROOT = "../../../";
/** Node would let a second young generation grow by about 100 MB under load. */
const LIMITS = "Deno" in globalThis || "Bun" in globalThis
  ? {}
  : { resourceLimits: { maxYoungGenerationSizeMb: 24 } };

/** The application's end of the engine's thread, real or simulated. */
export interface EngineThread {
  readonly environment: Environment;
  /** Set for a simulated one. */
  readonly simulatedHost?: SimulatedHost;
  readonly inner?: () => object | undefined;
  readonly register?: (endpoint: Endpoint<unknown>) => void;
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
  };
  let worker: Worker;
  try {
    worker = new Worker(file ?? defaultFile(), { workerData: { ckEngine }, ...LIMITS });
  } catch (cause) {
    throw startFailure(cause);
  }
  worker.on("message", receive).on("error", died).on("messageerror", died).on(
    "exit",
    (code) => died(new Error(`it exited with code ${code}`)),
  );
  keepAlive.add(worker);
  return {
    environment: systemEnvironment(keepAlive),
    send: (batch) => worker.postMessage(packBatch(batch)),
    terminate: () => worker.terminate(),
  };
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
