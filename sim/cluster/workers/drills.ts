/**
 * Single faults in a healthy cluster. Only there is it certain that a task keeps its attempt, or is
 * freed in time.
 *
 * @module
 */
import { ClusterError } from "../../../cluster/coordination/errors.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import {
  type Queue,
  queue,
  type Task,
  type TaskHandler,
  type WorkOptions,
} from "../../../cluster/services/messaging.ts";
import { decodeCommand } from "../../../cluster/services/queues/core/commands.ts";
import type { SimClient } from "../clients/client.ts";
import type { Clients } from "../clients/clients.ts";
import { awaitHealthy } from "../clocks.ts";
import { keyIn, type Process, runtimeOf, TIMES } from "../process.ts";
import type { ClusterWorld } from "../world.ts";

const QUEUE = "drill";
const STALLED_AFTER_MS = 8_000;
const OPTIONS = { stalledAfterMs: STALLED_AFTER_MS };

class Drill {
  readonly world: ClusterWorld;
  readonly clients: Clients;
  readonly member: Process;
  readonly runs: Task<unknown>[] = [];
  readonly #finished = Promise.withResolvers<void>();

  constructor(clients: Clients) {
    const { world } = clients;
    this.world = world;
    this.clients = clients;
    this.member = [...world.living.values()][world.int(world.living.size)]!;
  }

  readonly handle = (task: Task<unknown>): Promise<void> => {
    this.runs.push(task);
    return this.#finished.promise;
  };

  /** The queue on a member that the drill has not harmed. */
  get tasks(): Queue<unknown> {
    return queue(this.world.living.values().find((one) => one !== this.member)!.cluster, QUEUE);
  }

  /** Starts a client with a worker. */
  work(handler: TaskHandler<unknown>, options: WorkOptions): SimClient {
    const client = this.clients.start();
    client.run((cluster) => cluster.queue(QUEUE).work(handler, options));
    return client;
  }

  /** Makes the members fail to send the commands that name a task, apart from its add. */
  loseCommands(id: string): void {
    for (const member of this.world.living.values()) {
      const { requests } = runtimeOf(member)!, run = requests.run.bind(requests);
      requests.run = (partition, operation, ...rest) =>
        operation.text?.includes(`"${id}"`) && decodeCommand(operation.text)?.type !== "add"
          ? Promise.reject(new ClusterError("unreachable", "The request was lost"))
          : run(partition, operation, ...rest);
    }
  }

  async start(host: "member" | "client"): Promise<void> {
    if (host === "client") this.work(this.handle, OPTIONS);
    else queue(this.member.cluster, QUEUE).work(this.handle, OPTIONS);
    await this.tasks.add(0, { backoffMs: 0 });
    while (this.runs.length === 0) await this.wait(100);
  }

  wait(ms: number): Promise<void> {
    const { time } = this.world;
    return new Promise((resolve) => void time.at(time.nowMs + ms, resolve));
  }

  async succeedsOnce(): Promise<boolean> {
    this.#finished.resolve();
    await this.wait(2 * TIMES.leaseMs);
    const { waiting, active } = await this.tasks.stats();
    return waiting + active === 0 && this.runs.length === 1;
  }
}

/** By the guarantee that each checks. */
const DRILLS: Readonly<Record<string, (drill: Drill) => Promise<boolean>>> = {
  async "a blocked member keeps its task"(drill) {
    const { world, member } = drill;
    await drill.start("member");
    world.pause(member, TIMES.leaseMs * (1.5 + 2 * world.random()), world.chance(0.3));
    await drill.wait(1.5 * STALLED_AFTER_MS);
    return await drill.succeedsOnce();
  },
  async "a member keeps its task through an outage"(drill) {
    const { world } = drill;
    await drill.start("member");
    const addrs = world.slots.map(({ addr }) => addr);
    const links = addrs.flatMap((from) =>
      addrs.filter((to) => to !== from).map((to) => [from, to] as const)
    );
    for (const link of links) world.cut(...link);
    await drill.wait(TIMES.leaseMs * (1.2 + world.random()));
    for (const link of links) world.reconnect(...link);
    await drill.wait(1.5 * STALLED_AFTER_MS);
    return await drill.succeedsOnce();
  },
  async "only the tasks that kill their process fail"(drill) {
    const { tasks } = drill;
    const add = (id: string) => tasks.add(0, { id, attempts: 2, backoffMs: 0 });
    for (const id of ["poison", "x", "y"]) await add(id);
    let client: SimClient | undefined, late: Promise<unknown> | undefined;
    for (let round = 0; round < 80; round++, await drill.wait(500)) {
      const { waiting, delayed, active } = await tasks.stats();
      if (waiting + delayed + active === 0) break;
      if (client?.sim.dead === false) continue;
      const own: SimClient = drill.work(async ({ id, attempt }) => {
        const kills = id.endsWith("poison");
        if (!kills && attempt === 2) late ??= add("late poison");
        await pause(own.sim.clock, kills ? 400 : 1_500);
        if (kills) own.kill();
      }, { concurrency: 3, stalledAfterMs: 2_000 });
      client = own;
    }
    const failed = (await Array.fromAsync(tasks.failed())).map(({ id }) => id);
    return failed.sort().join() === (await late ? "late poison,poison" : "poison");
  },
  async "a crash frees a task with the session"(drill) {
    await drill.start("member");
    drill.work(drill.handle, OPTIONS);
    drill.world.kill(drill.member);
    await drill.wait(STALLED_AFTER_MS);
    return drill.runs.length === 2;
  },
  async "a client keeps its task through a deploy"(drill) {
    const { world } = drill;
    await drill.start("client");
    const untilMs = world.time.nowMs + 1.5 * STALLED_AFTER_MS;
    for (const slot of world.slots) {
      if (world.time.nowMs > untilMs) break;
      world.end(world.living.get(slot.addr)!, "close");
      while (world.living.has(slot.addr)) await drill.wait(100);
      world.start(slot);
      await awaitHealthy(world);
    }
    await drill.wait(Math.max(0, untilMs - world.time.nowMs));
    return await drill.succeedsOnce();
  },
  async "an expired claim leaves the other claims of its worker alone"(drill) {
    const { tasks } = drill, lost = keyIn(0, "lost");
    drill.work(drill.handle, { ...OPTIONS, concurrency: 2 });
    drill.loseCommands(lost);
    for (const id of [lost, keyIn(0, "kept")]) {
      await tasks.add(0, { id, attempts: 1 });
      await drill.wait(0.8 * STALLED_AFTER_MS);
    }
    const { active, failed } = await tasks.stats();
    return active === 1 && failed === 1;
  },
  async "reconnects cost no attempt"(drill) {
    const { world, runs, tasks } = drill;
    const client = drill.work((task) => void runs.push(task), { ...OPTIONS, concurrency: 4 });
    await drill.wait(TIMES.leaseMs);
    for (let i = 0; i < 20; i++) {
      await tasks.add(0, { attempts: 1 });
      await drill.wait(4 * world.random() * world.network.latencyMs());
      client.disconnect();
      await drill.wait(300);
    }
    await drill.wait(STALLED_AFTER_MS / 2);
    return runs.length === 20;
  },
};

/** A drain can leave all data on one member, whose crash is then more than a single fault. */
async function undoDrains(world: ClusterWorld): Promise<void> {
  for (const process of world.living.values()) {
    if (process.cluster.self.weight === process.weight) continue;
    process.drained = undefined;
    await process.cluster.updateSelf({ weight: process.weight });
    await awaitHealthy(world);
  }
}

/** Runs a random drill. @returns A violation. */
export async function runDrill(clients: Clients): Promise<string | undefined> {
  const { world } = clients;
  await undoDrains(world);
  const drills = Object.entries(DRILLS);
  const [guarantee, run] = drills[world.int(drills.length)]!;
  world.report(`drills: ${guarantee}`);
  return await run(new Drill(clients)) ? undefined : `expected that ${guarantee}`;
}
