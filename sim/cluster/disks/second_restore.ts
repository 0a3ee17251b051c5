/**
 * The drill in which an operator undoes a restore, on only some of the members.
 *
 * @module
 */
import { nameOf } from "../../../cluster/coordination/core/state.ts";
import type { Slot } from "../world.ts";
import { type Backup, restore } from "./restores.ts";
import type { Site } from "./site.ts";
import { boot, drawDelayMs, shuffled, stopAll } from "./steps.ts";

/**
 * All directories are restored, and then a majority of the voters returns to the history that this
 * restore abandoned. The other members keep a history that wins every comparison, but has lost its
 * voters, so they must give it up.
 */
export async function restoreTwice(site: Site): Promise<void> {
  const { world, pods, checks, clients, backups } = site;
  // A staggered start may evict a member. The histories then have different members, in which case
  // the cluster may need an operator and its calls are not checked, so most drills avoid that.
  const isStaggered = world.chance(0.2);
  const startAll = async (): Promise<void> => {
    if (isStaggered) await boot(site);
    else for (const slot of shuffled(world)) pods.start(slot);
  };
  const earlier = backups.at(-1)!;
  // Writes alone do not advance the state's version, by which members detect a fork.
  await stopAll(site);
  await startAll();
  await site.settle("from a restart");
  await clients.writeAll(checks.all[0]!);
  site.backUp();
  const abandoned = backups.at(-1)!;
  await restore(site, allFrom(earlier, world.slots), true, startAll);
  await clients.writeAll(checks.all[0]!);

  const voters = shuffled(world).filter(({ name }) => abandoned.voters.map(nameOf).includes(name));
  const majority = voters.slice(0, Math.floor(voters.length / 2) + 1);
  await restore(site, allFrom(abandoned, majority), true, async () => {
    await boot(site, [], majority);
    // Restored voters that meet the later history before they have a leader abstain from elections.
    await checks.until(
      () => checks.all.some(({ strategy }) => strategy?.holdsLease),
      "a restored majority elects no leader",
    );
    await world.wait(drawDelayMs(world));
    await boot(site, [], world.slots.filter((slot) => !majority.includes(slot)));
  });
}

function allFrom(backup: Backup, slots: readonly Slot[]): ReadonlyMap<Slot, Backup> {
  return new Map(slots.map((slot) => [slot, backup]));
}
