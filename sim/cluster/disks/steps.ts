/**
 * The stops and starts from which the drills are made.
 *
 * @module
 */
import { TIMES } from "../process.ts";
import type { ClusterWorld, Slot } from "../world.ts";
import { pick } from "./harms.ts";
import type { Stop } from "./pods.ts";
import type { Site } from "./site.ts";

export const STOPS: readonly Stop[] = ["close", "kill", "power"];

/** Sometimes restarts members while a harmed one may still be recovering. */
export async function restartAgain(site: Site): Promise<void> {
  while (site.world.chance(0.3)) {
    await site.world.wait(3_000 * site.world.random() ** 2);
    await restartSome(site);
  }
}

/** Restarts one member, or all. */
export async function restartSome(site: Site): Promise<void> {
  const { world, pods } = site;
  if (world.chance(0.4)) {
    await stopAll(site);
    return await boot(site);
  }
  const slot = pick(world.slots, world.random);
  await pods.stop(slot, pick(STOPS, world.random));
  await world.wait(drawDelayMs(world));
  pods.start(slot);
}

export async function stopAll({ world, pods }: Site): Promise<void> {
  const how = pick(STOPS, world.random);
  if (how === "close" && world.chance(0.5)) {
    for (const slot of shuffled(world)) await pods.stop(slot, how);
  } else await Promise.all(world.slots.map((slot) => pods.stop(slot, how)));
  // Terms and versions restart from the wall clock's second.
  await world.wait(1_000);
}

/** Starts members in a random order, except that some come first. */
export async function boot(
  { world, pods }: Site,
  first: readonly Slot[] = [],
  slots: readonly Slot[] = world.slots,
): Promise<void> {
  const others = shuffled(world).filter((slot) => slots.includes(slot) && !first.includes(slot));
  const isStaggered = world.chance(0.7);
  for (const [i, slot] of [...first, ...others].entries()) {
    if (i > 0) await world.wait(isStaggered ? drawDelayMs(world) : 50 * world.random());
    pods.start(slot);
  }
}

/** Mostly short, but sometimes longer than a lease, or than `evictAfterMs`. */
export function drawDelayMs({ random }: ClusterWorld): number {
  const draw = random();
  if (draw < 0.45) return 300 * random();
  return draw < 0.75 ? 3 * TIMES.leaseMs * random() : TIMES.evictAfterMs * (1 + 2 * random());
}

export function shuffled({ slots, random }: ClusterWorld): readonly Slot[] {
  return slots.map((slot) => ({ slot, rank: random() })).sort((a, b) => a.rank - b.rank)
    .map(({ slot }) => slot);
}
