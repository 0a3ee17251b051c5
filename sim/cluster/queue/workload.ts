import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { type Queue, queue, type Task } from "../../../cluster/services/messaging.ts";
import type { SimClient } from "../clients/client.ts";
import { Losses } from "../losses.ts";
import { keyIn, partitionOf, PARTITIONS, type Process, sleep } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { DOOMED_ATTEMPTS, type Entry, Ledger, type Run } from "./ledger.ts";

type Producer = Pick<Queue<string>, "add" | "retry" | "remove">;

const KEYS = 3;
const TIMEOUT_MS = 2_500;
/** Delayed tasks wait for clocks that were set back. */
const SETTLE_MS = 45_000;

/** Producers, workers and operators of one queue. Some members never call `queue`, and still lead its tasks. */
export class QueueWorkload implements Workload {
  readonly #world: ClusterWorld;
  readonly #ledger: Ledger;
  readonly #losses: Losses;
  readonly #queues = new Map<Process, Queue<string>>();
  /** The keys of a lost partition are replaced by unused ones. */
  #keys: string[];
  #clientCalls = 0;
  #faultsEnded = false;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#ledger = new Ledger(world);
    this.#losses = new Losses(world.living);
    this.#keys = Array.from({ length: KEYS }, (_, i) => keyIn(world.int(PARTITIONS), `key${i}-`));
  }

  committed(state: State): void {
    for (const partition of this.#losses.committed(state)) {
      this.#world.report(`retires the tasks of partition ${partition}, which was lost`);
      for (const entry of this.#ledger.entries.values()) {
        entry.isLost ||= entry.partition === partition;
      }
      this.#keys = this.#keys.map((key) =>
        partitionOf(key) === partition ? keyIn(partition, `${key}-`) : key
      );
    }
  }

  attach(process: Process, random: Prng): void {
    if (process.name !== "b" && random() < 0.25) return;
    const tasks = queue<string>(process.cluster, "tasks");
    this.#queues.set(process, tasks);
    if (process.name === "b" || random() < 0.7) this.#work(process, tasks, random);
  }

  async run(process: Process, random: Prng): Promise<void> {
    const tasks = this.#queues.get(process);
    while (tasks !== undefined && !process.closing && !this.#faultsEnded) {
      const call = this.#call(process, tasks, random);
      this.#world.call(process, "a queue's call", () => call);
      await sleep(process, random() * 1_000);
    }
  }

  /** Adds a client to the producers and operators. */
  runOn(client: SimClient): void {
    client.run(async (cluster) => {
      const tasks = cluster.queue<string>("tasks");
      for (; !this.#faultsEnded; await sleep(client, client.random() * 1_000)) {
        this.#clientCalls++;
        void this.#call(client, tasks, client.random).catch((error) => {
          if (error.name !== "ClusterError") this.#world.fail(`a client's call failed: ${error}`);
        }).then(() => this.#clientCalls--);
      }
    });
  }

  unsettled(): string | undefined {
    return this.#clientCalls > 0 ? "a client waits for a queue's call" : undefined;
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  async finish(): Promise<string | undefined> {
    const world = this.#world;
    const process = [...world.living.values()].find(({ name }) => name === "b")!;
    const tasks = this.#queues.get(process)!;
    for (const untilMs = world.time.nowMs + SETTLE_MS;; await sleep(process, 500)) {
      const { waiting, delayed, active } = await tasks.stats();
      if (waiting + delayed + active === 0) break;
      if (world.time.nowMs > untilMs) {
        return `${waiting}, ${delayed} and ${active} tasks stay waiting, delayed and active`;
      }
    }
    const failed = new Map((await Array.fromAsync(tasks.failed())).map((task) => [task.id, task]));
    for (const { id, add, removal, isDoomed, isLost, runs } of this.#ledger.entries.values()) {
      const isDone = runs.some(({ outcome }) => outcome === "done");
      world.count("operations");
      // A task that ended before its partition was lost has passed all checks.
      if (!isLost || isDone || add === "refused" || removal === "done") world.count("checked");
      if (isLost) continue;
      if (failed.has(id)) {
        if (isDoomed && removal !== "done" && failed.get(id)!.attempts === DOOMED_ATTEMPTS) {
          continue;
        }
        return `${id} is wrongly kept as failed`;
      }
      if (add === "acknowledged" && removal === "none" && !isDone) return `${id} was lost`;
    }
    return undefined;
  }

  /** Starts a worker and replaces it at random intervals, with or without draining it. */
  #work(process: Process, tasks: Queue<string>, random: Prng): void {
    const release = new AbortController();
    const handle = (task: Task<string>) => this.#handle(process, task, release.signal, random);
    const worker = tasks.work(handle, {
      concurrency: 1 + Math.floor(random() * 4),
      timeoutMs: TIMEOUT_MS,
      stalledAfterMs: 300,
    });
    process.sim.clock.setTimer(random() * 20_000, () => {
      if (process.closing || this.#faultsEnded) return;
      void worker.close({ signal: release.signal });
      if (random() < 0.5) release.abort();
      this.#work(process, tasks, random);
    });
  }

  async #handle(
    process: Process,
    task: Task<string>,
    released: AbortSignal,
    random: Prng,
  ): Promise<void> {
    const world = this.#world;
    const { id, data, attempt, token, signal } = task;
    const entry = this.#ledger.entries.get(id)!;
    const { session } = process.strategy!;
    const { clock } = process.sim;
    const timeoutMs = clock.now() + TIMEOUT_MS;
    const isGivenUp = () => released.aborted || clock.now() >= timeoutMs;
    const run: Run = { process, session, attempt, token, signal, isGivenUp, outcome: "running" };
    world.report(
      `runs ${id} of ${entry.key} on ${process.name}: attempt ${attempt}, token ${token}`,
    );
    world.fail(data === `data of ${id}` ? this.#ledger.start(entry, run) : `${id} has ${data}`);
    await sleep(process, this.#faultsEnded ? 1 : random() ** 6 * 1.2 * TIMEOUT_MS);
    const fails = entry.isDoomed || (!this.#faultsEnded && random() < 0.15);
    const isReleased = signal.aborted || (fails && process.closing);
    run.outcome = isReleased ? "interrupted" : fails ? "failed" : "done";
    if (fails) throw new Error("the task failed");
  }

  #call(process: Process | SimClient, tasks: Producer, random: Prng): Promise<unknown> {
    return random() < 0.85 ? this.#burst(process, tasks, random) : this.#operate(tasks, random);
  }

  /** Adds tasks of one key, or of none, without awaiting each. */
  #burst(process: Process | SimClient, tasks: Producer, random: Prng): Promise<unknown> {
    const { entries } = this.#ledger;
    const key = random() < 0.6 ? this.#keys[Math.floor(random() * KEYS)] : undefined;
    const line = [...entries.values()].filter((one) =>
      one.key === key && one.add === "acknowledged"
    );
    return Promise.all(Array.from({ length: 1 + Math.floor(random() * 3) }, async (_, i) => {
      if (i > 0) await sleep(process, random() * 40);
      const [id, isDoomed] = [`task${entries.size}`, random() < 0.1];
      const entry: Entry = {
        id,
        key,
        partition: partitionOf(key ?? id),
        isDoomed,
        predecessors: key === undefined ? [] : [...line],
        runs: [],
        add: "unknown",
        removal: "none",
        isRetried: false,
        overtakenBy: undefined,
        isLost: key !== undefined && !this.#keys.includes(key),
      };
      entries.set(id, entry);
      line.push(entry);
      const attempts = isDoomed ? DOOMED_ATTEMPTS : 1_000;
      const delayMs = random() < 0.1 ? random() * 1_000 : 0;
      try {
        await tasks.add(`data of ${id}`, { id, key, attempts, delayMs, backoffMs: 20 });
        entry.add = "acknowledged";
      } catch (error) {
        if ((error as { outcome?: string }).outcome === "not-done") entry.add = "refused";
        throw error;
      }
    }));
  }

  /** Retries or removes a recent task. */
  async #operate(tasks: Producer, random: Prng): Promise<void> {
    const { entries } = this.#ledger;
    const entry = entries.get(`task${entries.size - 1 - Math.floor(random() * 10)}`);
    if (entry === undefined || entry.removal !== "none") return;
    if (entry.isDoomed) {
      entry.isRetried = true;
      return void await tasks.retry(entry.id);
    }
    entry.removal = "unknown";
    entry.removal = await tasks.remove(entry.id) ? "done" : "none";
  }
}
