/**
 * The drill that restores several directories, and the past from which their snapshots come.
 *
 * @module
 */
import { judgeFork, type Side } from "../../../cluster/coordination/core/bootstrap/forks.ts";
import { nameOf } from "../../../cluster/coordination/core/state.ts";
import type { SimDisk } from "../../disk/disk.ts";
import { type Process, summaryOf, TIMES } from "../process.ts";
import { Violation } from "../progress_checks.ts";
import type { Slot } from "../world.ts";
import { sometimesDisturbed } from "./disturbances.ts";
import { pick } from "./harms.ts";
import type { Site } from "./site.ts";
import { boot, restartAgain, restartSome, shuffled, stopAll, STOPS } from "./steps.ts";
import { storedValues } from "./stored_values.ts";

/** What health must name in a cluster that does not recover by itself. */
const REMEDY = /recover\(\)|runbook|[Rr]emove/;

/** Ends a run whose members form no single cluster again. Their snapshots are of other members, or a majority has forgotten its votes. */
export class NeedsOperator extends Error {}

/** The volume snapshots of the members that ran at one moment. */
export interface Backup {
  readonly disks: ReadonlyMap<Slot, SimDisk>;
  /** The incarnations of the members. */
  readonly members: string;
  readonly voters: readonly string[];
}

/** The Raft voters that a process knows. */
export function votersOf(process: Process): readonly string[] {
  return summaryOf(process)?.voters.map(([id]) => id).sort() ?? [];
}

/** Two or three directories are restored, or one of two, while the other members run or are down. */
export async function restoreSeveral(site: Site): Promise<void> {
  const { world } = site;
  if (world.chance(0.35)) await shrinkAndGrow(site);
  else if (world.chance(0.6)) await restartAndWrite(site);
  const backups = drawBackups(site);
  const stopsAll = world.chance(0.75);
  await restore(site, backups, stopsAll, () =>
    sometimesDisturbed(site, async () => {
      await boot(site, world.chance(0.6) ? [...backups.keys()] : []);
      await restartAgain(site);
    }));
}

/**
 * Stops members, replaces their directories with snapshots, and waits for the cluster to recover.
 *
 * @param stopsAll Whether the members that keep their directories stop too.
 * @param start Starts all stopped members.
 * @throws {NeedsOperator} If the cluster need not recover by itself, and does not.
 */
export async function restore(
  site: Site,
  backups: ReadonlyMap<Slot, Backup>,
  stopsAll: boolean,
  start: () => Promise<void>,
): Promise<void> {
  const { world, pods, machines, older, clients } = site;
  const victims = [...backups.keys()];
  const hasSameMembers = backups.values().every(({ members }) => members === site.members);
  if (stopsAll) await stopAll(site);
  else await Promise.all(victims.map((slot) => pods.stop(slot, pick(STOPS, world.random))));
  const hasSameVoters = backups.values().every(({ voters }) => `${voters}` === `${site.voters}`);
  const intactVoters = site.voters.filter((id) => !victims.some(({ name }) => name === nameOf(id)));
  const mustRecover = hasSameMembers &&
    (hasSameVoters || intactVoters.length > site.voters.length / 2);
  for (const [slot, backup] of backups) {
    world.log(
      `restores ${slot.name} from the time of ${backup.members}, with the voters ${backup.voters}`,
    );
    machines.volumeOf(slot).disk = backup.disks.get(slot)!.fork();
  }
  world.report(`restores-${victims.length} of ${world.slots.length} directories`);
  world.restored(older.state.version);
  // Otherwise the restored members may be a majority of their own, beside that of the intact ones.
  older.mayBeSplit = !(stopsAll && hasSameMembers && hasSameVoters);
  clients.restart(await storedValues([...world.dataDisks().values()]));
  await start();
  const settle = () => site.settle("from several restored directories");
  await settle().catch(async (error) => {
    if (!mustRecover || !await givesUpLaterHistory(site)) throw error;
    await settle();
  }).catch((error) => {
    const isAdvised = [...world.living.values()].some(({ cluster }) =>
      cluster.health.reasons.some((reason) => REMEDY.test(reason))
    );
    if (mustRecover || !(error instanceof Violation)) throw error;
    throw isAdvised
      ? new NeedsOperator()
      : new Violation(`${error.message}, and health names no remedy`);
  });
  if (!older.mayBeSplit) return;
  older.mayBeSplit = false;
  older.state = site.checks.all[0]!.state!;
  site.voters = votersOf(site.checks.all[0]!);
  world.restored(older.state.version);
  clients.restart(undefined);
}

/**
 * A majority that is restored to a history which an earlier restore has abandoned must not displace
 * the later one by itself. An operator then follows health's advice, after which the cluster must
 * recover.
 *
 * @returns Whether that was the case.
 */
async function givesUpLaterHistory({ world, pods, older }: Site): Promise<boolean> {
  const sides = [...world.living.values()].flatMap((process) => {
    const summary = summaryOf(process), history = summary?.history;
    return history ? { process, ...summary, history, member: process.strategy!.member } : [];
  });
  const abandonedBy = (own: Side) =>
    sides.filter((other) => judgeFork(own, other)?.abandoned === "other");
  const later = sides.filter((own) =>
    abandonedBy(own).length > own.voters.length / 2 &&
    own.process.cluster.health.reasons.join().includes(`stop ${own.process.name} and restart`)
  ).map(({ process }) => process.name);
  if (later.length === 0) return false;
  world.report(`gives-up the later history of ${later}`);
  older.mayBeSplit = true;
  for (const slot of world.slots) await pods.stop(slot, "kill");
  for (const slot of world.slots) if (!later.includes(slot.name)) pods.start(slot);
  await world.wait(4 * TIMES.leaseMs);
  for (const slot of world.slots) pods.start(slot);
  return true;
}

/** Most restores take all directories from one backup. */
function drawBackups({ world, backups }: Site): ReadonlyMap<Slot, Backup> {
  const { random, slots } = world;
  const count = (slots.length === 2 ? 1 : 2) + (world.chance(0.35) ? 1 : 0);
  const common = pick(world.chance(0.6) ? backups.slice(-2) : backups, random);
  const isMixed = world.chance(0.3);
  return new Map(
    shuffled(world).map((slot) => [slot, isMixed ? pick(backups, random) : common] as const)
      .filter(([slot, { disks }]) => disks.has(slot)).slice(0, count),
  );
}

/** Leaves the snapshots behind a restart, after which the leaders have other epochs. */
async function restartAndWrite(site: Site): Promise<void> {
  await restartSome(site);
  await site.settle("from a restart");
  await site.clients.writeAll(site.checks.all[0]!);
}

/** Takes snapshots of a smaller cluster, which then grows again. The first seed stays. */
async function shrinkAndGrow(site: Site): Promise<void> {
  const { world, pods, clients, checks } = site;
  const leavers = world.slots.slice(1 + world.int(world.slots.length - 1));
  world.report(`shrinks by ${leavers.length}`);
  for (const slot of leavers) {
    await pods.stop(slot, "leave");
    await checks.settle(`from the departure of ${slot.name}`);
  }
  for (let copies = 0; copies < 2; copies++) {
    await clients.writeAll(checks.all[0]!);
    site.backUp();
  }
  for (const slot of leavers) pods.start(slot);
  await site.settle("from growing");
  await clients.writeAll(checks.all[0]!);
}
