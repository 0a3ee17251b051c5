import { keyIn, PARTITIONS, type Process } from "../process.ts";
import { Violation } from "../progress_checks.ts";
import type { ClusterWorld } from "../world.ts";

const STORE = "seats";

/** Writes each key and setting once, and checks that the acknowledged ones are kept. */
export class Writes {
  readonly #world: ClusterWorld;
  #acknowledged: { readonly name: string; readonly isSetting: boolean }[] = [];
  #serial = 0;

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  /** Writes a new key or setting. */
  async add({ cluster }: Process): Promise<void> {
    const isSetting = this.#world.chance(0.4);
    const name = keyIn(this.#world.int(PARTITIONS), `${++this.#serial}-`);
    await (isSetting ? cluster.setting(name).set(name) : cluster.store(STORE).set(name, name));
    this.#acknowledged.push({ name, isSetting });
  }

  /** Forgets the writes so far, as those of a cluster that was given up. */
  clear(): void {
    this.#acknowledged = [];
  }

  /** @throws {Violation} If a running member lacks an acknowledged write. */
  async audit(): Promise<void> {
    for (const { cluster, name: reader } of this.#world.living.values()) {
      for (const { name, isSetting } of this.#acknowledged) {
        const value = isSetting
          ? cluster.setting(name).value
          : await cluster.store(STORE).get(name);
        if (value === name) continue;
        throw new Violation(`the ${isSetting ? "setting" : "key"} ${name} is lost on ${reader}`);
      }
    }
    this.#world.count("kept", this.#acknowledged.length);
  }
}
