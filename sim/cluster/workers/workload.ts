import type { State } from "../../../cluster/coordination/core/state.ts";
import { announceExit } from "../../../cluster/coordination/exits.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { queue, type Task, type WorkOptions } from "../../../cluster/services/messaging.ts";
import { SimClient } from "../clients/client.ts";
import type { Clients } from "../clients/clients.ts";
import { Losses } from "../losses.ts";
import { partitionOf, type Process, runtimeOf, sleep } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { runDrill } from "./drills.ts";

const QUEUE = "tasks";
const CLIENTS = 2;
const MAX_TASK_MS = 8_000;
/** A process that was suspended needs this long to notice that its leases have expired. */
const RESUME_MS = 120;
const SETTLE_MS = 25_000;

interface Run extends Pick<Task<unknown>, "signal" | "token"> {
  readonly host: Process | SimClient;
  /** Until then no leader may take the task, unless the host exits. */
  readonly reservedUntilMs: number;
  outcome: "running" | "done" | "aborted";
}

interface Entry {
  readonly runs: Run[];
  isAcknowledged: boolean;
  /** Nothing is guaranteed for a task whose partition has lost all replicas. */
  isLost: boolean;
}

/** Tasks that outlast the leases on their claims, on members and on clients that have faults of their own. */
export class WorkersWorkload implements Workload {
  readonly #world: ClusterWorld;
  readonly #losses: Losses;
  readonly #entries = new Map<string, Entry>();
  readonly #clients: Clients;
  readonly #running: SimClient[];
  #faultsEnded = false;

  constructor(clients: Clients) {
    const { world } = clients;
    this.#clients = clients;
    this.#world = world;
    this.#losses = new Losses(world.living);
    this.#running = Array.from({ length: CLIENTS }, () => this.#startClient());
    world.after(2_000, () => this.#injectFault());
  }

  committed(state: State): void {
    for (const partition of this.#losses.committed(state)) {
      this.#world.report(`retires the tasks of partition ${partition}, which was lost`);
      for (const [id, entry] of this.#entries) entry.isLost ||= partitionOf(id) === partition;
    }
  }

  attach(process: Process): void {
    queue(process.cluster, QUEUE).work(...this.#workerOn(process));
  }

  async run(process: Process, random: Prng): Promise<void> {
    while (!process.closing && !this.#faultsEnded) {
      const id = `task${this.#entries.size}`;
      const entry: Entry = { runs: [], isAcknowledged: false, isLost: false };
      this.#entries.set(id, entry);
      this.#world.call(process, "add", async (cluster) => {
        await queue(cluster, QUEUE).add(0, { id, attempts: 1_000, backoffMs: 0 });
        entry.isAcknowledged = true;
      });
      await sleep(process, random() * 2_000);
    }
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  async finish(): Promise<string | undefined> {
    const world = this.#world;
    const process = world.living.values().next().value!;
    for (const untilMs = world.time.nowMs + SETTLE_MS;; await sleep(process, 500)) {
      const stats = await queue(process.cluster, QUEUE).stats();
      if (Object.values(stats).every((count) => count === 0)) break;
      if (world.time.nowMs > untilMs) return `tasks remain: ${JSON.stringify(stats)}`;
    }
    for (const [id, { runs, isAcknowledged, isLost }] of this.#entries) {
      const isDone = runs.some(({ outcome }) => outcome === "done");
      world.count("operations");
      if (!isLost || isDone) world.count("checked");
      if (isAcknowledged && !isLost && !isDone) return `${id} was lost`;
    }
    for (const client of this.#running) client.kill();
    return await runDrill(this.#clients);
  }

  #startClient(): SimClient {
    const client = this.#clients.start();
    client.run((cluster) => cluster.queue(QUEUE).work(...this.#workerOn(client)));
    return client;
  }

  #workerOn(host: Run["host"]): [(task: Task<unknown>) => Promise<void>, WorkOptions] {
    const world = this.#world;
    const stalledAfterMs = 1_000 + world.int(3_000);
    // A client's lease runs from its request, and the response may have taken half of it.
    const reservedMs = host instanceof SimClient ? stalledAfterMs / 2 : stalledAfterMs;
    const handle = async ({ id, token, signal }: Task<unknown>) => {
      const { runs, isLost } = this.#entries.get(id)!;
      const reservedUntilMs = world.time.nowMs + reservedMs;
      const run: Run = { host, token, signal, reservedUntilMs, outcome: "running" };
      world.report(`${runs.length > 0 ? "repeats" : "runs"} ${id} on ${host.name}: token ${token}`);
      const violation = runs.length > 0 && !isLost && this.#checkRepeat(runs.at(-1)!, run);
      if (violation) world.fail(`${host.name} runs ${id} ${violation}`);
      runs.push(run);
      await pause(host.sim.clock, this.#faultsEnded ? 1 : world.random() ** 2 * MAX_TASK_MS);
      run.outcome = signal.aborted ? "aborted" : "done";
    };
    return [handle, { concurrency: 2 + world.int(4), stalledAfterMs }];
  }

  #checkRepeat(previous: Run, next: Run): string | undefined {
    const { host, signal, outcome, reservedUntilMs } = previous;
    const { nowMs } = this.#world.time;
    if (next.token <= previous.token) return "with an old token";
    if (host.sim.dead || outcome === "aborted") return undefined;
    if (outcome === "running" && !signal.aborted && nowMs >= host.pausedUntilMs + RESUME_MS) {
      return `before ${host.name} has aborted it`;
    }
    const isClosing = "closing" in host && host.closing;
    return nowMs < reservedUntilMs && !isClosing ? `before ${host.name} has stalled` : undefined;
  }

  #injectFault(): void {
    const world = this.#world;
    const index = world.int(CLIENTS);
    const client = this.#running[index]!;
    // These two faults often outlast a lease.
    const [draw, ms] = [world.random(), world.int(6_000)];
    if (draw < 0.25) {
      world.report(`blocks ${client.name} for ${ms}`);
      client.pause(ms, world.chance(0.5));
    } else if (draw < 0.5) this.#clients.unplug(client, ms, world.chance(0.5), world.slots);
    else if (draw < 0.8) this.#clients.injectFault(client);
    else if (draw < 0.95) {
      world.report(`replaces ${client.name}`);
      client.kill();
      this.#running[index] = this.#startClient();
    } else this.#exitMember();
    world.after(world.int(3_000), () => this.#injectFault());
  }

  #exitMember(): void {
    const world = this.#world;
    const process = [...world.living.values()][world.int(world.living.size)];
    const runtime = process && runtimeOf(process);
    if (!runtime || process.closing || !process.sim.awake) return;
    world.report(`exits ${process.name}`);
    process.closing = true;
    announceExit(runtime);
    // Other exit listeners block it meanwhile.
    world.pause(process, 200, false);
    world.time.at(world.time.nowMs + 100, () => world.kill(process));
  }
}
