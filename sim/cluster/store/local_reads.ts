import { nameOf, type State } from "../../../cluster/coordination/core/state.ts";
import { announceExit } from "../../../cluster/coordination/exits.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { storeNamespace } from "../../../cluster/store/core/keys.ts";
import type { Survey, Value } from "../../../cluster/store/core/operation.ts";
import { LOCAL_READ_MARGIN_MS, MAX_SKEW_MS } from "../../../cluster/store/core/clock_vote.ts";
import { synchronizeClocks } from "../clocks.ts";
import type { EtcdModel } from "../etcd_model.ts";
import { Losses } from "../losses.ts";
import { keyIn, PARTITIONS, type Process, runtimeOf, sleep, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

const STORE = "counters";
const PREFIX = "counter:";
const { leaseMs } = TIMES;

interface Counter {
  readonly key: string;
  /** The highest value that was acknowledged, or that any member could read. */
  floor: number;
}

/**
 * Reads counters on every member after every instant, as no client's random reads could. In the
 * healed cluster it then aims one fault at each condition of a local read.
 */
export class LocalReadChecks implements Workload {
  readonly etcd: EtcdModel | undefined;
  readonly #world: ClusterWorld;
  readonly #losses: Losses;
  /** Indexed by partition. A lost partition gets a new counter. */
  readonly #counters: Counter[] = [0, 1].map((id) => ({ key: keyIn(id, PREFIX), floor: 0 }));
  #isOver = false;
  #faultsEnded = false;

  constructor(world: ClusterWorld, etcd: EtcdModel | undefined) {
    this.etcd = etcd;
    this.#world = world;
    this.#losses = new Losses(world.living);
  }

  committed(state: State): void {
    for (const partition of this.#losses.committed(state)) {
      const old = this.#counters[partition];
      if (old) this.#counters[partition] = { key: keyIn(partition, `${old.key}-`), floor: 0 };
    }
  }

  async run(process: Process, random: Prng): Promise<void> {
    // A member lists locally only once every partition has data.
    for (let partition = 0; partition < PARTITIONS; partition++) {
      process.cluster.store(STORE).set(keyIn(partition), 0).catch(() => {});
    }
    while (!process.closing && !this.#isOver) {
      await this.#increment(process, random() < 0.8 ? 0 : 1).catch(() => {});
      await sleep(process, random() * 800);
      if (random() > 0.01 || this.#faultsEnded || process.closing || !process.sim.awake) continue;
      this.#world.report(`announces the exit of ${process.name}, which keeps running`);
      announceExit(runtimeOf(process)!);
    }
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  checkInvariants(): string | undefined {
    for (const [partition, counter] of this.#counters.entries()) {
      for (const process of this.#world.living.values()) {
        const value = readLocally(process, partition, counter.key);
        if (value === undefined) continue;
        const count = Number(value.text);
        if (count < counter.floor) {
          return `${process.name} would serve the stale value ${count} after ${counter.floor}`;
        }
        counter.floor = count;
        this.#world.count("local");
      }
    }
    for (const process of this.#world.living.values()) {
      const listed = listLocally(process);
      if (listed === undefined) continue;
      for (const [id, { key, floor }] of this.#counters.entries()) {
        if (listed.remaining.some(({ partition }) => partition === id)) continue;
        const count = Number(textIn(listed, key) ?? 0);
        if (count < floor) {
          return `${process.name} would list the stale value ${count} after ${floor}`;
        }
        this.#world.count("listed");
      }
    }
    return undefined;
  }

  async finish(): Promise<string | undefined> {
    this.#isOver = true;
    const episodes = [this.#rewind, this.#expire, this.#remove];
    for (const episode of episodes) {
      const { living, time } = this.#world;
      do await new Promise<void>((resolve) => time.at(time.nowMs + leaseMs, resolve)); while (
        this.#world.unsettled() !== undefined
      );
      const all = [...living.values()];
      const { partitions: [record] } = all[0]!.state!;
      const replicas = all.filter(({ name }) =>
        record!.inSync.some(({ member }) => nameOf(member) === name)
      );
      const leader = replicas.find(({ strategy }) => strategy!.member === record!.leader?.member);
      const follower = replicas.find((one) => one !== leader && !one.strategy!.controller?.self);
      if (replicas.length < 3 || !leader || !follower) continue;
      await this.#increment(leader, 0);
      await sleep(leader, leaseMs / 2);
      await episode(leader, follower);
    }
    return undefined;
  }

  async #increment({ cluster }: Process, partition: number): Promise<void> {
    const counter = this.#counters[partition]!;
    const value = await cluster.store<number>(STORE).update(counter.key, (count = 0) => count + 1);
    counter.floor = Math.max(counter.floor, value!);
  }

  /** The partition stays quiet, so that the follower returns in sync. */
  readonly #rewind = async (leader: Process, follower: Process): Promise<void> => {
    const world = this.#world;
    const restore = world.disks?.get(follower.addr)?.data.snapshot();
    if (restore === undefined) return;
    await this.#increment(leader, 0);
    await sleep(leader, leaseMs / 2);
    world.report(`rewinds the data of ${follower.name}`);
    world.durability.harmed();
    world.kill(follower);
    restore();
    world.start(follower);
  };

  /** The follower's clock is behind, within the margin or far beyond the tolerance, and it does not learn of the deletion. */
  readonly #expire = async (leader: Process, follower: Process): Promise<void> => {
    const world = this.#world;
    const key = keyIn(0, `${PREFIX}expiring`);
    synchronizeClocks(world.living.values());
    const behindMs = world.chance(0.5) ? LOCAL_READ_MARGIN_MS / 2 : 10 * MAX_SKEW_MS;
    world.report(`sets the clock of ${follower.name} by ${-behindMs}`);
    follower.sim.setWall(-behindMs);
    const store = leader.cluster.store(STORE);
    await store.set(key, 1, { ttlMs: leaseMs });
    await sleep(leader, 0.7 * leaseMs);
    world.cut(leader.addr, follower.addr);
    await sleep(leader, 0.3 * leaseMs);
    const { expiresAtMs = Infinity } = readLocally(follower, 0, key) ?? {};
    if (expiresAtMs <= leader.sim.wallMs()) {
      world.fail(`${follower.name} would serve an expired entry`);
    }
    if (textIn(listLocally(follower), key) !== undefined) {
      world.fail(`${follower.name} would list an entry at its expiry`);
    }
    follower.sim.setWall(behindMs);
    world.heal();
  };

  /** The follower holds a lease, and does not learn of its removal. With etcd it even renews the lease. */
  readonly #remove = async (leader: Process, follower: Process): Promise<void> => {
    const world = this.#world;
    const runtime = runtimeOf(leader)!;
    const { version: expectedVersion, inSync: before } = runtime.state.partitions[0]!;
    const inSync = before.map(({ member }) => member).filter((id) => nameOf(id) !== follower.name);
    world.report(`drops the replica of ${follower.name}, which does not learn of it`);
    if (this.etcd === undefined) world.isolate(follower);
    else this.etcd.cutUntilMs.set(follower.addr, world.time.nowMs + 3 * leaseMs);
    await runtime.propose({
      type: "assign",
      changes: [{ partition: 0, expectedVersion, inSync }],
      atMs: 0,
    });
    await this.#increment(leader, 0);
    await sleep(leader, 1);
    world.heal();
  };
}

function readLocally(process: Process, partition: number, key: string): Value | undefined {
  if (process.strategy === undefined || !process.sim.awake) return undefined;
  const nowMs = process.sim.clock.now();
  return runtimeOf(process)?.data.localReads.get(partition, storeNamespace(STORE) + key, nowMs);
}

function listLocally(process: Process): Survey | undefined {
  if (process.strategy === undefined || !process.sim.awake) return undefined;
  return runtimeOf(process)?.data.localReads.list(
    storeNamespace(STORE) + PREFIX,
    process.sim.clock.now(),
  );
}

function textIn(listed: Survey | undefined, key: string): string | undefined {
  return listed?.entries.find(([stored]) => stored === storeNamespace(STORE) + key)?.[1];
}
