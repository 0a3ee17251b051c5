import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { storeNamespace } from "../../../cluster/store/core/keys.ts";
import { synchronizeClocks } from "../clocks.ts";
import { Losses } from "../losses.ts";
import { keyIn, PARTITIONS, type Process, runtimeOf, sleep, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import { restart } from "../targeted_faults.ts";
import type { ClusterWorld } from "../world.ts";
import { LIMIT_BYTES, type Model, MODELS } from "./models.ts";
import { checkListAfterFailover, checkPrefixes } from "./prefix_drills.ts";

/** Clocks differ by up to this much from the start, which the store tolerates. */
const SKEW_MS = 2_000;
/** Few partitions, to create contention. */
const USED_PARTITIONS = 2;
const HOUR_MS = 3_600_000;

/** Runs the models on members with skewed clocks, then the checks that need a healthy cluster. */
export class Operations implements Workload {
  readonly #world: ClusterWorld;
  readonly #losses: Losses;
  /** The models of a lost partition are replaced. */
  readonly #models = new Map<number, readonly ReturnType<Model>[]>();
  #serial = 0;
  #faultsEnded = false;
  #isOver = false;
  #hasCrashed = false;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#losses = new Losses(world.living);
  }

  committed(state: State): void {
    for (const partition of this.#losses.committed(state)) this.#models.delete(partition);
  }

  async run(process: Process, random: Prng): Promise<void> {
    const { cluster, sim } = process;
    if (sim.awake) sim.setWall(-random() * SKEW_MS);
    for (;;) {
      await sleep(process, random() ** 2 * 400);
      if (process.closing || this.#isOver) return;
      if (this.#faultsEnded) {
        this.#repair(process);
        continue;
      }
      // Step the clock back, as NTP might.
      if (random() < 0.1 && sim.awake) sim.setWall(-200);
      const partition = Math.floor(random() * USED_PARTITIONS);
      const models = this.#modelsOf(partition);
      const expect = (holds: boolean, violation: string) => {
        this.#world.count("operations");
        if (this.#models.get(partition) !== models) return;
        this.#world.count("checked");
        if (!holds) this.#world.fail(`${violation} on ${process.name}`);
      };
      const model = models[Math.floor(random() * models.length)]!;
      await model({
        cluster,
        random,
        expect,
        serial: ++this.#serial,
        sleep: (ms) => sleep(process, ms),
        crash: () => this.#crash(process),
      }).catch((error) => {
        if (error.name !== "ClusterError" && error.name !== "StoppedError") throw error;
      });
    }
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  async finish(): Promise<string | undefined> {
    const processes = [...this.#world.living.values()];
    this.#isOver = true;
    for (const process of processes) this.#repair(process);
    await sleep(processes[0]!, TIMES.leaseMs);
    return await checkContention(processes) ?? await checkPrefixes(processes) ??
      await checkMemory(processes) ??
      await checkClockJump(processes, this.#world.chance(0.5) ? 2 * HOUR_MS : -2 * HOUR_MS) ??
      await checkListAfterFailover(this.#world);
  }

  #crash(process: Process): void {
    if (this.#hasCrashed || this.#faultsEnded || this.#world.living.get(process.addr) !== process) {
      return;
    }
    this.#hasCrashed = true;
    this.#world.report(`crashes ${process.name} right after a commit`);
    restart(this.#world, process);
  }

  /** Applies the remedies that health recommends: synchronizes the clock and lifts the limit. */
  #repair(process: Process): void {
    synchronizeClocks(this.#world.living.values(), { targets: [process], toleranceMs: SKEW_MS });
    const runtime = runtimeOf(process)!;
    if (!runtime.state.stores?.some(({ name }) => name === "limited")) return;
    runtime.propose({ type: "configureStore", name: "limited", evict: false }).catch(() => {});
  }

  #modelsOf(partition: number): readonly ReturnType<Model>[] {
    if (!this.#models.has(partition)) {
      const prefix = `${++this.#serial}/`;
      this.#models.set(
        partition,
        MODELS.map((model) => model((name) => keyIn(partition, `${prefix}${name}/`), prefix)),
      );
    }
    return this.#models.get(partition)!;
  }
}

async function checkContention(processes: readonly Process[]): Promise<string | undefined> {
  let [updates, computed] = [0, 0];
  // Only requests that reach the leader take turns, and a connection may have been dead since a fault.
  await Promise.all(processes.map(({ cluster }) => cluster.store("last").set("hot", 0)));
  const { clock } = processes[0]!.sim;
  const startedMs = clock.now();
  const shares = await Promise.all(processes.map(async ({ cluster }) => {
    let own = 0;
    for (; updates < 8 * processes.length; updates++, own++) {
      await cluster.store<number>("last").update("hot", (n = 0) => n + 1);
    }
    return own;
  }));
  // A leader without followers may finish before any other request arrives.
  const isReplicated = processes[0]!.cluster.replicas("hot").length > 1;
  // A request that has waited for a lease loses its place in the queue.
  const roundMs = (clock.now() - startedMs) / updates * processes.length;
  if (isReplicated && roundMs < TIMES.leaseMs && Math.min(...shares) < 3) {
    return `contended updates are unfair: ${shares}`;
  }
  await Promise.all(
    processes.map((one) =>
      one.cluster.store("last").getOrSet("page", () => sleep(one, 50).then(() => ++computed))
    ),
  );
  return computed === 1 ? undefined : `getOrSet computed ${computed} times`;
}

async function checkMemory(processes: readonly Process[]): Promise<string | undefined> {
  const first = processes[0]!;
  const limited = first.cluster.store("last limited", { maxBytes: LIMIT_BYTES });
  const cache = first.cluster.store("last cache", { evict: "lru", maxBytes: LIMIT_BYTES });
  for (const store of [limited, cache]) await store.set("key", "x".repeat(LIMIT_BYTES));
  await first.cluster.store("unread").set("key", 1, { ttlMs: 1 });
  await sleep(first, SKEW_MS + 2 * TIMES.leaseMs);
  if (await limited.set("key", "x".repeat(2 * LIMIT_BYTES)).then(() => true, () => false)) {
    return "a full store grows";
  }
  const { name } =
    processes.find((process) =>
      ["last cache", "unread"].some((store) =>
        runtimeOf(process)!.data.replicas.usage.bytesOf(storeNamespace(store)) > 0
      )
    ) ?? {};
  return name && `${name} keeps an entry that has expired or exceeds its cache`;
}

async function checkClockJump(
  processes: readonly Process[],
  byMs: number,
): Promise<string | undefined> {
  const leader = processes.find(({ cluster }) => cluster.isLeader("session"));
  if (leader === undefined || processes.length < 3) return undefined;
  const store = leader.cluster.store("last");
  await store.set("session", 1, { ttlMs: HOUR_MS });
  await sleep(leader, TIMES.leaseMs);
  leader.sim.setWall(byMs);
  if (await store.get("session") !== 1) return "a leader's clock jump expired an entry";
  // A forward jump ends the lease, so the member may lead other keys afterwards.
  await sleep(leader, 3 * TIMES.leaseMs);
  const keys = Array.from({ length: PARTITIONS }, (_, partition) => keyIn(partition, "token"));
  await Promise.all(keys.map((key) => store.set(key, 1, { ttlMs: 1 })));
  await sleep(leader, SKEW_MS + TIMES.leaseMs);
  const tokens = await Promise.all(keys.map((key) => store.take(key)));
  if (tokens.includes(1)) return "a wrong clock keeps an expired entry";
  const unaware = processes.find(({ cluster }) =>
    !cluster.health.reasons.some((reason) => reason.startsWith(`the clock of ${leader.name} `))
  );
  return unaware && `the health of ${unaware.name} does not name the wrong clock`;
}
