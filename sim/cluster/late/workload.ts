import type { ClusterClient } from "../../../cluster/client/client.ts";
import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Held } from "../../../cluster/coordination/leaderships.ts";
import { exclusive } from "../../../cluster/services/jobs/mod.ts";
import { objects } from "../../../cluster/services/objects/mod.ts";
import type { SimClient } from "../clients/client.ts";
import type { Clients } from "../clients/clients.ts";
import { Losses } from "../losses.ts";
import { partitionOf, type Process, sleep } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { type LateRequest, LateRequests } from "./late_requests.ts";
import { CELL, type Cell, type Trial, TRIALS } from "./trials.ts";

const SHARED_LOCK = "shared lock";
const LOCK_LEASE_MS = 3_000;
/** A process that has resumed needs this long to notice that its lease has expired. */
const RESUME_MS = 120;
const EXPECTED_ERRORS = ["ClusterError", "StoppedError"];

interface Holder {
  readonly process: SimClient | Process;
  readonly held: Held;
}

/** Runs the trials at random under faults, and all of them afterwards. Meanwhile clients and members compete for a lock. */
export class LateWorkload implements Workload {
  readonly finishMs = 300_000;
  readonly #world: ClusterWorld;
  readonly #clients: Clients;
  readonly #late: LateRequests;
  readonly #losses: Losses;
  readonly #clusters = new Set<string>();
  /** It grows with each loss of data and each bootstrap, across which nothing is guaranteed. */
  #breaks = 0;
  #trials = 0;
  readonly #holders = new Set<Holder>();
  #lastToken = 0;
  #faultsEnded = false;

  constructor(clients: Clients) {
    const world = this.#world = clients.world;
    this.#clients = clients;
    this.#late = new LateRequests(world);
    this.#losses = new Losses(world.living);
    for (const sim of [clients.startFaulty(), clients.startFaulty()]) {
      const options = { leaseMs: LOCK_LEASE_MS };
      sim.run((client) =>
        this.#compete(sim, (work) => client.exclusive(SHARED_LOCK, work, options))
      );
    }
    const sim = clients.start(), names = Object.keys(TRIALS);
    sim.run(async (client) => {
      while (!this.#faultsEnded) {
        void this.#try(names[world.int(names.length)]!, sim, client)
          .catch((error) =>
            world.fail(
              EXPECTED_ERRORS.includes(error.name) || error.code === "ECONNREFUSED"
                ? undefined
                : error.stack,
            )
          );
        await sleep(sim, 1_500 * sim.random());
      }
    });
  }

  attach({ cluster }: Process): void {
    objects(cluster, CELL, ({ storage }): Cell => ({
      set: (value) => void storage.set("value", value),
      get: () => storage.get("value") as number | undefined,
    }));
  }

  async run(process: Process): Promise<void> {
    if (process.name !== "b") return;
    await this.#compete(process, (work) => exclusive(process.cluster, SHARED_LOCK, work));
  }

  committed(state: State): void {
    const isBootstrap = this.#clusters.size < this.#clusters.add(state.cluster).size;
    if (this.#losses.committed(state).length > 0 || isBootstrap) this.#breaks++;
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  async finish(): Promise<undefined> {
    const sim = this.#clients.start(30_000), client = await sim.connected;
    for (const kind of Object.keys(TRIALS)) await this.#try(kind, sim, client);
  }

  async #compete(
    process: SimClient | Process,
    take: (work: (held: Held) => Promise<void>) => Promise<unknown>,
  ): Promise<void> {
    const world = this.#world;
    while (!this.#faultsEnded && !("closing" in process && process.closing)) {
      const late = world.chance(0.2) ? this.#late.next(process.addr, [SHARED_LOCK]) : undefined;
      world.time.at(world.time.nowMs + 5_000 * world.random(), () => late?.deliver());
      await take((held) => this.#hold({ process, held })).catch((error) => {
        if (!EXPECTED_ERRORS.includes(error.name)) throw error;
      });
      await sleep(process, 1_000 * world.random());
    }
  }

  async #hold(holder: Holder): Promise<void> {
    const world = this.#world, { process, held } = holder;
    world.report(`holds: ${process.name} has the ${SHARED_LOCK}, token ${held.token}`);
    const other = this.#holders.values().find(({ process: { sim, pausedUntilMs }, held }) =>
      !sim.dead && !held.signal.aborted && world.time.nowMs >= pausedUntilMs + RESUME_MS
    );
    const isIntact = process.sim.awake && [...this.#clusters].filter(Boolean).length === 1 &&
      !world.living.values().some(({ state }) =>
        state?.partitions[partitionOf(SHARED_LOCK)]?.lossVersion !== undefined
      );
    if (isIntact && other) {
      world.fail(`${process.name} has a lock while ${other.process.name} does`);
    }
    if (isIntact && held.token <= this.#lastToken) world.fail("a lock's token did not increase");
    this.#lastToken = held.token;
    this.#holders.add(holder);
    await sleep(process, 1_000 * world.random() ** 3);
    this.#holders.delete(holder);
  }

  async #try(kind: string, sim: SimClient, client: ClusterClient): Promise<void> {
    const world = this.#world, breaks = this.#breaks, isHealthy = this.#faultsEnded;
    const members = [...world.living.values()].filter(({ closing, cluster }) =>
      !closing && cluster.health.ready
    );
    const name = `trial${++this.#trials}x`;
    // A member that leads the partition itself sends nothing to it.
    const others = members.filter((one) => !one.cluster.isLeader(name));
    const member = others[world.int(others.length)] ?? members[0];
    if (member === undefined) return;
    let late: LateRequest | undefined;
    const trial: Trial = {
      name,
      world,
      isHealthy,
      sim,
      client,
      member,
      delay: ({ addr }, ...words) => late = this.#late.next(addr, [name, ...words]),
      changeLeader: async () => {
        const { leader, replicas } = member.cluster.partitions[partitionOf(name)]!;
        const to = replicas.find((one) => one.name !== leader?.name)?.name;
        if (to === undefined || world.chance(0.4)) return;
        world.report(`transfers the partition of ${name} to ${to}`);
        await member.cluster.transferLeadership(name, to).catch(() => {});
      },
      deliver: () => {
        late?.deliver();
        return world.wait(100 + 10 * world.network.latencyMs());
      },
    };
    world.log(`  ${name} tries a late ${kind} with ${member.name}`);
    const violation = await TRIALS[kind]!(trial).finally(() => late?.deliver());
    if (this.#breaks !== breaks) return;
    if (late?.isHeld) world.count(`late ${kind}`);
    if (violation) world.fail(`${violation} (${name}, a late ${kind})`);
  }
}
