import { awaitedMembers } from "../../../cluster/coordination/core/replicas/recovery.ts";
import type { MemberId, State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { storeNamespace } from "../../../cluster/store/core/keys.ts";
import { Losses } from "../losses.ts";
import { partitionOf, PARTITIONS, type Process, replicaOf, sleep, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import type { SiteLoss } from "./site_loss.ts";

const STORE = "orders";

/**
 * Writes on both sides of a recovery. The successor must keep its own writes and those from before
 * the outage. A member must not give up the later writes of the old cluster by itself.
 */
export class ForkedWrites implements Workload {
  readonly #world: ClusterWorld;
  readonly #site: SiteLoss;
  readonly #losses: Losses;
  readonly #owed = new Set<string>();
  /** The incarnations that hold a write which the old cluster accepted after the recovery. */
  readonly #holders = new Set<MemberId>();
  /** The incarnations for whose replicas the successor has waited. */
  readonly #awaited = new Set<MemberId>();
  /** By partition. */
  readonly #lossCounts: number[] = new Array(PARTITIONS).fill(0);
  #serial = 0;
  #isOver = false;

  constructor(world: ClusterWorld, site: SiteLoss) {
    this.#world = world;
    this.#site = site;
    this.#losses = new Losses(world.living);
  }

  committed(state: State, process: Process): void {
    const { name, addr, strategy } = process;
    if (this.#isCutOff(process)) return;
    for (const partition of this.#losses.committed(state)) {
      this.#lossCounts[partition]!++;
      for (const key of this.#owed) if (partitionOf(key) === partition) this.#owed.delete(key);
    }
    if (
      state.members.some(({ session }) => session) && state.partitions.some((one) => one.recovering)
    ) {
      for (const { id } of awaitedMembers(state)) this.#awaited.add(id);
    }
    const member = strategy?.member ?? "";
    if (this.#holders.has(member) && !this.#site.rejoined.has(addr) && !this.#awaited.has(member)) {
      this.#world.fail(`${name} gives up the old cluster's writes by itself`);
    }
  }

  async run(process: Process, random: Prng): Promise<void> {
    while (!process.closing && !this.#isOver && !process.cluster.health.failed) {
      this.#write(process, `${this.#serial++}`).catch(() => {});
      await sleep(process, random() * 500);
    }
  }

  async finish(): Promise<string | undefined> {
    this.#isOver = true;
    await this.#world.wait(2 * TIMES.leaseMs);
    const owed = [...this.#owed];
    for (const { cluster, name } of this.#world.living.values()) {
      const values = await Promise.all(owed.map((key) => cluster.store(STORE).get(key)));
      const lost = owed.find((_, i) => values[i] !== true);
      if (lost !== undefined) return `the acknowledged write ${lost} is lost on ${name}`;
    }
    this.#world.count("checked", owed.length);
    return undefined;
  }

  async #write(process: Process, key: string): Promise<void> {
    const world = this.#world, lossCount = this.#lossCounts[partitionOf(key)];
    const wasGivenUp = world.isGivenUp(process);
    await process.cluster.store(STORE).set(key, true);
    world.count("operations");
    if (!this.#isCutOff(process)) {
      if (lossCount === this.#lossCounts[partitionOf(key)]) this.#owed.add(key);
    } else if (wasGivenUp) {
      world.count("forked");
      for (const holder of world.living.values()) {
        const entry = replicaOf(holder, partitionOf(key))?.replica.entries.peek(
          storeNamespace(STORE) + key,
        );
        if (entry?.text) this.#holders.add(holder.strategy!.member);
      }
    }
  }

  #isCutOff(process: Process): boolean {
    return this.#world.isGivenUp(process) || this.#world.remoteSite.has(process.addr);
  }
}
