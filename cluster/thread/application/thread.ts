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
import type { EngineMessage } from "../protocol.ts";
import type { SharedMemory } from "../shared_memory.ts";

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

/** The `workerData` of the engine. */
export interface EngineData {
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
): EngineThread {
  const workerData: EngineData = {
    release: RELEASE,
    buffer: shared.buffer,
    strategy: coordination.name,
    strategyOptions: backendOf(coordination)!.plainOptions?.() ?? {},
    argv: [...process.argv],
  };
  const worker = new Worker(new URL("../../../engine.ts", import.meta.url), { workerData });
  worker.on("message", receive).on("error", died).on("messageerror", died).on(
    "exit",
    (code) => died(new Error(`it exited with code ${code}`)),
  );
  keepAlive.add(worker);
  return {
    environment: systemEnvironment(keepAlive),
    send: (batch) => worker.postMessage(batch),
    terminate: () => worker.terminate(),
  };
}
