/**
 * Deploys as teams do them. Each starts from a healthy cluster of established members.
 *
 * @module
 */
import { REPLICAS } from "../process.ts";
import type { Slot } from "../world.ts";
import type { Fleet } from "./fleet.ts";

/** The manual's times: from the crash of new members, and from a re-bootstrap. */
const AFTER_CRASH_MS = 15_000, AFTER_REBOOTSTRAP_MS = 10_000;
/** An eviction and its repairs. */
const SETTLE_MS = 90_000;

/** Runs one drill, and checks the cluster that it leaves. */
export async function deploy(fleet: Fleet): Promise<undefined> {
  const { world } = fleet;
  const old = world.slots.filter(({ weight }) => weight > 0);
  const canLoseMajority = world.slots.length === REPLICAS &&
    fleet.running.some((one) => one.strategy!.hasVote);
  const drills = [surge, surge, blueGreen, rolling, autoscale];
  const drill = canLoseMajority && world.chance(0.4)
    ? loseMajority
    : drills[world.int(drills.length)]!;
  world.report(`drill-${drill.name}`);
  await fleet.checkService(old[0]!, AFTER_CRASH_MS);
  await drill(fleet, old);
  await fleet.healthy(SETTLE_MS);
  await fleet.checkService(fleet.running[0]!, AFTER_CRASH_MS);
}

/** Seconds, and sometimes minutes. */
function lifetimeMs({ world }: Fleet): number {
  return world.random() * (world.chance(0.15) ? 180_000 : 20_000);
}

/** A bad release starts beside the old one, crashes in a loop, and is rolled back. */
async function surge(fleet: Fleet, old: readonly Slot[]): Promise<void> {
  const { world } = fleet;
  const release = fleet.create(3 + world.int(4));
  for (let restarts = world.int(3);; restarts--) {
    await fleet.wait(lifetimeMs(fleet));
    if (world.chance(0.4)) await struggle(fleet, release[0]!, old[world.int(old.length)]!);
    const spreadMs = world.chance(0.5) ? 0 : 2_000;
    for (const slot of release) {
      await fleet.wait(spreadMs * world.random());
      fleet.crash([slot]);
    }
    world.heal();
    await fleet.checkService(old[0]!, AFTER_CRASH_MS);
    if (restarts === 0) break;
    for (const slot of release) world.start(slot);
  }
  await checkRepair(fleet, old);
  await fleet.delete(release);
}

/** Before its crash, a new copy gets no responses from an old one. */
function struggle(fleet: Fleet, fresh: Slot, old: Slot): Promise<void> {
  const { world } = fleet;
  world.report(`cuts ${fresh.name} from ${old.name}`);
  world.cut(fresh.addr, old.addr);
  world.cut(old.addr, fresh.addr);
  return fleet.wait(20_000 * world.random());
}

/** The established members replace the replicas that were only in memory, long before an eviction. */
async function checkRepair(fleet: Fleet, old: readonly Slot[]): Promise<void> {
  if (fleet.world.disks !== undefined || old.length < REPLICAS) return;
  const { cluster } = fleet.world.living.get(old[0]!.addr)!;
  await fleet.within(AFTER_CRASH_MS, () => {
    const short = cluster.partitions.find(({ replicas }) =>
      replicas.filter(({ live }) => live).length < REPLICAS
    );
    return short && `partition ${short.id} is not repaired`;
  });
}

/** A whole new set becomes ready. Then the old set stops, or the new one in a rollback. */
async function blueGreen(fleet: Fleet): Promise<void> {
  const { world } = fleet;
  const green = fleet.create(world.slots.length);
  await fleet.ready(green);
  await fleet.healthy(AFTER_CRASH_MS);
  await fleet.wait(lifetimeMs(fleet));
  await fleet.delete(world.chance(0.7) ? world.slots : green);
}

/** Copies are replaced one by one, until the first new one crashes. The others follow, and the old release returns. */
async function rolling(fleet: Fleet, old: readonly Slot[]): Promise<void> {
  const { time, slots } = fleet.world;
  const crashAfterMs = 2 * lifetimeMs(fleet);
  const firstCrashMs = time.nowMs + crashAfterMs;
  const release: Slot[] = [], crashes: Promise<void>[] = [];
  // The established members keep `minReplicas`, and the majority of three or five voters.
  for (const slot of old.slice(slots.length < 5 ? 2 : 3)) {
    const fresh = fleet.create(1);
    release.push(...fresh);
    crashes.push(fleet.wait(crashAfterMs).then(() => fleet.crash(fresh)));
    await fleet.ready(fresh);
    await fleet.wait(5_000);
    if (time.nowMs >= firstCrashMs) break;
    await fleet.delete([slot]);
  }
  await Promise.all(crashes);
  await fleet.checkService(old[0]!, AFTER_CRASH_MS);
  await fleet.delete(release);
  await fleet.ready(fleet.create(slots.length - fleet.running.length));
}

/** Short-lived copies come and go, with or without a shutdown. */
async function autoscale(fleet: Fleet, old: readonly Slot[]): Promise<void> {
  const { world } = fleet;
  const extra: Slot[] = [];
  for (let round = 0; round < 4; round++) {
    extra.push(...fleet.create(1 + world.int(4)));
    await fleet.wait(15_000 * world.random());
    const ending = extra.splice(world.chance(0.5) ? 0 : world.int(extra.length));
    fleet.crash(world.chance(0.5) ? ending : ending.filter(() => world.chance(0.5)));
    await Promise.all([fleet.delete(ending), fleet.checkService(old[0]!, AFTER_CRASH_MS)]);
  }
}

/** Two of three copies are replaced under new names. With disks, an operator recovers. */
async function loseMajority(fleet: Fleet, old: readonly Slot[]): Promise<void> {
  const { world } = fleet;
  const survivor = world.living.get(old[world.int(old.length)]!.addr)!;
  const lost = world.slots.filter(({ addr }) => addr !== survivor.addr);
  fleet.crash(lost);
  await fleet.delete(lost);
  fleet.create(lost.length);
  if (world.disks !== undefined) {
    await fleet.wait(10_000);
    world.durability.harmed();
    world.call(survivor, "recover", (cluster) => cluster.recover());
  }
  await fleet.within(20_000, () => world.bootstraps > 1 ? undefined : "there is no re-bootstrap");
  await fleet.checkService(survivor, AFTER_REBOOTSTRAP_MS);
  if (survivor.calls.size > 0) throw new Error("recover() has not returned");
}
