import { exclusive, objects } from "../../../cluster/services/objects/mod.ts";
import { keyIn, type Process, runtimeOf, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import type { Threads } from "./threads.ts";
import type { Held } from "../../../cluster/coordination/leaderships.ts";
import type { SimProcess } from "../../../cluster/coordination/memory/process.ts";
import { untilAborted } from "../../../kit/scheduling/clock_waits.ts";

/** Longer than a lease and than `drainTimeoutMs`, but within `maxBlockMs`. */
const BLOCK_MS = 6_500;
const RECOVERY_MS = 4 * TIMES.leaseMs;

interface Trial {
  /** It has a thread, and leads `key`. */
  readonly victim: Process;
  readonly application: SimProcess;
  /** It has a replica of `key`. */
  readonly other: Process;
  readonly key: string;
}

/** Once the cluster is healthy, blocks one side of one member, and checks what each rule of threads promises. */
export class Trials implements Workload {
  readonly #world: ClusterWorld;
  readonly #threads: Threads;

  constructor(world: ClusterWorld, threads: Threads) {
    this.#world = world;
    this.#threads = threads;
  }

  async finish(): Promise<string | undefined> {
    const world = this.#world;
    const named = (name: string): Process =>
      world.living.values().find((one) => one.name === name)!;
    const [{ cluster }] = [...world.living.values()] as [Process];
    await cluster.rebalance();
    await cluster.pauseRebalancing(60_000);
    await this.#wait(TIMES.leaseMs);
    const partition = cluster.partitions.find(({ leader, replicas }) =>
      replicas.length === 3 && this.#threads.applicationOf(named(leader!.name))
    );
    if (partition === undefined) return undefined;
    const [victim, other] = partition.replicas.map(({ name }) => named(name)) as [Process, Process];
    const trial = {
      victim,
      other,
      application: this.#threads.applicationOf(victim)!,
      key: keyIn(partition.id),
    };
    const trials = [this.#blockBriefly, this.#blockTooLong, this.#blockEngine, this.#refuseChange];
    world.count("trials");
    return await trials[world.int(trials.length)]!.call(this, trial);
  }

  async #blockBriefly(trial: Trial): Promise<string | undefined> {
    const { victim, application, other, key } = trial;
    const lock = await this.#lock(trial);
    const count = await this.#cache(trial);
    application.pause(BLOCK_MS);
    const resumed = this.#wait(BLOCK_MS - 1);

    // In the middle of the blocked turn, where no message has arrived.
    await other.cluster.store("trial").increment(key);
    const read = victim.cluster.store("trial").get(key);
    const moved = other.cluster.transferLeadership(key, other.name);
    await this.#wait(2 * TIMES.leaseMs);
    if (victim.cluster.isLeader(key)) {
      return "handoff: a blocked application still counts as leader";
    }
    if (await exclusive(other.cluster, key, () => true, { ifAvailable: true })) {
      return "blocked holder: its lock was taken";
    }
    await other.cluster.store("trial").set(`${key}+`, 1);
    if (application.awake) return "blocked holder: it has delayed another member";
    await resumed;
    if (other.cluster.isLeader(key)) return "handoff: a successor began in the middle of a turn";
    await moved;
    if (await read !== count + 1) return "stale read: from the cache, after a write";
    return lock.signal.aborted ? "blocked holder: its signal has aborted" : undefined;
  }

  async #blockTooLong(trial: Trial): Promise<string | undefined> {
    const { victim, application, other, key } = trial;
    const lock = await this.#lock(trial);
    application.pause(TIMES.maxBlockMs + RECOVERY_MS + 1);
    let isTaken = false;
    const taking = exclusive(other.cluster, key, () => isTaken = true);
    await this.#wait(TIMES.maxBlockMs + RECOVERY_MS);
    if (!isTaken || runtimeOf(victim)!.health.ready) {
      return "maxBlockMs: the member has not given up";
    }
    await taking;
    await this.#wait(2);
    if (!lock.signal.aborted) return "maxBlockMs: the lock's signal has not aborted";
    while (!victim.cluster.health.ready) await this.#wait(100);
  }

  async #blockEngine(trial: Trial): Promise<string | undefined> {
    const { victim, other, key } = trial;
    const lock = await this.#lock(trial);
    const count = await this.#cache(trial);
    this.#world.pause(victim, 2 * RECOVERY_MS, false);
    if (!await exclusive(other.cluster, key, () => lock.signal.aborted)) {
      return "stalled engine: the lock's signal aborts too late";
    }
    await other.cluster.store("trial").increment(key);
    if (await victim.cluster.store("trial").get(key) !== count + 1) {
      return "stale read: from the cache, after the read lease";
    }
  }

  async #refuseChange({ victim, key }: Trial): Promise<string | undefined> {
    const object = objects(victim.cluster, "trial", ({ storage }) => ({
      stored: () => storage.size,
      async write() {
        storage.set("first", 1);
        await undefined;
        storage.set("second", 1);
      },
    })).get(key);
    await object.stored();
    const leader = runtimeOf(victim)!.data.leading(victim.cluster.partition(key))!;
    leader.append = () => (Reflect.deleteProperty(leader, "append"), "overloaded");
    await object.write().catch(() => {});
    await this.#wait(TIMES.leaseMs);
    return await object.stored() === 0 ? undefined : "refusal: a later change was stored";
  }

  #lock({ victim, key }: Trial): Promise<Held> {
    return new Promise((resolve, reject) =>
      exclusive(victim.cluster, key, (held) => (resolve(held), untilAborted(held.signal))).catch(
        reject,
      )
    );
  }

  async #cache({ victim, other, key }: Trial): Promise<number> {
    await other.cluster.store("trial").increment(key);
    await this.#wait(TIMES.leaseMs);
    return await victim.cluster.store("trial").get(key) as number;
  }

  #wait(ms: number): Promise<void> {
    const { time } = this.#world;
    return new Promise((resolve) => time.at(time.nowMs + ms, resolve));
  }
}
