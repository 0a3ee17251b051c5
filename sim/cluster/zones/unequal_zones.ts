import type { Prng } from "../../../kit/pure/prng.ts";
import type { Process } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld, Slot } from "../world.ts";

/** Puts the machines into three zones of random sizes, one of which has a lone member. Any scenario can add it. */
export class UnequalZones implements Workload {
  /** The machine that is alone in its zone. */
  readonly lone: Slot;
  /** The zone of each address. A later machine without an entry joins one of the other two zones. */
  readonly zones: Map<string, string> = new Map();
  readonly #draw: () => string;

  constructor({ slots, streams }: ClusterWorld) {
    const random = streams.named("zones");
    const eastChance = 0.5 + 0.4 * random();
    this.#draw = () => random() < eastChance ? "east" : "west";
    const first = Math.floor(random() * slots.length);
    this.lone = slots[first]!;
    for (const [i, zone] of ["north", "east", "west"].entries()) {
      this.zones.set(slots[(first + i) % slots.length]!.addr, zone);
    }
  }

  options(_process: () => Process, _random: Prng, { addr }: Slot): { zone: string } {
    if (!this.zones.has(addr)) this.zones.set(addr, this.#draw());
    return { zone: this.zones.get(addr)! };
  }
}
