import type { SimDisk } from "../../disk/disk.ts";
import type { Process } from "../process.ts";
import { Deletions, type DiskWorld } from "./deletions.ts";

/** The last file of a folder that waits for an operator. */
const REASON_FILE = /(^|\/)aside\/(data|raft)-\d+\/why\.txt$/;

/**
 * The two checks of clusters with disks. A member deletes no write that only it has. It sets
 * nothing aside while all disks are intact.
 */
export class Durability {
  readonly #world: DiskWorld;
  readonly #deletions: Deletions;
  #isIntact = true;
  violation: string | undefined;

  constructor(world: DiskWorld) {
    this.#world = world;
    this.#deletions = new Deletions({
      world,
      fail: (violation) => this.violation ??= violation,
    });
  }

  /** Called when a member opens its disk. */
  attach(process: Process): void {
    this.#deletions.attach(process);
  }

  /** A disk or a database is damaged, rewound or lost, or an operator gives data up. */
  harmed(): void {
    this.checkNothingAside();
    this.#isIntact = false;
  }

  /** An operator is about to delete a disk's folders under `aside/`. */
  giveUpAside(disk: SimDisk): void {
    this.#deletions.giveUpAside(disk);
  }

  /** All members are in sync and have nothing aside, so that earlier harm excuses nothing more. */
  repaired(): void {
    this.#isIntact = true;
  }

  /** Only an operator deletes such a folder, so the cluster could not end healthy. */
  checkNothingAside(): void {
    const found = this.#isIntact ? this.#findAside() : undefined;
    if (found !== undefined) this.violation ??= `no disk was harmed, but ${found}`;
  }

  #findAside(): string | undefined {
    const world = this.#world;
    for (const [addr, disk] of world.dataDisks()) {
      const name = world.slots.find((slot) => slot.addr === addr)?.name ?? addr;
      for (const path of disk.names.filter((one) => REASON_FILE.test(one))) {
        const why = new TextDecoder().decode(disk.read(path)).trim();
        return `${name} has set aside ${path.replace("/why.txt", "")}, as ${why}`;
      }
    }
    return undefined;
  }
}
