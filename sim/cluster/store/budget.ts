import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { queue } from "../../../cluster/services/messaging.ts";
import { exclusive } from "../../../cluster/services/objects/mod.ts";
import type { Replicas } from "../../../cluster/store/server/replicas.ts";
import { synchronizeClocks } from "../clocks.ts";
import { Losses } from "../losses.ts";
import {
  keyIn,
  partitionOf,
  PARTITIONS,
  type Process,
  runtimeOf,
  sleep,
  TIMES,
} from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

/** The smallest `maxDataBytes`. Half of the members have 1.5 times as much. */
const BUDGET_BYTES = 65_536;
const VALUE_BYTES = 4_000;
/** Repairs may take a member to half of its process's memory, and writes in flight add to that. */
const REPAIR_SHARE = 1.6;
const IN_FLIGHT_SHARE = 0.5;
const SKEW_MS = 2_000;

const valueOf = (key: string) => key.padEnd(VALUE_BYTES, ".");
const keptOn = ({ cluster }: Process) => cluster.store<string>("kept");
const cacheOn = ({ cluster }: Process) => cluster.store<string>("cache", { evict: "lru" });

/** The replicas of a member that has started. */
export const replicasOf = (process: Process): Replicas => runtimeOf(process)!.data.replicas;
/** Whether a write was refused for lack of memory. */
export const isFull = (error: unknown): boolean =>
  (error as { readonly reason?: string })?.reason === "full";

/** Fills the members' memory budgets. Memory stays bounded, and only caches and expired entries are lost. */
export class Budget implements Workload {
  readonly #world: ClusterWorld;
  readonly #losses: Losses;
  /** Acknowledged keys without a TTL. */
  readonly #kept = new Set<string>();
  readonly #lossCounts: number[] = Array(PARTITIONS).fill(0);
  /** The budget of each running process, in bytes. */
  readonly #running = new Map<Process, number>();
  #serial = 0;
  #faultsEnded = false;
  #isOver = false;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#losses = new Losses(world.living);
  }

  options(): { maxDataBytes: number } {
    return { maxDataBytes: BUDGET_BYTES * (this.#world.chance(0.5) ? 1 : 1.5) };
  }

  committed(state: State, process: Process): void {
    const { data } = runtimeOf(process) ?? {};
    if (data) data.budget.processLimitBytes = () => 2 * REPAIR_SHARE * data.replicas.maxBytes;
    for (const partition of this.#losses.committed(state)) {
      this.#lossCounts[partition]!++;
      for (const key of this.#kept) if (partitionOf(key) === partition) this.#kept.delete(key);
    }
  }

  killed(process: Process): void {
    this.#running.delete(process);
  }

  checkInvariants(): string | undefined {
    for (const [process, limitBytes] of this.#running) {
      const { usage, maxBytes } = replicasOf(process);
      if (usage.pinnedBytes > limitBytes) {
        return `${process.name} holds ${usage.pinnedBytes} bytes with a budget of ${maxBytes}`;
      }
    }
    return undefined;
  }

  async run(process: Process, random: Prng): Promise<void> {
    const { usage, maxBytes } = replicasOf(process);
    // A disk is loaded in full, also after a restart with a smaller budget.
    const loadedBytes = this.#world.disks === undefined ? 0 : usage.pinnedBytes;
    const limitBytes = Math.max(REPAIR_SHARE * maxBytes, loadedBytes) + IN_FLIGHT_SHARE * maxBytes;
    this.#running.set(process, limitBytes);
    if (process.sim.awake) process.sim.setWall(-random() * SKEW_MS);
    for (;;) {
      await sleep(process, this.#faultsEnded ? TIMES.leaseMs : random() ** 2 * 400);
      if (process.closing || this.#isOver) return;
      await (this.#faultsEnded ? this.#repair(process) : this.#operate(process, random)).catch(
        (error) => {
          if (isFull(error)) this.#world.fail(`a read or delete failed: ${error.message}`);
          else if (error.name !== "ClusterError" && error.name !== "StoppedError") throw error;
        },
      );
    }
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  async finish(): Promise<string | undefined> {
    this.#isOver = true;
    const processes = [...this.#world.living.values()];
    const first = processes[0]!;
    await sleep(first, 2 * TIMES.leaseMs);
    await keptOn(first).clear();
    await sleep(first, TIMES.leaseMs);
    return await checkEviction(processes) ?? await checkRefusal(processes);
  }

  async #operate(process: Process, random: Prng): Promise<void> {
    const draw = random();
    const kept = [...this.#kept];
    const key = draw < 0.3 && kept.length > 0
      ? kept[Math.floor(random() * kept.length)]!
      : `${++this.#serial}`;
    const lossCount = this.#lossCounts[partitionOf(key)];
    const isIntact = () => lossCount === this.#lossCounts[partitionOf(key)];
    const expect = (holds: boolean, violation: string) => {
      this.#world.count("operations");
      if (!isIntact()) return;
      this.#world.count("checked");
      if (!holds) this.#world.fail(`${violation} on ${process.name}`);
    };
    if (this.#kept.has(key)) {
      if (draw < 0.1) this.#kept.delete(key);
      const value = await (draw < 0.1 ? keptOn(process).take(key) : keptOn(process).get(key));
      const isTaken = draw >= 0.1 && !this.#kept.has(key);
      // The store may be cleared after the fault phase.
      return expect(
        value === valueOf(key) || isTaken || this.#faultsEnded,
        `entry ${key} was lost`,
      );
    }
    const store = draw < 0.55 ? cacheOn(process) : keptOn(process);
    const isKept = draw >= 0.7;
    const ttlMs = isKept || draw < 0.55 ? Infinity : 2_000 * random() + 1;
    const error = await store.set(key, valueOf(key), { ttlMs }).catch((error) => error);
    if (error !== undefined && !isFull(error)) throw error;
    if (error !== undefined) this.#world.count("refused");
    else if (isKept && isIntact()) this.#kept.add(key);
    const value = await store.get(key);
    if (error?.outcome === "not-done") expect(value === undefined, "a refused write is stored");
    else expect((value ?? valueOf(key)) === valueOf(key), "a read has a wrong value");
  }

  /** Applies the remedies that health recommends: deletes data and synchronizes the clock. */
  async #repair(process: Process): Promise<void> {
    synchronizeClocks(this.#world.living.values(), { targets: [process], toleranceMs: SKEW_MS });
    if (replicasOf(process).usage.pinnedBytes > BUDGET_BYTES / 2) await keptOn(process).clear();
  }
}

/** Checks that a cache accepts all writes and is evicted down to each member's budget. */
async function checkEviction(processes: readonly Process[]): Promise<string | undefined> {
  const first = processes[0]!;
  for (let i = 0; i < 15 * processes.length; i++) {
    await cacheOn(first).set(keyIn(i % PARTITIONS, `last ${i}/`), valueOf(""));
  }
  await sleep(first, 2 * TIMES.leaseMs);
  const above = processes.find((one) => replicasOf(one).usage.dataBytes > replicasOf(one).maxBytes);
  return above && `the cache keeps ${above.name} above its budget`;
}

/**
 * Checks that a partition rejects writes soon after a replica fills, and not before, while locks
 * and deletes keep working.
 */
async function checkRefusal(processes: readonly Process[]): Promise<string | undefined> {
  const first = processes[0]!;
  const store = keptOn(first);
  const fullest = () => fullestOf(processes);
  const keys: string[] = [];
  for (;;) {
    const key = keyIn(0, `last ${keys.length}/`);
    const error = await store.set(key, valueOf(key)).catch((error) => error);
    if (isFull(error)) break;
    if (error !== undefined) throw error;
    if (fullest() > 1.25) return "writes are accepted although a replica is full";
    keys.push(key);
    await sleep(first, 200); // for the commit index and the pressure report to arrive
  }
  if (fullest() < 1) return `a write was refused at ${fullest()} of the budget`;
  if (!first.cluster.health.reasons.some((reason) => reason.includes("memory budget"))) {
    return "health does not name the full budget";
  }
  const violation = await checkReserve(processes);
  if (violation !== undefined) return violation;
  await Promise.all(
    Array.from({ length: 8 }, (_, i) => exclusive(first.cluster, `${i}`, () => {})),
  );
  for (const key of keys) {
    if (await store.take(key) !== valueOf(key)) return `a full member lost ${key}`;
  }
  await sleep(first, TIMES.leaseMs);
  await store.set(keys[0]!, valueOf(""));
  return undefined;
}

/** Checks that a full member accepts the writes of small stores and queues, until they have used up its reserve. */
async function checkReserve(processes: readonly Process[]): Promise<string | undefined> {
  const last = processes.at(-1)!;
  const key = keyIn(0, "small");
  const isRefused = (write: Promise<unknown>) =>
    write.then(() => false, (error) => isFull(error) || Promise.reject(error));
  const startShare = fullestOf(processes);
  if (await isRefused(last.cluster.store("small").set(key, 1))) {
    return `a small store was refused at ${startShare} of the budget`;
  }
  if (await isRefused(queue(last.cluster, "small").add(1, { id: key }))) {
    return `a small queue was refused at ${fullestOf(processes)} of the budget`;
  }
  for (let i = 0; !await isRefused(last.cluster.store(`small ${i}`).set(key, 1)); i++) {
    await sleep(last, 200);
    if (fullestOf(processes) > startShare + 0.3) return "small stores grow beyond the reserve";
  }
  const endShare = fullestOf(processes);
  return endShare < 1.2 ? `the reserve ended at ${endShare} of the budget` : undefined;
}

/** The largest share of its budget that any member uses. */
export function fullestOf(processes: readonly Process[]): number {
  return Math.max(
    ...processes.map(replicasOf).map(({ usage, maxBytes }) => usage.pinnedBytes / maxBytes),
  );
}
