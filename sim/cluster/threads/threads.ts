import { PARTITIONS, type Process, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import type { SimulatedHost } from "../../../cluster/coordination/coordination.ts";
import { SimProcess } from "../../../cluster/coordination/memory/process.ts";
import type { Prng } from "../../../kit/pure/prng.ts";

/**
 * Gives most members a thread, delays its messages, and blocks its application. The world's own pauses
 * stop only the engine. No two applications lead, whether or not they are blocked.
 */
export class Threads implements Workload {
  readonly #world: ClusterWorld;
  readonly #applications = new Map<SimProcess, SimProcess>();
  #checks = 0;

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  thread(engine: SimProcess, random: Prng): SimulatedHost["thread"] {
    if (random() < 0.2) return undefined;
    const { time } = this.#world;
    const application = new SimProcess(time);
    const sides = { engine, application };
    const originMs = 1e6 * random();
    const delayMs = random() < 0.5 ? 0 : 3 * random();
    this.#applications.set(engine, application);
    return {
      application: {
        clock: { now: () => originMs + engine.clock.now(), setTimer: application.clock.setTimer },
        wallMs: () => engine.wallMs(),
        random,
        defer: (act) => time.defer(() => application.run(act)),
      },
      deliver: (to, act) =>
        delayMs === 0
          ? time.defer(() => sides[to].run(act))
          : void sides[to].runAt(time.nowMs + delayMs, act),
    };
  }

  /** The application's thread, if the member has two. */
  applicationOf({ sim }: Process): SimProcess | undefined {
    return this.#applications.get(sim);
  }

  run(process: Process, random: Prng): void {
    const application = this.applicationOf(process);
    if (application === undefined) return;
    this.#world.after(6_000 * random(), () => {
      const ms = random() ** 4 * 1.5 * TIMES.maxBlockMs;
      this.#world.report(`blocks ${process.name} for ${ms.toFixed(0)} ms`);
      application.pause(ms);
      process.pausedUntilMs = Math.max(process.pausedUntilMs, this.#world.time.nowMs + ms);
      process.healthySinceMs = Math.max(process.healthySinceMs, process.pausedUntilMs);
      application.run(() => this.run(process, random));
    });
  }

  killed(process: Process): void {
    this.applicationOf(process)?.kill();
  }

  unsettled(): string | undefined {
    const blocked = this.#world.living.values().find((one) =>
      this.applicationOf(one)?.awake === false
    );
    return blocked && `${blocked.name} is blocked`;
  }

  checkInvariants(): string | undefined {
    const partition = this.#checks++ % PARTITIONS;
    const leaders = [...this.#world.living.values()].filter((one) =>
      (one.sim.awake || this.applicationOf(one)) && one.cluster.isLeader(partition as never)
    );
    if (leaders.length > 1) {
      return `two leaders: ${leaders.map(({ name }) => name)} of partition ${partition}`;
    }
  }
}
