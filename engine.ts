/**
 * The entry file of a member's thread. `Cluster.join({ thread: true })` starts it.
 *
 * @module
 */
import { RELEASE } from "./kit/release.ts";
import process from "node:process";
import { parentPort, workerData } from "node:worker_threads";
import { Cluster } from "./cluster/cluster.ts";
import type { EngineData } from "./cluster/thread/application/thread.ts";
import { EngineHost } from "./cluster/thread/engine/engine_host.ts";
import { isEnvelope } from "./cluster/thread/protocol.ts";
import { COUNTER, SharedMemory } from "./cluster/thread/shared_memory.ts";
import type { Coordination } from "./cluster/coordination/coordination.ts";
import { gossip, raft } from "./cluster/coordination/embedded.ts";
import { etcd } from "./cluster/coordination/etcd/etcd.ts";
import { postgres } from "./cluster/coordination/postgres/postgres.ts";
import { ignoreMemberVariables } from "./kit/environment.ts";
import { nextTurn } from "./kit/scheduling/next_turn.ts";
import { unpackBatch } from "./cluster/thread/bridge/packing.ts";

const STRATEGIES: Readonly<Record<string, (options: never) => Coordination>> = {
  raft,
  etcd,
  postgres,
  gossip,
};

/**
 * Runs a member's engine on this worker thread. Only a bundled application calls it, from the file that
 * it passes to `Cluster.join()` as `engineFile`.
 *
 * @throws {Error} On a thread that `Cluster.join()` did not start, or one of another release did.
 * @example
 * ```ts
 * import { isMainThread } from "node:worker_threads";
 * import { runEngine } from "@ck/cluster/engine";
 *
 * if (!isMainThread) runEngine();
 * ```
 */
export function runEngine(): void {
  if (workerData?.ckEngine === undefined) {
    throw new Error(
      "Cannot run the engine as Cluster.join() did not start this thread: pass this file as 'engineFile'",
    );
  }
  const { release, buffer, strategy, strategyOptions, argv, env } = workerData
    .ckEngine as EngineData;
  if (release !== RELEASE) {
    throw new Error(`its file is of release ${RELEASE}, and the application's of ${release}`);
  }
  process.argv = [...argv];
  if (env !== undefined) process.env = env;
  ignoreMemberVariables();
  const shared = new SharedMemory(buffer);
  shared.raise(COUNTER.loaded);

  const { bridge } = new EngineHost({
    shared,
    send: (message) => parentPort!.postMessage({ ckEngine: message }),
    defer: nextTurn,
    join: (options) =>
      Cluster.join({ ...options, coordination: STRATEGIES[strategy]!(strategyOptions as never) }),
  });
  parentPort!.on("message", (message) => {
    if (isEnvelope<unknown[] | string>(message)) bridge.receive(unpackBatch(message.ckEngine));
  });
}

if (workerData?.ckEngine?.isDefaultFile) runEngine();
