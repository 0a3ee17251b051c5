import { TIMES } from "../process.ts";
import type { ClusterWorld, Slot } from "../world.ts";
import { pick } from "./harms.ts";
import type { Stop } from "./pods.ts";
import type { Site } from "./site.ts";

const STOPS: readonly Stop[] = ["close", "kill", "power"];

/** One member restarts with a harmed disk while the others run. */
export async function restartOne(site: Site): Promise<void> {
  const { world, pods } = site;
  const victim = site.drawVictim();
  await pods.stop(victim, pick(STOPS, world.random));
  site.harm(victim);
  await world.wait(drawDelayMs(world));
  pods.start(victim);
  await restartAgain(site);
}

/** All members stop, and one comes back with a harmed disk. */
export async function restartAll(site: Site): Promise<void> {
  const victim = site.drawVictim();
  await stopAll(site);
  site.harm(victim);
  await boot(site, site.world.chance(0.5) ? victim : undefined);
  await restartAgain(site);
}

/** A rolling restart, which harms one disk. It waits for each member only until that is ready. */
export async function deploy(site: Site): Promise<void> {
  const { world, pods, checks } = site;
  const victim = site.drawVictim();
  for (const slot of shuffled(world)) {
    if (slot === victim) await site.settle("in a deploy");
    await pods.stop(slot, "close");
    if (slot === victim) site.harm(victim);
    await world.wait(500 * world.random());
    pods.start(slot);
    await checks.until(
      () => world.living.get(slot.addr)?.cluster.health.ready,
      `no recovery in a deploy, as ${slot.name} is not ready`,
    );
  }
}

/** All members start once without their volumes, and then on their own again. */
export async function startEmpty(site: Site): Promise<void> {
  const { world, machines, older } = site;
  await stopAll(site);
  const volumes = world.slots.map((slot) => machines.volumeOf(slot));
  const disks = volumes.map(({ disk }) => disk);
  for (const volume of volumes) volume.empty();
  // With Raft, no trace of the cluster is left, so the members bootstrap another one.
  older.isOtherCluster = machines.usesRaft;
  world.restored();
  await boot(site);
  await world.wait(TIMES.leaseMs + 2 * TIMES.evictAfterMs * world.random());
  await stopAll(site);
  older.isOtherCluster = false;
  volumes.forEach((volume, i) => volume.disk = disks[i]!);
  await boot(site);
}

/** A lone member replaces `dir` with `persist`. If it is refused, the operator goes back. */
export async function switchToPersist(site: Site): Promise<void> {
  const { world, machines, pods, checks } = site;
  const slot = world.slots[0]!;
  await pods.stop(slot, pick(STOPS, world.random));
  await world.wait(drawDelayMs(world));
  machines.persists = true;
  pods.acceptedErrors.set(slot.name, /persist/);
  pods.start(slot);
  const { cluster } = world.living.get(slot.addr)!;
  await checks.until(
    () => cluster.health.ready || !world.living.has(slot.addr),
    "the switch to persist neither succeeds nor is refused",
  );
  if (cluster.health.ready) return;
  await pods.stop(slot, "kill");
  machines.persists = false;
  pods.start(slot);
}

/** Sometimes restarts members while the harmed one may still be recovering. */
async function restartAgain(site: Site): Promise<void> {
  const { world, pods } = site;
  while (world.chance(0.3)) {
    await world.wait(3_000 * world.random() ** 2);
    if (world.chance(0.4)) {
      await stopAll(site);
      await boot(site);
      continue;
    }
    const slot = pick(world.slots, world.random);
    await pods.stop(slot, pick(STOPS, world.random));
    await world.wait(drawDelayMs(world));
    pods.start(slot);
  }
}

async function stopAll({ world, pods }: Site): Promise<void> {
  const how = pick(STOPS, world.random);
  if (how === "close" && world.chance(0.5)) {
    for (const slot of shuffled(world)) await pods.stop(slot, how);
  } else await Promise.all(world.slots.map((slot) => pods.stop(slot, how)));
  // Terms and versions restart from the wall clock's second.
  await world.wait(1_000);
}

/** Starts all members in a random order. */
async function boot({ world, pods }: Site, first?: Slot): Promise<void> {
  const others = shuffled(world).filter((slot) => slot !== first);
  const isStaggered = world.chance(0.7);
  for (const [i, slot] of (first ? [first, ...others] : others).entries()) {
    if (i > 0) await world.wait(isStaggered ? drawDelayMs(world) : 50 * world.random());
    pods.start(slot);
  }
}

/** Mostly short, but sometimes longer than a lease, or than `evictAfterMs`. */
function drawDelayMs({ random }: ClusterWorld): number {
  const draw = random();
  if (draw < 0.45) return 300 * random();
  return draw < 0.75 ? 3 * TIMES.leaseMs * random() : TIMES.evictAfterMs * (1 + 2 * random());
}

function shuffled({ slots, random }: ClusterWorld): readonly Slot[] {
  return slots.map((slot) => ({ slot, rank: random() })).sort((a, b) => a.rank - b.rank)
    .map(({ slot }) => slot);
}
