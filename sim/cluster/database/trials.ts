import type { Cluster } from "../../../cluster/mod.ts";
import { keyIn, PARTITIONS, type Process, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { DatabaseFaults } from "./faults.ts";
import { lossyLoadTrial } from "./lossy_load.ts";

const { leaseMs } = TIMES;
const KEYS = Array.from({ length: PARTITIONS }, (_, partition) => keyIn(partition));

/** Puts a healthy cluster through one trial under load, and then replaces all its members. Nothing is exempt. */
export class DatabaseTrials implements Workload {
  /** Selects the trial. It is drawn first, so that a planted bug does not change it. */
  readonly draw: number;
  readonly #faults: DatabaseFaults;
  /** The values that the replacement members must read. */
  readonly #expected: [store: string, key: string, value: unknown][] = [];

  constructor(faults: DatabaseFaults) {
    this.#faults = faults;
    this.draw = faults.world.random();
  }

  async finish(): Promise<string | undefined> {
    const { world, model } = this.#faults;
    await this.#settled();
    const trials = [
      this.#rewind,
      this.#failOver,
      this.#readOnly,
      this.#policies,
      this.#burst,
      this.#refusal,
      this.#close,
      this.#lossyLoad,
    ];
    const count = async () =>
      (await this.#cluster.store("counts").increment("n", 1, { id: "once" })).value;
    await count();
    await trials[Math.floor(this.draw * trials.length)]!.call(this);
    world.report("replaces all members");
    for (const process of this.#living) world.kill(process);
    world.startAll();
    await this.#settled();
    for (const [store, key, value] of this.#expected) {
      const found = await this.#cluster.store(store).get(key);
      if (found !== value) return `${store} has ${found} for ${key} after a load, not ${value}`;
    }
    if (await count() !== 1) return "a call with an id ran again after a load";
    // A partition that was lost during its first copy keeps those rows until it is written again.
    const abandoned = [...model.tables.contents.keys()]
      .filter((partition) =>
        this.#living[0]!.state!.partitions[partition]!.storeGeneration === undefined
      );
    if (abandoned.length > 0) {
      await this.#write("revived", abandoned.map((partition) => keyIn(partition)));
      await this.#settled();
    }
    for (const [partition, { rows }] of model.tables.contents) {
      const { copy } = model.tables.headerOf(partition);
      if (rows.keys().some((id) => !id.startsWith(`${copy}/`))) {
        return "the rows of an old copy were not purged";
      }
    }
    return undefined;
  }

  get #living(): readonly Process[] {
    return [...this.#faults.world.living.values()];
  }

  get #cluster(): Cluster {
    return this.#living[0]!.cluster;
  }

  /** Leaders notice within a lease that the database has lost writes, and health shows it soon after. */
  async #settled(): Promise<void> {
    await this.#faults.wait(2 * leaseMs);
    while (this.#faults.world.unsettled() !== undefined) await this.#faults.wait(250);
  }

  async #write(store: string, keys: readonly string[] = KEYS, options: object = {}): Promise<void> {
    await Promise.all(keys.map((key) => this.#cluster.store(store).set(key, key, options)));
    for (const key of keys) this.#expected.push([store, key, key]);
  }

  /** Restores only the data tables. A leader may crash, or all may close, before they detect that. */
  async #rewind(): Promise<void> {
    const { world, model } = this.#faults;
    const backup = world.chance(0.3) ? new Map() : model.tables.contents;
    await this.#write("rewound");
    world.report("trial-rewind");
    model.restore(backup);
    if (
      world.chance(0.5) && this.#cluster.partitions.every(({ replicas }) => replicas.length > 1)
    ) {
      world.kill(this.#living.at(-1)!);
      world.startAll();
    } else if (world.chance(0.5)) return await this.#closeAll();
    await this.#settled();
  }

  /** Fails over to a lagging standby, which also rolls back the cluster state. */
  async #failOver(): Promise<void> {
    const { world, model, keys } = this.#faults;
    const [backup, revision] = [model.tables.contents, keys.revision];
    await this.#write("failed over");
    await this.#cluster.setting("changed").set(true);
    world.report("trial-failover");
    model.untilMs.away = keys.untilMs.away = world.time.nowMs + 1.1 * leaseMs;
    model.restore(backup);
    keys.restore(revision);
    await this.#faults.wait(2 * leaseMs);
    await this.#settled();
  }

  async #lossyLoad(): Promise<void> {
    await lossyLoadTrial(this.#faults);
    await this.#settled();
  }

  async #readOnly(): Promise<void> {
    const { world, model } = this.#faults;
    world.report("trial-read-only");
    model.untilMs.readOnly = world.time.nowMs + 3 * leaseMs;
    const writing = this.#write("held back");
    // A new leader cannot fence now, so it must not commit.
    const successor = this.#cluster.replicas("n").at(-1)!.name;
    world.call(
      this.#living[0]!,
      "a handoff",
      (cluster) => cluster.transferLeadership("n", successor),
    );
    await this.#faults.wait(2.5 * leaseMs);
    if (this.#expected.length > 0) {
      world.fail("writes were acknowledged while the database was read-only");
    }
    if (!/is read-only/.test(this.#cluster.health.reasons.join())) {
      world.fail("health does not name the read-only database");
    }
    await writing;
  }

  async #policies(): Promise<void> {
    const { world, sentKeys, model } = this.#faults;
    const cluster = this.#cluster;
    world.report("trial-policies");
    const fill = (name: string, options: object) =>
      Promise.all(KEYS.map((key) => cluster.store(name, options).set(key, key)));
    await Promise.all([
      fill("cache", { evict: "lru" }),
      fill("on", { persist: false }),
      fill("off", {}),
      this.#write("old"),
    ]);
    if (sentKeys.values().some((key) => /^(cache|on)\0/.test(key))) {
      world.fail("an unpersisted write was sent to the database");
    }
    await Promise.all([fill("off", { persist: false }), fill("old", { evict: "lru" })]);
    await this.#settled();
    const rows = model.tables.contents.values().flatMap(({ rows }) => rows.values());
    if (rows.some(({ key }) => key.startsWith("off\0"))) world.fail("persist: false keeps rows");
    cluster.store("on", { persist: true });
    await this.#write("on", KEYS.map((_, partition) => keyIn(partition, "later")));
    for (const key of KEYS) {
      this.#expected.push(["on", key, key], ["off", key, undefined], ["cache", key, undefined]);
    }
  }

  async #burst(): Promise<void> {
    this.#faults.world.report("trial-burst");
    await this.#write("burst", Array.from({ length: 80 }, (_, at) => keyIn(0, `${at}-`)));
    await this.#retry();
  }

  /** A response is lost with all replicas, so the caller retries after the load. */
  async #retry(): Promise<void> {
    const { world } = this.#faults;
    const caller = this.#living.find(({ cluster }) => !cluster.isReplica("n"));
    if (caller === undefined) return;
    world.report("trial-retry");
    const holders = this.#living.filter(({ cluster }) => cluster.isReplica("n"));
    await caller.cluster.store("retried").set("n", 0);
    for (const { addr } of holders) world.cut(addr, caller.addr);
    const counting = caller.cluster.store("retried").increment("n");
    await this.#faults.wait(leaseMs / 4);
    for (const process of holders) world.kill(process);
    world.heal();
    if (this.#living.every(({ cluster }) => cluster.self.weight === 0)) world.startAll();
    await counting;
    this.#expected.push(["retried", "n", 1]);
  }

  async #refusal(): Promise<void> {
    const faults = this.#faults;
    faults.world.report("trial-refusal");
    faults.world.kill(this.#living.at(-1)!);
    faults.persists = false;
    faults.world.startAll();
    await faults.wait(3 * leaseMs);
    faults.persists = true;
  }

  /** Closes all members right after writes with leader-only acknowledgement. */
  async #close(): Promise<void> {
    const { world, model } = this.#faults;
    world.report("trial-close");
    await this.#write("before");
    model.untilMs.readOnly = world.time.nowMs + 1.5 * leaseMs;
    await this.#write("flushed", KEYS, { confirm: "leader" });
    await this.#closeAll();
  }

  async #closeAll(): Promise<void> {
    const { world } = this.#faults;
    for (const process of this.#living) world.end(process, "close");
    while (world.living.size > 0) await this.#faults.wait(250);
  }
}
