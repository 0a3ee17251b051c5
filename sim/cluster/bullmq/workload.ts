import { Channels, Connection } from "../../../cluster/services/bullmq/api/connection.ts";
import { linkTo } from "../../../cluster/services/bullmq/api/link.ts";
import type { QueueEvent } from "../../../cluster/services/bullmq/core/event_stream.ts";
import type { JobText } from "../../../cluster/services/bullmq/core/reads.ts";
import { JOB_STATES } from "../../../cluster/services/bullmq/core/records.ts";
import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { Clients } from "../clients/clients.ts";
import { Losses } from "../losses.ts";
import { keyIn, partitionOf, PARTITIONS, type Process, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import { restart } from "../targeted_faults.ts";
import type { ClusterWorld } from "../world.ts";
import { linkThrough } from "./client.ts";
import { Ledger } from "./ledger.ts";
import { type Host, User } from "./user.ts";

const CLIENTS = 2;
const MAX_JOB_MS = 2_500;
const SETTLE_MS = 35_000;
/** For listeners to get the last events. */
const CATCH_UP_MS = 4_000;
/** Shorter than any failover. */
const DRILL_LOCK_MS = 0.85 * TIMES.leaseMs;
const UNFINISHED = JOB_STATES.filter((state) => state !== "completed");

/** Producers, workers and listeners of one queue, on clients and on most members. A lost queue is replaced. */
export class BullmqWorkload implements Workload {
  readonly #world: ClusterWorld;
  readonly #losses: Losses;
  readonly #onAcknowledged: (process: Process) => void;
  readonly #hosts: Host[] = [];
  readonly #ledgers: Ledger[] = [];
  #faultsEnded = false;

  constructor(clients: Clients, onAcknowledged: (process: Process) => void) {
    const { world } = clients;
    this.#world = world;
    this.#losses = new Losses(world.living);
    this.#onAcknowledged = onAcknowledged;
    this.#ledgers.push(this.#newLedger());
    for (let left = CLIENTS; left > 0; left--) {
      const client = clients.startFaulty(), { name } = client, link = linkThrough(client);
      const channels = new Channels(() => link);
      this.#join({ name, channels, isRunning: () => true, acknowledged: () => this.#strike() });
    }
    world.after(2_000, () => this.#injectFault());
  }

  committed(state: State): void {
    if (!this.#losses.committed(state).includes(partitionOf(this.#ledger.tag))) return;
    this.#world.report(`retires ${this.#ledger.queue}, whose partition was lost`);
    this.#ledger.isLost = true;
    this.#ledgers.push(this.#newLedger());
    for (const host of this.#hosts) if (host.isRunning()) this.#use(host);
  }

  run(process: Process, random: Prng): void {
    if (!this.#isRunning(process)) return;
    if (random() < 0.7) this.#join(this.#hostOf(process));
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  async finish(): Promise<string | undefined> {
    const world = this.#world, ledger = this.#ledger, { queue } = ledger;
    const { channels } = this.#hostOf(world.living.values().next().value!);
    const reader = new Connection(channels, false, () => {});
    const { clock } = channels.link();
    const untilMs = world.time.nowMs + SETTLE_MS;
    for (let quietMs = 0; quietMs < CATCH_UP_MS && world.time.nowMs < untilMs;) {
      await pause(clock, 500);
      const { length } = ledger.adds;
      const counts = await reader.call(queue, "counts", UNFINISHED, null);
      const isQuiet = counts.every((count) => count === 0) && length === ledger.adds.length;
      quietMs = isQuiet ? quietMs + 500 : 0;
    }
    const jobs = await readJobs(reader, queue);
    ledger.checkJobs(jobs);
    ledger.checkEvents(jobs, await readEvents(reader, queue));
    for (const { adds, checkedCount } of this.#ledgers) {
      world.count("operations", adds.length);
      world.count("checked", checkedCount);
    }
    await this.#drill();
    return this.#ledgers.flatMap(({ violations }) => violations).join("; ") || undefined;
  }

  get #ledger(): Ledger {
    return this.#ledgers.at(-1)!;
  }

  #newLedger(): Ledger {
    const tag = keyIn(this.#world.int(PARTITIONS), `tag${this.#ledgers.length}-`);
    return new Ledger(this.#world, tag);
  }

  #isRunning(process: Process): boolean {
    return !process.closing && this.#world.living.get(process.addr) === process;
  }

  #hostOf(process: Process): Host {
    return {
      name: process.name,
      channels: new Channels(linkTo(process.cluster)),
      isRunning: () => this.#isRunning(process),
      acknowledged: () => (this.#onAcknowledged(process), this.#strike()),
    };
  }

  #join(host: Host): void {
    this.#hosts.push(host);
    this.#use(host);
  }

  #use(host: Host): void {
    const world = this.#world;
    const user = new User(world, host, this.#ledger);
    const repeat = async (act: () => Promise<unknown>) => {
      await user.sleep(0); // a paused process starts nothing
      do await act(); while (user.isActive && !this.#faultsEnded);
    };
    const durationMs = () => this.#faultsEnded ? 0 : Math.floor(world.random() ** 6 * MAX_JOB_MS);
    user.spawn(repeat(() => user.work(1_000 + world.int(4_000), durationMs)));
    user.spawn(repeat(() => user.recoverStalled()));
    user.spawn(repeat(() => {
      const untilMs = world.time.nowMs + world.random() ** 2 * 10_000;
      return user.listen(() => this.#faultsEnded || world.time.nowMs < untilMs);
    }));
    user.spawn(repeat(() => {
      for (let left = 1 + world.int(2); left > 0; left--) {
        if (world.chance(0.7)) user.add();
        else user.add(1 + world.int(2), world.chance(0.2));
      }
      return user.sleep(world.random() * 2_500);
    }));
  }

  #leaderOf({ tag }: Ledger): Process | undefined {
    return this.#world.living.values().find(({ sim, cluster, state }) =>
      sim.awake && state?.partitions.length && cluster.isLeader(partitionOf(tag) as never)
    );
  }

  /** Sometimes kills the leader right after it has acknowledged an add. */
  #strike(): void {
    const world = this.#world;
    if (!world.chance(0.01)) return;
    world.after(0, () => {
      const leader = this.#leaderOf(this.#ledger);
      if (leader === undefined) return;
      world.report(`strikes the leader ${leader.name}`);
      restart(world, leader);
    });
  }

  #injectFault(): void {
    const world = this.#world;
    const leader = this.#leaderOf(this.#ledger);
    const [draw, ms] = [world.random(), world.int(5_000)];
    const cutFor = (from: string, to: string) => {
      world.cut(from, to);
      world.after(ms, () => world.reconnect(from, to));
    };
    if (leader !== undefined && draw < 0.15) {
      world.report(`mutes the leader ${leader.name} for ${ms}, except to clients`);
      for (const { addr } of world.slots) if (addr !== leader.addr) cutFor(leader.addr, addr);
    } else if (leader !== undefined && draw < 0.25) {
      world.report(`advances the clock of the leader ${leader.name}, which then closes`);
      leader.sim.setWall(ms);
      world.after(500, () => this.#isRunning(leader) && world.end(leader, "close"));
    }
    world.after(world.int(3_000), () => this.#injectFault());
  }

  /** Isolates a replica of a healthy cluster while a job runs under a lock that is shorter than the failover. */
  async #drill(): Promise<void> {
    const world = this.#world, ledger = this.#newLedger();
    const members = [...world.living.values()];
    const replicas = members[0]!.cluster.replicas(ledger.tag).map(({ name }) => name);
    if (replicas.length < 3) return;
    const victimName = replicas[world.int(replicas.length)];
    const victim = members.find(({ name }) => name === victimName)!;
    const host = this.#hostOf(members.find((one) => one !== victim)!);
    const user = new User(world, host, ledger);
    const connection = new Connection(host.channels, true, () => {});
    await connection.call(ledger.queue, "addJobs", [{
      name: "drill",
      body: "drill",
      timestamp: 0,
    }]);
    const claim = user.claimOf(DRILL_LOCK_MS), sentMs = world.time.nowMs;
    const claimed = await connection.call(ledger.queue, "claim", claim);
    world.report(`drills: ${victim.name} is isolated while ${host.name} runs a job`);
    world.isolate(victim);
    // Renewals wait behind this write.
    user.spawn(connection.call(ledger.queue, "setProgress", claimed.id!, "1"));
    const { result } = await user.run(connection, claimed, claim, sentMs, 3 * TIMES.leaseMs, claim);
    world.heal();
    if (result === null) world.fail(`a job of ${host.name} lost its lock in a failover`);
  }
}

async function readJobs(reader: Connection, queue: string): Promise<Map<string, JobText>> {
  const lists = JOB_STATES.map((state) => reader.call(queue, "range", state, 0, -1, true));
  const ids = (await Promise.all(lists)).flat().map(([id]) => id);
  const jobs = await Promise.all(ids.map((id) => reader.call(queue, "job", id, true)));
  return new Map(ids.map((id, i) => [id, jobs[i]!]));
}

async function readEvents(reader: Connection, queue: string): Promise<QueueEvent[]> {
  for (const stream: QueueEvent[] = [];;) {
    const page = await reader.wait(queue, stream.at(-1)?.[0] ?? "0-0", 500);
    if (!Array.isArray(page)) return stream;
    stream.push(...page);
  }
}
