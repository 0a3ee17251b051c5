/**
 * Members whose handlers cost time, under open-loop load. Once the random faults are over, a crash, a
 * spike or blocking begins. No survivor may lose its lease or its lock, and service must return.
 *
 * @module
 */
import type { ClusterOptions } from "../../cluster/options.ts";
import { untilAborted } from "../../kit/scheduling/clock_waits.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import { exclusive } from "../../cluster/services/jobs/mod.ts";
import { type Process, sleep, TIMES } from "./process.ts";
import { EVICT_AFTER_MS, KEYS, ProgressChecks, Violation } from "./progress_checks.ts";
import type { Workload } from "./scenario.ts";
import type { ClusterWorld } from "./world.ts";

const { leaseMs } = TIMES;
const HANDLER_MS = 20;
/** The requests a second that one member can serve. */
const CAPACITY = 1_000 / HANDLER_MS;
const USUAL_LOAD = 0.5, SPIKE_LOAD = 3;
/** A later response does not count as served. */
const DEADLINE_MS = leaseMs;
/** The guard cannot see admitted calls that wait for a replica, and those can add a second of work. */
const GUARDED_DEADLINE_MS = DEADLINE_MS + 1_000;
/** The same share of a lease as 300 ms of the default one. */
const BLOCK_MS = 0.12 * leaseMs;

interface Tally {
  sent: number;
  served: number;
}

/** A workload that checks that overloaded members keep their leases and locks, and recover. */
export class Overload implements Workload {
  readonly hasSlowHops: boolean;
  readonly #world: ClusterWorld;
  readonly #checks: ProgressChecks;
  readonly #fault: "crash" | "spike" | "guardedSpike" | "blocking";
  /** The members that must keep their leases. */
  #protected: readonly Process[] = [];
  #isBlocking = false;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#checks = new ProgressChecks(world);
    this.#fault = (["crash", "spike", "guardedSpike", "blocking"] as const)[world.int(4)]!;
    this.hasSlowHops = world.streams.named("mounted")() < 1 / 3;
  }

  options(): Partial<ClusterOptions> {
    return { minReplicas: 1, evictAfterMs: EVICT_AFTER_MS };
  }

  /** Slow phases among the random faults, so that leases are extended and shortened during them. */
  run(process: Process, random: Prng): void {
    this.#world.after(5_000 * random(), async () => {
      if (process.sim.dead) return;
      this.#world.report(`slows ${process.name}`);
      for (let turn = 0; turn < 4; turn++) {
        await sleep(process, 20);
        this.#world.pause(process, BLOCK_MS, false);
      }
      await sleep(process, 4 * leaseMs);
      this.run(process, random);
    });
  }

  checkInvariants(): string | undefined {
    const lapsed = this.#protected.find(({ strategy }) => !strategy!.holdsLease);
    return lapsed && `${lapsed.name} has lost its lease in the ${this.#fault}`;
  }

  async finish(): Promise<string | undefined> {
    const world = this.#world;
    world.network.latencyMs = () => 0.25; // leases of this length have no time for distant hosts
    try {
      await this.#checks.prepare();
      await this.#checks.sleep(8 * leaseMs); // until the extensions have ended
      world.report(`${this.#fault} begins`);
      await this.#holdLocks();
      if (this.#fault === "crash") await this.#crash();
      else if (this.#fault === "blocking") await this.#blockAll();
      else await this.#spike();
      await this.#expectService(USUAL_LOAD * CAPACITY, USUAL_LOAD, `after the ${this.#fault}`);
      const overloaded = this.#protected.find(({ cluster }) => cluster.isOverloaded);
      if (overloaded) throw new Violation(`${overloaded.name} stays overloaded`);
    } catch (error) {
      if (error instanceof Violation) return error.message;
      throw error;
    } finally {
      this.#protected = [];
    }
  }

  async #holdLocks(): Promise<void> {
    this.#protected = this.#checks.all;
    await Promise.all(this.#protected.map((process) =>
      new Promise<void>((held) => {
        const lost = () =>
          this.#protected.includes(process) &&
          this.#world.fail(`${process.name} has lost its lock in the ${this.#fault}`);
        exclusive(process.cluster, `held by ${process.name}`, ({ signal }) => {
          held();
          return untilAborted(signal);
        }).then(lost, lost);
      })
    ));
    await this.#checks.sleep(leaseMs); // until they are stored
  }

  #kill(): void {
    const victim = this.#protected[this.#world.int(this.#protected.length)]!;
    this.#protected = this.#protected.filter((one) => one !== victim);
    this.#world.report(`kills ${victim.name}`);
    this.#world.kill(victim);
  }

  async #crash(): Promise<void> {
    await this.#send(USUAL_LOAD, leaseMs / 2);
    this.#kill();
    await this.#send(USUAL_LOAD, 4 * leaseMs);
  }

  async #spike(): Promise<void> {
    if (this.#fault === "guardedSpike") {
      const times = { durationMs: 8 * leaseMs, deadlineMs: GUARDED_DEADLINE_MS };
      await this.#expectService(CAPACITY / 2, SPIKE_LOAD, "in a guarded spike", times);
      return void await this.#send(USUAL_LOAD, leaseMs);
    }
    await this.#send(SPIKE_LOAD, 2 * leaseMs);
    await this.#send(USUAL_LOAD, leaseMs);
    this.#checks.assertReported(this.#protected, /is overloaded/);
    await this.#send(USUAL_LOAD, 8 * leaseMs);
  }

  async #blockAll(): Promise<void> {
    this.#isBlocking = true;
    if (this.hasSlowHops) this.#slowDownHops();
    for (const process of this.#protected) void this.#keepBlocking(process);
    await this.#checks.sleep(3 * leaseMs);
    this.#kill();
    const withinMs = (this.hasSlowHops ? 10 : 6) * leaseMs;
    await this.#checks.write(this.#protected, withinMs, "while all members block");
    this.#isBlocking = false;
  }

  /** In Deno's server a message can wait for a further turn while the event loop blocks. */
  #slowDownHops(): void {
    const world = this.#world;
    const { latencyMs } = world.network;
    world.network.latencyMs = () => latencyMs() + (this.#isBlocking ? world.int(2) * BLOCK_MS : 0);
  }

  async #keepBlocking(process: Process): Promise<void> {
    await sleep(process, BLOCK_MS * this.#world.random());
    for (; this.#isBlocking; await sleep(process, 0.5)) process.sim.work(BLOCK_MS);
  }

  /** Each member must serve nine tenths of this many requests a second. */
  async #expectService(
    perSecond: number,
    load: number,
    when: string,
    { durationMs = leaseMs, deadlineMs = DEADLINE_MS }: {
      durationMs?: number;
      deadlineMs?: number;
    } = {},
  ): Promise<void> {
    const tally = await this.#send(load, durationMs, deadlineMs);
    await this.#checks.sleep(deadlineMs);
    if (tally.served < 0.9 * perSecond * this.#protected.length * durationMs / 1_000) {
      throw new Violation(`no service ${when}: ${tally.served} of ${tally.sent} requests in time`);
    }
    this.#world.count("served", tally.served);
  }

  /** Requests arrive at a share of the capacity, whether or not earlier ones have completed. */
  async #send(load: number, durationMs: number, deadlineMs: number = DEADLINE_MS): Promise<Tally> {
    const { time } = this.#world;
    const tally = { sent: 0, served: 0 };
    for (const untilMs = time.nowMs + durationMs; time.nowMs < untilMs;) {
      const sentMs = time.nowMs;
      for (const process of this.#protected) {
        const key = KEYS[tally.sent++ % KEYS.length]!;
        process.sim.run(async () => {
          if (await this.#handle(process, key) && time.nowMs - sentMs < deadlineMs) tally.served++;
        });
      }
      await this.#checks.sleep(1_000 / (load * CAPACITY));
    }
    return tally;
  }

  async #handle({ cluster, sim, name }: Process, key: string): Promise<boolean> {
    if (this.#fault === "guardedSpike" && cluster.isOverloaded) return false;
    try {
      await cluster.store("sessions").get(key);
      await cluster.store("hits").increment(key);
    } catch (error) {
      this.#world.fail(`a request to ${name} failed in the ${this.#fault}: ${error}`);
    }
    sim.work(HANDLER_MS);
    return true;
  }
}
