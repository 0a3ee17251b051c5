import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { Losses } from "../losses.ts";
import { type Process, sleep } from "../process.ts";
import type { Workload } from "../scenario.ts";
import { isFull } from "../store/budget.ts";
import { type Kind, KINDS } from "./holders.ts";
import { BULLMQ_PARTITION, MIB } from "./invariants.ts";
import { jobBytesOf, type JobQueue } from "./job_queue.ts";
import { DOOMED, type Site } from "./site.ts";

/** A string that may be stored. */
interface Item {
  readonly kind: Kind;
  readonly key: string;
  readonly text: string;
  readonly partition: number;
  outcome: "unknown" | "acknowledged" | "refused";
  isLost: boolean;
}

const isExpectedFailure = (error: unknown) =>
  ["ClusterError", "StoppedError"].includes((error as Error).name) ||
  (error as { code?: string }).code === "ECONNREFUSED";

/**
 * Fills the budget through all modules during the faults, while every job and task fails. Afterwards
 * all that was acknowledged must be there, and deleting it must make the cluster healthy.
 */
export class Flood implements Workload {
  readonly #site: Site;
  readonly #losses: Losses;
  readonly #items: Item[] = [];
  readonly #maxItemBytes: number;
  readonly #maxErrorBytes: number;
  readonly #queues: { readonly jobs: JobQueue; readonly close: () => Promise<void> }[] = [];
  readonly #writes = new Map<Process, number>();
  #unsettled: string | undefined = "the flood has not ended";
  #faultsEnded = false;

  constructor(site: Site) {
    const { world, invariants } = this.#site = site;
    this.#losses = new Losses(world.living);
    const scaleBytes = Math.min(invariants.budgetBytes, 2 * MIB);
    this.#maxItemBytes = scaleBytes / 12;
    this.#maxErrorBytes = scaleBytes / site.pick([64, 256]);
    invariants.itemBytes = jobBytesOf(this.#maxItemBytes, this.#maxErrorBytes);
    this.#startQueue();
  }

  committed(state: State): void {
    for (const partition of this.#losses.committed(state)) {
      for (const item of this.#items) item.isLost ||= item.partition === partition;
      if (partition !== BULLMQ_PARTITION) continue;
      this.#queues.at(-1)!.jobs.isLost = true;
      this.#startQueue();
    }
  }

  async run(process: Process, random: Prng): Promise<void> {
    const { world } = this.#site;
    for (;;) {
      await sleep(process, random() * 100 * world.slots.length);
      if (process.closing || this.#faultsEnded) return;
      this.#writes.set(process, 1);
      await this.#write(process, this.#site.pick(KINDS), random() ** 2 * this.#maxItemBytes);
      this.#writes.delete(process);
    }
  }

  killed(process: Process): void {
    this.#writes.delete(process);
  }

  endFaults(): void {
    this.#faultsEnded = true;
    this.#recover().then(
      () => this.#unsettled = undefined,
      (error) => this.#site.world.fail(`the flood's data could not be removed: ${error.stack}`),
    );
  }

  unsettled(): string | undefined {
    return this.#unsettled;
  }

  async #write(process: Process, kind: Kind, bytes: number): Promise<void> {
    const site = this.#site, key = `item${this.#items.length}`;
    const holder = site.application(process).holder(kind, DOOMED);
    const item: Item = {
      kind,
      key,
      text: site.text(key, bytes),
      partition: holder.partitionOf(key),
      outcome: "unknown",
      isLost: false,
    };
    this.#items.push(item);
    try {
      await holder.put(key, item.text);
      item.outcome = "acknowledged";
    } catch (error) {
      if (!isExpectedFailure(error)) throw error;
      if (isFull(error)) site.world.count(`full-${kind}`);
      if ((error as { outcome?: string }).outcome === "not-done") item.outcome = "refused";
    }
  }

  #startQueue(): void {
    const site = this.#site, { world } = site;
    const jobs = site.jobQueue(`mail${this.#queues.length}`);
    const close = jobs.work(() => {
      if (this.#faultsEnded) return { result: "sent" };
      const error = site.text("error", world.random() * this.#maxErrorBytes);
      return world.chance(0.3) ? { error, log: error } : { error };
    }, { concurrency: 2 });
    const produce = async () => {
      while (!this.#faultsEnded && !jobs.isLost) {
        const backoff = site.pick([0, 500, 3_000]);
        const text = site.text("data", world.random() ** 3 * this.#maxItemBytes / 4);
        await jobs.add(text, { attempts: 3, backoff, removeOnComplete: true });
        await site.sleep(world.random() * 300);
      }
    };
    const produced = produce().catch((error) => world.fail(`an add failed: ${error}`));
    this.#queues.push({ jobs, close: () => produced.then(close) });
  }

  async #recover(): Promise<void> {
    const site = this.#site, { world } = site;
    this.#unsettled = "writes of the flood are in progress";
    await site.until(Infinity, () => {
      const isUp = site.members.length === world.slots.length &&
        site.members.every(({ sim }) => sim.awake);
      return (!isUp || this.#writes.size > 0) && "members are down";
    });
    this.#unsettled = "the flood's data cannot be read and deleted";
    await Promise.all(this.#items.map((item) => this.#remove(item)));
    this.#unsettled = "jobs do not succeed although their cause of failure is gone";
    await site.until(Infinity, async () => {
      const { jobs } = this.#queues.at(-1)!;
      await jobs.enqueueAll("failed");
      return jobs.pending.size > 0 && "jobs are pending";
    });
    for (const { jobs, close } of this.#queues) {
      await close();
      await jobs.obliterate();
    }
  }

  async #remove(item: Item): Promise<void> {
    const site = this.#site, { world } = site, { kind, key } = item;
    const holder = site.application().holder(kind, DOOMED);
    const retried = async <T>(call: () => Promise<T>): Promise<T> => {
      for (;; await site.sleep(500)) {
        try {
          return await call();
        } catch (error) {
          if (isFull(error) || !isExpectedFailure(error)) throw error;
        }
      }
    };
    let text = await retried(() => holder.get(key));
    const isRight = text === undefined
      ? item.outcome !== "acknowledged" || item.isLost
      : item.outcome !== "refused" && text === item.text;
    world.count("operations");
    if (!item.isLost || item.outcome !== "acknowledged") world.count("checked");
    if (!isRight) {
      world.fail(`${key} of ${kind} was ${item.outcome}, and has ${text?.length} characters`);
    }
    while (text !== undefined) {
      await retried(() => holder.delete(key));
      text = await retried(() => holder.get(key));
      if (text !== undefined) await site.sleep(200);
    }
  }
}
