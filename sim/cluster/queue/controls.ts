import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { repairClocks } from "../clocks.ts";
import { Losses } from "../losses.ts";
import { PARTITIONS, type Process, runtimeOf, sleep } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { Trial } from "./trial.ts";
import { TRIALS } from "./trials.ts";
import { QUEUE_SERVICE } from "../../../cluster/services/queues/caller/method.ts";

/** Runs the trials of the queue controls at random under faults, and all of them afterwards. */
export class ControlsWorkload implements Workload {
  readonly #world: ClusterWorld;
  readonly #losses: Losses;
  readonly #trials = new Set<Trial>();
  /** Also the stopped ones, whose clocks a skewed leader may still follow. */
  readonly #processes: Process[] = [];
  readonly #clusters = new Set<string>();
  #count = 0;
  #faultsEnded = false;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#losses = new Losses(world.living);
  }

  attach(process: Process): void {
    this.#processes.push(process);
  }

  committed(state: State): void {
    const lost = this.#losses.committed(state);
    const isRebootstrap = this.#clusters.size < this.#clusters.add(state.cluster).size;
    for (const trial of this.#trials) {
      trial.isVoid ||= isRebootstrap || lost.includes(trial.partition);
    }
  }

  checkInvariants(): undefined {
    for (const trial of this.#trials) {
      for (const { sim } of this.#processes) trial.observe(sim.wallMs());
    }
  }

  /** Members that have never called `queue` are left so. */
  async run(process: Process, random: Prng): Promise<void> {
    const names = Object.keys(TRIALS);
    if (runtimeOf(process)!.components.find(QUEUE_SERVICE) === undefined) return;
    while (!process.closing && !this.#faultsEnded) {
      const name = names[Math.floor(random() * names.length)]!;
      this.#world.call(process, `the trial of ${name}`, () => this.#try(name, process, random));
      await sleep(process, random() * 3_000);
    }
  }

  killed(process: Process): void {
    for (const trial of this.#trials) if (trial.process === process) this.#trials.delete(trial);
  }

  endFaults(): void {
    this.#faultsEnded = true;
    this.#repairClocks();
  }

  /** Results and rates expire, so health reports a skewed clock. */
  #repairClocks(): void {
    repairClocks(this.#world.living.values());
    this.#world.time.at(this.#world.time.nowMs + 5_000, () => this.#repairClocks());
  }

  async finish(): Promise<undefined> {
    const { living, random } = this.#world;
    const process = living.values().find(({ name }) => name === "b")!;
    await Promise.all(Object.keys(TRIALS).map((name) => this.#try(name, process, random)));
  }

  async #try(name: string, process: Process, random: Prng): Promise<void> {
    const world = this.#world;
    const trial = new Trial(process, `${name} ${++this.#count}`, {
      partition: Math.floor(random() * PARTITIONS),
      isHealthy: this.#faultsEnded,
      gapMs: this.#faultsEnded ? 0 : random() * 4_000,
      fail: (what) => world.fail(what),
    });
    this.#trials.add(trial);
    this.checkInvariants();
    world.log(`  ${process.name} tries ${trial.name} in partition ${trial.partition}`);
    try {
      await TRIALS[name]!(trial);
      if (!trial.isVoid) world.count("trials");
    } finally {
      this.#trials.delete(trial);
    }
  }
}
