import { nameOf, type State } from "../../../cluster/coordination/core/state.ts";
import type { SimDisk } from "../../disk/disk.ts";
import { type Process, REPLICAS, summaryOf } from "../process.ts";
import { ProgressChecks, Violation } from "../progress_checks.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld, Slot } from "../world.ts";
import { DiskClients, STORE } from "./clients.ts";
import { harm, pick } from "./harms.ts";
import { Machines } from "./machines.ts";
import { OlderDirectory } from "./older_directory.ts";
import { Pods } from "./pods.ts";
import { type Backup, votersOf } from "./restores.ts";
import { storedValues } from "./stored_values.ts";

/** A start that fails for damage must name the file. */
const DAMAGE = /member\.json|data\/(log|snapshot)-\d|log-\d/;
/** A member needs less than this to write a copy that it sets aside. */
const SET_ASIDE_MS = 1_000;

/** The parts of one run, and the steps that its drills share. */
export class Site implements Workload {
  readonly world: ClusterWorld;
  readonly machines: Machines;
  readonly pods: Pods;
  readonly older: OlderDirectory;
  readonly clients: DiskClients;
  readonly checks: ProgressChecks;
  readonly expectedReasons: RegExp = /set aside/;
  /** The Raft voters at the latest state, which a clean stop may still change. */
  voters: readonly string[] = [];
  /** Oldest first. */
  readonly backups: Backup[] = [];
  /** The earlier copies of each member's directory that a single harm draws from, oldest first. */
  readonly #copies = new Map<string, SimDisk[]>();
  /** The member that bootstrapped the cluster, or was its first controller. */
  #first: Slot | undefined;

  constructor(world: ClusterWorld, machines: Machines = new Machines(world)) {
    this.world = world;
    this.machines = machines;
    this.pods = new Pods(world, this.machines);
    this.older = new OlderDirectory(world);
    this.clients = new DiskClients(world, this.older);
    this.checks = new ProgressChecks(world);
    for (const { name } of world.slots) this.#copies.set(name, []);
  }

  /** Keeps the last copy from the time when the first member was the only voter. */
  committed(state: State, process: Process): void {
    this.#first ??= process;
    if (state.version >= this.older.state.version) this.voters = votersOf(process);
    const copies = this.#copies.get(process.name)!;
    if (process === this.#first && summaryOf(process)?.voters.length === 1 && copies.length <= 1) {
      copies[0] = this.machines.volumeOf(process).copy();
    }
  }

  /** The incarnations of the running members. */
  get members(): string {
    return this.checks.all.map(({ strategy }) => strategy?.member).sort().join();
  }

  /** Takes a volume snapshot of each running member. */
  backUp(): void {
    const { slots, living } = this.world;
    const running = slots.filter(({ addr }) => living.has(addr));
    const disks = new Map(running.map((slot) => [slot, this.machines.volumeOf(slot).copy()]));
    this.backups.push({ disks, members: this.members, voters: votersOf(this.checks.all[0]!) });
    if (running.length < slots.length) return;
    for (const [{ name }, disk] of disks) this.#copies.get(name)!.push(disk);
  }

  drawVictim(): Slot {
    const { slots, random } = this.world;
    const first = slots.find(({ name }) => name === this.#first?.name)!;
    return random() < 0.4 ? first : pick(slots, random);
  }

  /** Harms the disk of a stopped member, unless the stops have left it a partition's only in-sync replica. */
  harm({ name }: Slot): void {
    const { world, older } = this;
    const isOnlyReplica = older.state.partitions.some(({ inSync }) =>
      inSync.every(({ member }) => nameOf(member) === name)
    );
    if (isOnlyReplica) return world.report(`spares ${name}`);
    const done = harm(this.machines.volumeOf({ name }), this.#copies.get(name)!, world.random);
    world.report(`${done.text} on ${name}`);
    older.harmed(name, done);
    world.restored();
    this.pods.acceptedErrors.set(name, DAMAGE);
  }

  /** Waits until all members run, and each partition has all its replicas in sync. */
  async settle(when: string): Promise<void> {
    const { world, checks } = this;
    const replicas = Math.min(REPLICAS, world.slots.length);
    const isSettled = (): boolean =>
      world.living.size === world.slots.length && world.unsettled() === undefined &&
      checks.all.every(({ state }) =>
        state?.partitions.every(({ inSync }) => inSync.length >= replicas)
      );
    for (const endMs = world.time.nowMs + 60_000; !isSettled(); await world.wait(250)) {
      if (world.time.nowMs < endMs) continue;
      const down = world.slots.find(({ addr }) => !world.living.has(addr));
      const why = down ? `${down.name} does not start` : world.unsettled() ?? "a replica lags";
      throw new Violation(`no recovery ${when}: ${why}`);
    }
  }

  /** Checks that no acknowledged write is destroyed. An operator then deletes what was set aside. */
  async audit(): Promise<void> {
    const { world, checks, clients: { ledger } } = this;
    const due = ledger.due();
    const entries = checks.all[0]!.cluster.store<string>(STORE).list();
    const served = new Map(await Array.fromAsync(entries));
    const stored = await storedValues([...world.dataDisks().values()]);
    const { violation, setAside } = ledger.audit(due, served, stored);
    if (violation !== undefined) throw new Violation(violation);
    if (setAside > 0) world.count("only-in-files", setAside);
    world.durability.checkNothingAside();
    await this.#deleteSetAside();
    world.durability.repaired();
  }

  /** Checks that no acknowledged write is destroyed, in a cluster that serves nothing. */
  async auditFiles(): Promise<string | undefined> {
    const { world, clients: { ledger } } = this;
    world.report("needs-operator");
    const due = ledger.due();
    const stored = await storedValues([...world.dataDisks().values()]);
    return ledger.audit(due, new Map(), stored).violation;
  }

  /** A member may still be setting a copy aside when the cluster has settled, so this may take two rounds. */
  async #deleteSetAside(): Promise<void> {
    const { world, checks } = this;
    const volumes = world.slots.map((slot) => this.machines.volumeOf(slot));
    const deleteAll = (): void => {
      for (const volume of volumes) {
        const paths = volume.filesIn("aside/");
        for (const kind of new Set(paths.map((path) => path.split(/[/-]/)[2]))) {
          world.report(`aside-${kind} is deleted`);
        }
        world.durability.giveUpAside(volume.disk);
        for (const path of paths) volume.disk.lose(path);
      }
    };
    const isHealthy = (): boolean =>
      checks.all.every(({ cluster }) => cluster.health.status === "healthy");
    const hasFiles = (): boolean => volumes.some((volume) => volume.filesIn("aside/").length > 0);
    const violation = "a member stays degraded after its folders under aside/ were deleted";
    deleteAll();
    await checks.until(() => isHealthy() || hasFiles(), violation);
    if (isHealthy()) return;
    await world.wait(SET_ASIDE_MS);
    deleteAll();
    await checks.until(isHealthy, violation);
  }
}
