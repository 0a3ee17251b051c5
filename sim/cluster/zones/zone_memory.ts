import type { ClusterOptions } from "../../../cluster/options.ts";
import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { Losses } from "../losses.ts";
import { keyIn, partitionOf, PARTITIONS, type Process, sleep } from "../process.ts";
import { ProgressChecks, Violation } from "../progress_checks.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld, Slot } from "../world.ts";
import type { UnequalZones } from "./unequal_zones.ts";

const BUDGET_BYTES = 512 * 1024;
/** Each row has a value in every partition. All rows take 125 % of one member's budget. */
const ROWS = 10;
const VALUE = "x".repeat(BUDGET_BYTES / 8 / PARTITIONS);
/** The random faults can leave three members with all data, which must stay below their reserve's end. */
const ROWS_DURING_FAULTS = 8;
/** Longer than the controller waits before it raises a limit. */
const QUIET_MS = 35_000;

const storeOn = ({ cluster }: Process) => cluster.store<string>("zones");
const keyAt = (index: number) => keyIn(index % PARTITIONS, `${index}/`);
const keysOf = (rows: number) => Array.from({ length: rows * PARTITIONS }, (_, i) => keyAt(i));

/** Stores data that fits six members, but not a zone's lone member. No write may be refused for that. */
export class ZoneMemory implements Workload {
  readonly finishMs = 900_000;
  readonly expectedReasons = /memory/;
  readonly #world: ClusterWorld;
  readonly #zones: UnequalZones;
  readonly #checks: ProgressChecks;
  readonly #losses: Losses;
  readonly #acknowledged = new Set<string>();
  readonly #earlyKeys: readonly string[];
  /** The zone that must have a limit in every state. */
  #limitedZone: string | undefined;
  #lossCount = 0;
  #writes = 0;
  #faultsEnded = false;

  constructor(world: ClusterWorld, zones: UnequalZones) {
    this.#world = world;
    this.#zones = zones;
    this.#checks = new ProgressChecks(world);
    this.#losses = new Losses(world.living);
    this.#earlyKeys = keysOf(world.chance(0.7) ? ROWS_DURING_FAULTS : 2);
  }

  options(): Partial<ClusterOptions> {
    return { maxDataBytes: BUDGET_BYTES, probationMs: 3_000 };
  }

  committed(state: State): void {
    const zone = this.#limitedZone;
    if (zone && state.cluster !== "" && !state.zoneLimits?.some(([name]) => name === zone)) {
      this.#world.fail(`${zone} has lost its limit`);
    }
    for (const partition of this.#losses.committed(state)) {
      this.#lossCount++;
      for (const key of this.#acknowledged) {
        if (partitionOf(key) === partition) this.#acknowledged.delete(key);
      }
    }
  }

  async run(process: Process, random: Prng): Promise<void> {
    while (!process.closing && !this.#faultsEnded) {
      const key = this.#earlyKeys[this.#writes++ % this.#earlyKeys.length]!;
      await this.#write(process, key).catch((error) => {
        if (error.name !== "ClusterError" && error.name !== "StoppedError") throw error;
      });
      await sleep(process, 600 * random());
    }
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  async finish(): Promise<undefined> {
    const [world, checks] = [this.#world, this.#checks];
    await checks.prepare();
    for (const { cluster } of checks.all) await cluster.updateSelf({ weight: 1 });
    await checks.settle("from the change of weights");
    await this.#checkAcknowledged();
    for (const key of keysOf(ROWS)) await this.#write(checks.all[0]!, key);
    await this.#checkLimited("after the data has grown");
    const drills = [this.#deploy, this.#scaleOutAndIn, this.#reopenZone, this.#changeController];
    const drill = drills[world.int(drills.length)]!;
    world.report(drill.name.slice(1));
    await drill.call(this);
    await this.#checkLimited(`after ${drill.name}`);
    if (world.chance(0.5)) return;
    await storeOn(checks.all[0]!).clear();
    await this.#awaitThreeZones("after the data was deleted");
  }

  async #deploy(): Promise<void> {
    for (const slot of this.#world.slots) {
      await this.#stop(slot, "close");
      await this.#start([slot]);
    }
  }

  async #scaleOutAndIn(): Promise<void> {
    const { zones } = this.#zones;
    const small = [...Map.groupBy(zones.values(), String)].filter(([, { length }]) => length === 1);
    const added = small.map(([zone], i) => {
      const slot = { name: `z${i}`, addr: `10.0.1.${i + 1}:1`, weight: 1 };
      zones.set(slot.addr, zone);
      return slot;
    });
    await this.#start(added);
    await this.#awaitThreeZones("after the small zones got members");
    await this.#checks.sleep(QUIET_MS);
    for (const slot of added) {
      if (this.#world.chance(0.5)) await this.#stop(slot, "leave");
      else this.#world.kill(this.#world.living.get(slot.addr)!);
      await this.#checks.settle("from a scale-in");
    }
  }

  /** The lone member leaves, and returns as the first member of a new zone. */
  async #reopenZone(): Promise<void> {
    const { lone, zones } = this.#zones;
    await this.#stop(lone, "leave");
    zones.set(lone.addr, "south");
    await this.#start([lone]);
  }

  /** The next controller keeps the limit of the lone member. */
  async #changeController(): Promise<void> {
    const [world, checks] = [this.#world, this.#checks];
    this.#limitedZone = this.#zones.zones.get(this.#zones.lone.addr);
    world.isolate(checks.all.find(({ strategy }) => strategy!.controller?.self)!);
    await checks.sleep(3_000);
    world.heal();
    await checks.sleep(QUIET_MS);
    this.#limitedZone = undefined;
  }

  async #checkLimited(when: string): Promise<void> {
    const checks = this.#checks;
    await checks.sleep(2_000);
    await checks.settle(when);
    const { lone, zones } = this.#zones;
    for (let i = 0; i < PARTITIONS; i++) {
      await storeOn(checks.all.at(-1)!).set(keyIn(i, when), "login");
    }
    checks.assertReported(checks.all, RegExp(`add members to zone "${zones.get(lone.addr)}"`));
    await this.#checkAcknowledged();
  }

  async #checkAcknowledged(): Promise<void> {
    await Promise.all([...this.#acknowledged].map(async (key) => {
      if (await storeOn(this.#checks.all[0]!).get(key) === VALUE) return;
      throw new Violation(`the acknowledged ${key} is lost`);
    }));
  }

  /** A cluster without a limit settles only with each partition in all zones. */
  async #awaitThreeZones(when: string): Promise<void> {
    const checks = this.#checks;
    const reportsNoLimit = ({ cluster }: Process) =>
      cluster.health.reasons.every((reason) => this.#world.isAboutFilesSetAside(reason));
    for (let waitedMs = 0; !checks.all.every(reportsNoLimit); waitedMs += 1_000) {
      if (waitedMs > 4 * QUIET_MS) throw new Violation(`no return to three zones ${when}`);
      await checks.sleep(1_000);
    }
    await checks.settle(when);
  }

  async #write(process: Process, key: string): Promise<void> {
    const lossCount = this.#lossCount;
    await storeOn(process).set(key, VALUE);
    if (lossCount === this.#lossCount) this.#acknowledged.add(key);
  }

  async #stop({ addr, name }: Slot, how: "close" | "leave"): Promise<void> {
    const { living } = this.#world;
    this.#world.end(living.get(addr)!, how);
    await this.#checks.until(() => !living.has(addr), `${name} does not stop`);
  }

  async #start(slots: readonly Slot[]): Promise<void> {
    for (const slot of slots) this.#world.start({ ...slot, weight: 1 });
    await this.#checks.settle("from a start");
  }
}
