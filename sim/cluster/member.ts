import * as runtimeModule from "../../cluster/create_runtime.ts";
import { preloadRuntime } from "../../cluster/local_lifecycle.ts";
import { coordination, type SimulatedHost } from "../../cluster/coordination/coordination.ts";
import { Cluster } from "../../cluster/mod.ts";
import { SupersededError } from "../../cluster/coordination/faults.ts";
import { RaftStrategy } from "../../cluster/coordination/raft/raft_strategy.ts";
import { MemoryStorage } from "../../cluster/coordination/storage/member_storage.ts";
import type { Strategy, StrategyOptions } from "../../cluster/coordination/strategy.ts";
import type { SimProcess } from "../../cluster/coordination/memory/process.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import { PersistentStorage } from "./persistent_storage.ts";
import { PARTITIONS, type Process, TIMES } from "./process.ts";
import type { ClusterWorld, Slot } from "./world.ts";
import { withThread } from "../../cluster/thread/join.ts";

preloadRuntime(runtimeModule);

/** Keeps the log of a replay readable when handlers fail with long errors. */
const MAX_STACK_LENGTH = 2_000;

/** Options of {@link memberIn}. */
export interface MemberInOptions {
  readonly slot: Slot;
  readonly sim: SimProcess;
  readonly random: Prng;
  readonly process: () => Process;
}

/** Creates a production `Cluster` with a simulated clock, network and disk. */
export function memberIn(
  world: ClusterWorld,
  { slot, sim, random, process }: MemberInOptions,
): Cluster {
  const { name, addr, weight } = slot;
  const openDisk = world.workloads.find((one) => one.disk)?.disk?.(slot, sim, random) ??
    diskOf(world, addr)?.data.opener(random);
  const place: SimulatedHost = {
    name,
    addr,
    seeds: world.seeds,
    transport: world.network.transport(addr, sim),
    clock: sim.clock,
    wallMs: () => sim.wallMs(),
    random,
    defer: (act) => world.time.defer(() => sim.run(act)),
    trustsClients: true,
    openDisk: openDisk && ((clock) => {
      world.durability.attach(process());
      return openDisk(clock);
    }),
    thread: world.workloads.find((one) => one.thread)?.thread?.(sim, random),
    onFault: (error) => {
      const isExpected = error instanceof SupersededError &&
        world.workloads.some((one) => one.expectsRefusal?.(process(), error));
      if (!isExpected) world.caughtErrors.push(error);
    },
    during: (promise) => promise, // the simulation advances time itself
  };
  const simulated = coordination("simulated", {
    durable: openDisk !== undefined,
    load: () =>
      Promise.resolve((baseOptions) =>
        process().strategy = strategyOf(world, process(), baseOptions)
      ),
    simulatedHost: () => place,
  });
  const write = (level: string) => (message: string, fields?: object) => {
    const error = (fields as { error?: Error } | undefined)?.error;
    if (level === "error") {
      for (const one of world.workloads) one.loggedError?.(process(), message, error);
    }
    if (level === "debug" || !world.logs) return;
    world.log(`  ${name} ${level}: ${message} ${error?.stack?.slice(0, MAX_STACK_LENGTH) ?? ""}`);
  };
  const options = {
    name,
    weight,
    advertiseAddr: addr,
    coordination: simulated,
    partitions: PARTITIONS,
    evictAfterMs: TIMES.evictAfterMs,
    drainTimeoutMs: TIMES.drainTimeoutMs,
    ...Object.assign({}, ...world.workloads.map((one) => one.options?.(process, random, slot))),
    logger: {
      debug: write("debug"),
      info: write("info"),
      warn: write("warn"),
      error: write("error"),
    },
  };
  const { maxBlockMs } = TIMES;
  return new Cluster(
    place.thread ? withThread(Cluster, { ...options, thread: true, maxBlockMs }) : options,
  );
}

function strategyOf(world: ClusterWorld, process: Process, baseOptions: StrategyOptions): Strategy {
  const options: StrategyOptions = {
    ...baseOptions,
    hasSlowHops: world.workloads.some((one) => one.hasSlowHops),
    changed: (state) => {
      world.committed(process, state);
      baseOptions.changed(state);
    },
  };
  return world.scenario.strategy?.(options, process, world) ??
    new RaftStrategy({
      ...options,
      leaseMs: TIMES.leaseMs,
      snapshotEntries: 32,
      stores: diskOf(world, process.addr) ?? new ObservedStorage(() => world.rebootstraps(process)),
    });
}

function diskOf({ disks }: ClusterWorld, addr: string): PersistentStorage | undefined {
  if (disks === undefined) return undefined;
  const stores = disks.get(addr) ?? new PersistentStorage();
  disks.set(addr, stores);
  return stores;
}

/** Only a re-bootstrap reopens the Raft stores of a member without a disk. */
class ObservedStorage extends MemoryStorage {
  readonly #onRebootstrap: () => void;

  constructor(onRebootstrap: () => void) {
    super();
    this.#onRebootstrap = onRebootstrap;
  }

  override reopen(): ReturnType<MemoryStorage["reopen"]> {
    this.#onRebootstrap();
    return super.reopen();
  }
}
