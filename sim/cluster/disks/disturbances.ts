import { TIMES } from "../process.ts";
import { pick } from "./harms.ts";
import type { Site } from "./site.ts";

/** Runs a drill, in half of the cases while members pause and links break. */
export async function sometimesDisturbed(site: Site, drill: () => Promise<void>): Promise<void> {
  const { world } = site;
  let isActive = world.chance(0.5);
  if (!isActive) return await drill();
  const next = (): void =>
    void world.wait(2_000 * world.random() ** 2).then(() => {
      if (!isActive) return;
      disturb(site);
      next();
    });
  next();
  await drill();
  await world.wait(TIMES.evictAfterMs * world.random());
  isActive = false;
  world.heal();
}

function disturb({ world, machines }: Site): void {
  const { random, slots } = world;
  const [slot, other] = [pick(slots, random), pick(slots, random)];
  const process = world.living.get(slot.addr);
  const [draw, forMs] = [random(), 2 * TIMES.evictAfterMs * random() ** 3];
  if (draw < 0.35 || process === undefined) {
    if (world.heal()) world.report("heals");
  } else if (draw < 0.6) {
    world.report(`pauses ${slot.name} for ${forMs.toFixed(0)}`);
    world.pause(process, forMs, false);
  } else if (draw < 0.8 && slot !== other) {
    world.report(`cuts ${slot.name} ${other.name}`);
    world.cut(slot.addr, other.addr);
    if (world.chance(0.6)) world.cut(other.addr, slot.addr);
  } else {
    world.report(`isolates ${slot.name}`);
    world.isolate(process);
    machines.cutFromDatabase(slot, forMs);
  }
}
