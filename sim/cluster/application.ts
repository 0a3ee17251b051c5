import type { ClusterOptions, Hooks, Member } from "../../cluster/mod.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import { type Process, REPLICAS, TIMES } from "./process.ts";
import type { Workload } from "./scenario.ts";
import type { ClusterWorld } from "./world.ts";

/** A running `leaderElected` hook. */
interface Work {
  readonly process: Process;
  readonly session: number;
  readonly signal: AbortSignal;
  endedMs: number | undefined;
}

/** A member with a fault within this time may have lost its replicas. */
const STABLE_MS = TIMES.evictAfterMs + 2_000;

/** An application whose hooks copy data slowly, and at random fail, hang or outlast their leadership. */
export class Application implements Workload {
  readonly #world: ClusterWorld;
  readonly #replicas: number;
  #generations = 0;
  /** The running leader work of each partition. */
  readonly #works = new Map<number, Set<Work>>();
  /** Whether fault injection has ended. */
  #faultsEnded = false;

  constructor(world: ClusterWorld, replicas: number = REPLICAS) {
    this.#replicas = replicas;
    this.#world = world;
  }

  options(process: () => Process, random: Prng): Partial<ClusterOptions> {
    return { replicas: this.#replicas, hooks: this.#hooks(process, random) };
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  unsettled(): string | undefined {
    const living = [...this.#world.living.values()];
    for (const process of living) {
      const violation = misplaced(process, living);
      if (violation !== undefined) return `${process.name} ${violation}`;
    }
    return undefined;
  }

  #hooks(of: () => Process, random: Prng): Hooks {
    const world = this.#world;
    const wait = (ms: number) =>
      new Promise<void>((resolve) => void of().sim.clock.setTimer(ms, resolve));
    const busy = new Set<number>();
    const alone = async (partition: number, act: () => unknown) => {
      if (busy.has(partition)) {
        world.fail(`${of().name} ran two hooks concurrently for ${partition}`);
      }
      if (of().cluster.isLeader(partition as never)) {
        world.fail(`${of().name} leads partition ${partition} and deletes its data`);
      }
      busy.add(partition);
      try {
        await act();
      } finally {
        busy.delete(partition);
      }
    };
    return {
      partitionAssigned: ({ partition, from, signal }) =>
        alone(partition, async () => {
          world.log(`    ${of().name}: ${partition} from ${from.map(({ name }) => name)} begins`);
          if (from.length === 0) world.fail(checkEmptyStart(of(), partition));
          of().data.delete(partition);
          await wait(random() * 200);
          if (!this.#faultsEnded && random() < 0.05) throw new Error("the application failed");
          if (!this.#faultsEnded && random() < 0.02) await wait(2_000 + random() * 10_000);
          await this.#copy(of(), partition, { from, signal, wait });
        }),
      partitionUnassigned: ({ partition }) =>
        alone(partition, () => {
          world.log(`    ${of().name}: ${partition} is deleted`);
          of().data.delete(partition);
        }),
      leaderElected: async ({ partition, signal }) => {
        const work = this.#begun(partition, of(), signal);
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        await wait(random() * 100);
        if (random() < 0.3) await wait(random() * 300);
        else if (!this.#faultsEnded && random() < 0.03) await wait(random() * 8_000);
        this.#works.get(partition)!.delete(work);
      },
    };
  }

  async #copy(process: Process, partition: number, { from, signal, wait }: {
    readonly from: readonly Member[];
    readonly signal: AbortSignal;
    readonly wait: (ms: number) => Promise<void>;
  }): Promise<void> {
    const world = this.#world;
    const { name, addr, data } = process;
    const [source] = from;
    if (source === undefined) {
      if (signal.aborted) return;
      const other = [...world.living.values()].find((one) =>
        one !== process && one.sim.awake && !one.closing &&
        one.cluster.isReplica(partition as never) && !oneLags(one, process, partition) &&
        world.time.nowMs -
            Math.max(one.healthySinceMs, one.data.get(partition)?.sinceMs ?? Infinity) >=
          STABLE_MS
      );
      if (other !== undefined) {
        world.fail(`${name} starts ${partition} empty although ${other.name} has it`);
      }
      data.set(partition, { generation: ++this.#generations, sinceMs: world.time.nowMs });
      return;
    }
    const other = [...world.living.values()].find((one) => one.addr === source.addr);
    if (
      !world.reaches(addr, source.addr) || !world.reaches(source.addr, addr) || !other?.sim.awake
    ) {
      await wait(500);
      throw new Error("the source is unreachable");
    }
    signal.throwIfAborted();
    const copy = other.data.get(partition);
    if (copy === undefined) throw new Error("the source has no data"); // it may have restarted
    data.set(partition, { generation: copy.generation, sinceMs: world.time.nowMs });
    world.log(`    ${name}: ${partition} from ${source.name} is complete`);
  }

  /** Checks that a handoff waits for the previous leader's work while that leader holds its lease. */
  #begun(partition: number, process: Process, signal: AbortSignal): Work {
    const world = this.#world;
    if (!process.data.has(partition)) {
      world.fail(`${process.name} leads partition ${partition} without its data`);
    }
    const works = this.#works.get(partition) ?? new Set<Work>();
    this.#works.set(partition, works);
    for (const { process: other, session, endedMs, signal: over } of works) {
      const { sim, strategy, name } = other;
      const hangs = world.time.nowMs - (endedMs ?? world.time.nowMs) >= TIMES.drainTimeoutMs * 0.95;
      const ended = !sim.awake || sim.dead || !strategy?.holdsLease || strategy.session !== session;
      if (ended || hangs) continue;
      world.fail(
        `${process.name} begins to lead ${partition} while ${name} still works` +
          (over.aborted ? "" : ", and its signal was not aborted"),
      );
    }
    const work: Work = {
      process,
      session: process.strategy?.session ?? 0,
      signal,
      endedMs: undefined,
    };
    signal.addEventListener("abort", () => work.endedMs = world.time.nowMs);
    works.add(work);
    return work;
  }
}

/** A member must not start a partition empty while its own table lists an in-sync replica. */
function checkEmptyStart({ name, cluster, state }: Process, partition: number): string | undefined {
  const [holder] = state?.version === cluster.version ? state.partitions[partition]!.inSync : [];
  return holder && `${name} starts ${partition} empty, and knows that ${holder.member} has it`;
}

/**
 * Whether two members have different versions of a partition's record. A replica may then be unassigned already,
 * or an empty start may lose the race. `StateChecker` checks the change itself.
 */
function oneLags({ state: a }: Process, { state: b }: Process, partition: number): boolean {
  return a?.cluster === b?.cluster &&
    a?.partitions[partition]?.version !== b?.partitions[partition]?.version;
}

/** Checks that data is stored where the table says, and that all replicas have the same generation. */
function misplaced({ cluster, data }: Process, living: readonly Process[]): string | undefined {
  for (const { id, replicas, leader } of cluster.partitions) {
    const own = data.get(id);
    if (replicas.some(({ self }) => self) !== (own !== undefined)) {
      return own === undefined ? `lacks the data of ${id}` : `did not delete ${id}`;
    }
    const first = living.find(({ name }) => name === leader?.name)?.data.get(id);
    if (own !== undefined && own.generation !== first?.generation) {
      return `has different data for ${id} than its leader ${leader?.name}`;
    }
  }
  return undefined;
}
