import { repairClocks } from "../clocks.ts";
import { EtcdModel } from "../etcd_model.ts";
import { type Process, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import { restart } from "../targeted_faults.ts";
import type { ClusterWorld } from "../world.ts";
import { DatabaseInvariants } from "./invariants.ts";
import { DatabaseModel } from "./model.ts";
import type { Contents } from "./tables.ts";

const OUTAGES = ["away", "slow", "readOnly", "flaky", "flaky"] as const;

/** The database of one world, its faults, the loss of all members, and the rollout of `persist`. */
export class DatabaseFaults implements Workload {
  readonly world: ClusterWorld;
  /** The coordination table. */
  readonly keys: EtcdModel;
  readonly model: DatabaseModel;
  readonly invariants: DatabaseInvariants;
  /** The keys of all rows that were sent. */
  readonly sentKeys: Set<string> = new Set();
  /** Whether members that start now have the option. */
  persists: boolean;
  readonly #minReplicas: number;
  readonly #replicas: number;
  #backup: Contents = new Map();

  constructor(world: ClusterWorld) {
    this.world = world;
    this.keys = new EtcdModel(world.time, world.random);
    this.model = new DatabaseModel(world.time, world.random);
    this.invariants = new DatabaseInvariants(world, this.model);
    this.model.onWrite = (writes) => {
      const rows = writes.flatMap(({ rows }) => rows);
      for (const { key } of rows) this.sentKeys.add(key);
      this.invariants.sent(writes);
    };
    if (world.chance(0.4)) this.keys.latencyMs = this.model.latencyMs = 10 * world.random();
    this.#replicas = world.chance(0.7) ? 3 : 1 + world.int(2);
    this.#minReplicas = this.#replicas > 1 && world.chance(0.2) ? 2 : 1;
    this.persists = world.chance(0.7);
    if (!this.persists) void this.#switchOn();
    this.#disturb();
  }

  options(): { replicas: number; minReplicas: number } {
    return { replicas: this.#replicas, minReplicas: this.#minReplicas };
  }

  expectsRefusal({ strategy }: Process, error: unknown): boolean {
    return strategy?.storage === undefined && `${error}`.includes("pass persist: true");
  }

  /** Applies the remedy that health recommends for a skewed clock, which a load reveals. */
  endFaults(): void {
    const { time, living } = this.world;
    time.at(time.nowMs + 5 * TIMES.leaseMs, () => this.endFaults());
    repairClocks(living.values());
  }

  unsettled(): string | undefined {
    const endMs = Math.max(...Object.values(this.model.untilMs));
    if (this.invariants.state.persistence === undefined) return "persistence is off";
    return this.world.time.nowMs < endMs ? "a database fault is still active" : undefined;
  }

  wait(ms: number): Promise<void> {
    const { time } = this.world;
    return new Promise((resolve) => void time.at(time.nowMs + ms, resolve));
  }

  /** Enables persistence through a rolling restart. */
  async #switchOn(): Promise<void> {
    const { world } = this;
    await this.wait(1_000 + 3_000 * world.random());
    world.report("switches persistence on");
    this.persists = true;
    if (world.chance(0.3)) this.model.untilMs.readOnly = world.time.nowMs + 8 * TIMES.leaseMs;
    for (const slot of world.slots) {
      const process = world.living.get(slot.addr);
      if (process === undefined || process.strategy?.storage !== undefined) continue;
      world.kill(process);
      world.start(slot);
      await this.wait(TIMES.leaseMs * (1 + world.random()));
    }
  }

  #disturb(): void {
    const { world, model } = this;
    world.after(3_000 * world.random(), () => {
      const draw = world.random();
      if (draw < 0.2) {
        world.report("kills-all");
        for (const process of [...world.living.values()]) restart(world, process);
      } else if (draw < 0.35) this.#rewind();
      else if (draw < 0.5) this.#backup = model.tables.contents;
      else {
        const fault = OUTAGES[world.int(OUTAGES.length)]!;
        const untilMs = model.untilMs[fault] = world.time.nowMs + 5_000 * world.random() ** 2;
        world.report(`database-${fault} until ${untilMs.toFixed(0)}`);
        if (fault !== "slow" && world.chance(0.3)) {
          this.keys.untilMs[fault === "readOnly" ? "full" : fault] = untilMs;
        }
      }
      this.#disturb();
    });
  }

  /**
   * Restores the backup, except during a load: the checks detect a loss when its load is assigned.
   */
  #rewind(): void {
    if (this.invariants.state.partitions.some(({ loading }) => loading)) return;
    this.world.report("database-rewound");
    this.model.restore(this.#backup);
  }
}
