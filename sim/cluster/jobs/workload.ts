import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Held } from "../../../cluster/mod.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { coordinator, elect, exclusive, once } from "../../../cluster/services/jobs/mod.ts";
import { partitionOf, type Process } from "../process.ts";
import { isLossyLoad } from "../losses.ts";
import type { Workload } from "../scenario.ts";
import { restart } from "../targeted_faults.ts";
import type { ClusterWorld } from "../world.ts";

const LOCKS = ["lock 1", "lock 2"];
const SINGLETONS = ["duty 1", "duty 2"];
const [JOB, RETRIED] = ["job", "retried job"];
/** A resumed process needs this long to notice that its lease has expired. */
const RESUME_MS = 120;
const CLAIM_TTL_MS = 600_000;

interface Holder extends Held {
  readonly process: Process;
  readonly session: number;
}

/** Locks, singletons, jobs and claims, on members with differing declarations. */
export class JobsWorkload implements Workload {
  readonly #world: ClusterWorld;
  readonly #holders = new Map<string, Set<Holder>>();
  readonly #tokens = new Map<string, number>();
  readonly #happened = new Set<string>();
  readonly #unfinished = new Set<number>();
  /** Names that were held since the faults ended. */
  readonly #recovered = new Set<string>();
  readonly #waiting = new Set<Process>();
  /** Nothing is guaranteed for a partition that lost all replicas, or after a re-bootstrap. */
  readonly #lost = new Set<number>();
  /** Partitions that were loaded after the database lost writes, with the `stored` number of that load. */
  readonly #rewound = new Map<number, number | undefined>();
  /** Singletons whose grants the database may have lost. They must end. */
  readonly #unrecorded: Holder[] = [];
  /** The version of each partition's latest load. */
  readonly #loads = new Map<number, number>();
  readonly #clusters = new Set<string>();
  readonly #delaysReplication: boolean;
  /** The time of the request that won each claim. */
  readonly #claimedMs = new Map<string, number>();
  #faultsEnded = false;
  #isFinished = false;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#delaysReplication = world.chance(0.3);
  }

  committed({ cluster, partitions }: State): void {
    if (cluster !== "") this.#clusters.add(cluster);
    partitions.forEach(({ lossVersion, storeGeneration, loading }, partition) => {
      if (lossVersion !== undefined) this.#lost.add(partition);
      if (loading) this.#checkLoad(partition, storeGeneration!);
      if (storeGeneration! <= (this.#rewound.get(partition) ?? 0)) return;
      if (!isLossyLoad(this.#world.living, partition, storeGeneration)) return;
      this.#rewound.set(partition, storeGeneration);
      // Earlier grants may be among the lost writes. Later ones must exclude each other again.
      for (const [name, holders] of this.#holders) {
        if (partitionOf(name) !== partition) continue;
        if (SINGLETONS.includes(name)) this.#unrecorded.push(...holders);
        holders.clear();
      }
    });
  }

  attach(process: Process, random: Prng): void {
    const declares = () => process.name === "b" || random() < 0.5;
    for (const name of SINGLETONS.filter(declares)) {
      elect(process.cluster, name, (held) =>
        this.#hold(process, name, held, async () => {
          if (!this.#faultsEnded && random() < 0.1) throw new Error("the task failed");
          await new Promise((resolve) => held.signal.addEventListener("abort", resolve));
          await elapse(process, random() * 300);
        }));
    }
    for (const name of [JOB, RETRIED].filter(declares)) {
      const retry = name === RETRIED;
      once(
        process.cluster,
        name,
        "* * * * * *",
        (run) =>
          this.#hold(process, name, run, async () => {
            this.#onlyOnce(
              process,
              name,
              `${name} of ${+run.due}, attempt ${retry ? run.attempt : 1}`,
            );
            if (retry) this.#unfinished.add(+run.due);
            await elapse(process, random() ** 3 * 2_000);
            if (retry && !run.signal.aborted) this.#unfinished.delete(+run.due);
          }),
        { retry },
      );
    }
  }

  async run(process: Process, random: Prng): Promise<void> {
    if (this.#isFinished) return await this.#repeatClaims(process);
    while (!process.closing && !this.#faultsEnded) {
      this.#waiting.add(process);
      await (random() < 0.75 ? this.#lock(process, random) : this.#claim(process)).catch(
        rethrowUnexpected,
      );
      this.#waiting.delete(process);
      await elapse(process, random() * 1_000);
    }
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  unsettled(): string | undefined {
    const living = [...this.#world.living.values()];
    const waiter = living.find((process) => this.#waiting.has(process));
    if (waiter !== undefined) return `${waiter.name} waits for a lock or a claim`;
    const stale = this.#unrecorded.find(isRunning);
    if (stale !== undefined) {
      return `${stale.process.name} runs a singleton from before a load`;
    }
    const idle = SINGLETONS.find((name) => ![...this.#holders.get(name) ?? []].some(isRunning)) ??
      [JOB, RETRIED].find((name) => !this.#recovered.has(name));
    if (idle !== undefined) return `no member runs ${idle}`;
    const [due] = this.#unfinished;
    if (due === undefined || !this.#isGuaranteed(living[0]!, RETRIED)) return undefined;
    if (this.#rewound.has(living[0]!.cluster.partition(RETRIED))) return undefined;
    return `the run of ${due} was not finished`;
  }

  /** Without faults, `ifAvailable` must report a held lock as taken, and a released one as free. */
  async finish(): Promise<string | undefined> {
    const living = [...this.#world.living.values()];
    for (const [index, holder] of living.entries()) {
      const caller = living[(index + 1) % living.length]!;
      const name = LOCKS[index % LOCKS.length]!;
      const tryLock = () =>
        Promise.race([
          exclusive(caller.cluster, name, () => "ran", { ifAvailable: true }),
          elapse(caller, 10_000).then(() => "waited"),
        ]);
      const whileHeld = await exclusive(holder.cluster, name, tryLock);
      if (whileHeld !== undefined) return `ifAvailable ${whileHeld} while ${name} was held`;
      if (await tryLock() !== "ran") return `ifAvailable did not get ${name} after its release`;
    }
    if (living[0]!.state!.persistence !== undefined) await this.#forceLoad(living[0]!);
    this.#isFinished = true;
    return undefined;
  }

  /** Makes a lock's tokens outrun the state's version, and then replaces only its replicas. */
  async #forceLoad(caller: Process): Promise<void> {
    const [world, name] = [this.#world, LOCKS[0]!];
    for (let count = 0; count < 100; count++) {
      await exclusive(
        caller.cluster,
        name,
        (held) => this.#hold(caller, name, held, async () => {}),
      );
    }
    world.report(`replaces the replicas of ${name}`);
    for (const { addr } of caller.cluster.partitions[partitionOf(name)]!.replicas) {
      world.kill(world.living.get(addr)!);
    }
    world.startAll();
  }

  /** Few loads find the count of tokens lost, but none can tell, so each must start above it. */
  #checkLoad(partition: number, version: number): void {
    if (version <= (this.#loads.get(partition) ?? 0)) return;
    this.#loads.set(partition, version);
    for (const [name, token] of this.#tokens) {
      if (partitionOf(name) !== partition || token < version) continue;
      this.#world.fail(`a load starts below the token of ${name}`);
    }
  }

  async #lock(process: Process, random: Prng): Promise<void> {
    const name = LOCKS[Math.floor(random() * LOCKS.length)]!;
    const abort = new AbortController();
    if (random() < 0.2) process.sim.clock.setTimer(random() * 500, () => abort.abort());
    const crashLeader = this.#delayReplication(process, name);
    const work = (held: Held) =>
      this.#hold(
        process,
        name,
        held,
        () => elapse(process, crashLeader() ? 3_000 : random() ** 4 * 3_000),
      );
    await exclusive(process.cluster, name, work, {
      signal: abort.signal,
      ifAvailable: random() < 0.3,
    });
  }

  /**
   * Briefly lets a lock's leader reach only the caller, so that it cannot commit.
   * @returns A function that crashes the leader if the delay is still active, and reports whether it did.
   */
  #delayReplication(caller: Process, name: string): () => boolean {
    const world = this.#world;
    const leader = world.living.get(caller.cluster.leader(name)?.addr ?? "");
    if (!this.#delaysReplication || leader === undefined || leader === caller) return () => false;
    const others = world.slots.filter(({ addr }) =>
      addr !== caller.addr && addr !== leader.addr && world.reaches(leader.addr, addr)
    );
    let isDelayed = true;
    for (const { addr } of others) world.cut(leader.addr, addr);
    world.after(150, () => {
      isDelayed = false;
      for (const { addr } of others) world.reconnect(leader.addr, addr);
    });
    return () => {
      if (!isDelayed || this.#faultsEnded || world.living.get(leader.addr) !== leader) return false;
      world.report(`crashes ${leader.name}, which has just granted ${name}`);
      restart(world, leader);
      return true;
    };
  }

  /** A member that starts after the final checks, as when all are replaced, must find the earlier claims taken. */
  async #repeatClaims(process: Process): Promise<void> {
    this.#waiting.add(process);
    for (const [name, claimedMs] of this.#claimedMs) {
      if (this.#world.time.nowMs - claimedMs > CLAIM_TTL_MS / 2) continue;
      await this.#claim(process, name).catch(rethrowUnexpected);
    }
    this.#waiting.delete(process);
  }

  async #claim(
    process: Process,
    name: string = `claim ${Math.floor(this.#world.time.nowMs / 4_000)}`,
  ): Promise<void> {
    const { nowMs } = this.#world.time;
    if (!await coordinator(process.cluster).shouldRun(name, CLAIM_TTL_MS)) return;
    this.#claimedMs.set(name, nowMs);
    this.#world.report(`claims: ${process.name} has ${name}`);
    this.#onlyOnce(process, name, name);
  }

  async #hold(
    process: Process,
    name: string,
    held: Held,
    work: () => Promise<void>,
  ): Promise<void> {
    this.#world.report(`holds: ${process.name} has ${name}, token ${held.token}`);
    const holders = this.#holders.get(name) ?? new Set();
    for (const other of holders) {
      if (!this.#excludes(other)) continue;
      this.#fail(process, name, `${process.name} has ${name} while ${other.process.name} does`);
    }
    if (held.token <= (this.#tokens.get(name) ?? 0)) {
      this.#fail(process, name, `the token of ${name} did not increase`);
    }
    const holder = { ...held, process, session: process.strategy!.session };
    this.#tokens.set(name, held.token);
    this.#holders.set(name, holders.add(holder));
    if (this.#faultsEnded) this.#recovered.add(name);
    await work().finally(() => holders.delete(holder));
  }

  /** Work excludes others while its lease holds, and must be aborted before that expires. */
  #excludes({ process: { sim, strategy, pausedUntilMs }, session, signal }: Holder): boolean {
    if (sim.dead || this.#world.time.nowMs < pausedUntilMs + RESUME_MS) return false;
    return !signal.aborted || (strategy!.holdsLease && strategy!.session === session);
  }

  #onlyOnce(process: Process, name: string, what: string): void {
    if (this.#happened.has(what) && !this.#rewound.has(process.cluster.partition(name))) {
      this.#fail(process, name, `twice: ${what}`);
    }
    this.#happened.add(what);
  }

  #isGuaranteed({ cluster }: Process, name: string): boolean {
    return this.#clusters.size === 1 && !this.#lost.has(cluster.partition(name));
  }

  #fail(process: Process, name: string, violation: string): void {
    if (this.#isGuaranteed(process, name)) this.#world.fail(violation);
  }
}

function rethrowUnexpected(error: Error): void {
  if (!["ClusterError", "StoppedError", "AbortError"].includes(error.name)) throw error;
}

function isRunning({ process, signal }: Holder): boolean {
  return process.sim.awake && !signal.aborted;
}

function elapse({ sim }: Process, ms: number): Promise<void> {
  return new Promise((resolve) => void sim.clock.setTimer(ms, resolve));
}
