import { TIMES } from "../process.ts";
import { sometimesDisturbed } from "./disturbances.ts";
import { pick } from "./harms.ts";
import type { Site } from "./site.ts";
import { boot, drawDelayMs, restartAgain, shuffled, stopAll, STOPS } from "./steps.ts";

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
  await boot(site, site.world.chance(0.5) ? [victim] : []);
  await restartAgain(site);
}

/** All members stop with intact disks, and one returns only after its eviction, if the others can evict it. */
export function returnLate(site: Site): Promise<void> {
  const { world, pods } = site;
  return sometimesDisturbed(site, async () => {
    const [late, ...others] = shuffled(world);
    await stopAll(site);
    await boot(site, [], others);
    await world.wait(TIMES.evictAfterMs * (1 + 2 * world.random()));
    await restartAgain(site);
    pods.start(late!);
  });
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
  older.isOtherCluster = machines.coordination === "raft";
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
