import { hasFeature } from "../../../cluster/coordination/core/features.ts";
import type { State } from "../../../cluster/coordination/core/state.ts";
import type { SimDisk } from "../../disk/disk.ts";
import type { Process } from "../process.ts";
import { Deletions, type DiskWorld } from "./deletions.ts";

/** The last file of a folder that waits for an operator. */
const REASON_FILE = /(^|\/)aside\/(data|raft)-\d+\/why\.txt$/;
const UNPROVEN_HISTORY = /partition (\d+) has continued from a history that lacks commits/;

/**
 * The two checks of clusters with timelines. A member deletes no write that only it has. It sets
 * nothing aside while all disks are intact, unless it was away during the upgrade to timelines and
 * a leader has forgotten the epochs of its replica.
 */
export class Durability {
  readonly #world: DiskWorld;
  readonly #deletions: Deletions;
  /** The members whose data an operator has given up. */
  readonly #removed = new Set<string>();
  /** The members that were up when a cluster with data got timelines, until all are in sync again. */
  #presentAtUpgrade: ReadonlySet<string> | undefined;
  #hasTimelines = false;
  #isIntact = true;
  violation: string | undefined;

  constructor(world: DiskWorld) {
    this.#world = world;
    this.#deletions = new Deletions({
      world,
      applies: ({ name }) => this.#hasTimelines && !this.#removed.has(name),
      fail: (violation) => this.violation ??= violation,
    });
  }

  /** Called when a member opens its disk. */
  attach(process: Process): void {
    this.#deletions.attach(process);
  }

  /** A member observed a state. */
  committed(state: State): void {
    if (this.#hasTimelines || !hasFeature(state, "timelines")) return;
    this.#hasTimelines = true;
    if (state.partitions.some(({ hasData }) => hasData)) {
      const present = state.members.filter(({ session }) => session !== undefined);
      this.#presentAtUpgrade = new Set(present.map(({ name }) => name));
    }
    // Without timelines a member may have set data aside in doubt.
    this.#isIntact &&= this.#findAside() === undefined;
  }

  /** A disk or a database is damaged, rewound or lost, or an operator gives data up. */
  harmed(): void {
    this.checkNothingAside();
    this.#isIntact = false;
  }

  /** An operator removes a member, which may then delete its replicas. */
  removed(name: string): void {
    this.harmed();
    this.#removed.add(name);
  }

  /** An operator is about to delete a disk's folders under `aside/`. */
  giveUpAside(disk: SimDisk): void {
    this.#deletions.giveUpAside(disk);
  }

  /** All members are in sync and have nothing aside, so that earlier harm excuses nothing more. */
  repaired(): void {
    this.#isIntact = true;
    this.#removed.clear();
    this.#presentAtUpgrade = undefined;
  }

  /** Only an operator deletes such a folder, so the cluster could not end healthy. */
  checkNothingAside(): void {
    const found = this.#hasTimelines && this.#isIntact ? this.#findAside() : undefined;
    if (found !== undefined) this.violation ??= `no disk was harmed, but ${found}`;
  }

  #findAside(): string | undefined {
    const world = this.#world;
    for (const [addr, disk] of world.dataDisks()) {
      const name = world.slots.find((slot) => slot.addr === addr)?.name ?? addr;
      for (const path of disk.names.filter((one) => REASON_FILE.test(one))) {
        const why = new TextDecoder().decode(disk.read(path)).trim();
        if (this.#isExcused(name, why)) continue;
        return `${name} has set aside ${path.replace("/why.txt", "")}, as ${why}`;
      }
    }
    return undefined;
  }

  #isExcused(name: string, why: string): boolean {
    const partition = UNPROVEN_HISTORY.exec(why)?.[1];
    return partition !== undefined && this.#presentAtUpgrade?.has(name) === false &&
      this.#deletions.forgottenEpochs.wasUnmatched(name, Number(partition));
  }
}
