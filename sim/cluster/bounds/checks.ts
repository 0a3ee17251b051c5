/**
 * The checks that drills share. Each needs a cluster without random faults, and throws its violation.
 *
 * @module
 */
import { Cluster } from "../../../cluster/mod.ts";
import { memory } from "../../../cluster/coordination/memory/memory.ts";
import { LAST_TOKEN } from "../../../cluster/services/queues/core/records.ts";
import type { Entries } from "../../../cluster/store/core/replica/entries.ts";
import { synchronizeClocks } from "../clocks.ts";
import { onEngineStart, PARTITIONS, type Process, replicaOf, TIMES } from "../process.ts";
import { isFull } from "../store/budget.ts";
import { KINDS } from "./holders.ts";
import type { Site } from "./site.ts";

const READY_MS = 20_000;
const RECOVERY_MS = 15_000;

export function expect(holds: boolean, otherwise: string): asserts holds {
  if (!holds) throw new Error(otherwise);
}

/**
 * Uses sessions and small queues of both kinds while `cause` runs, and once more after it.
 *
 * @param maxShare From this usage on, they may be refused.
 */
export async function checkSmallUsers(
  site: Site,
  cause: () => Promise<unknown>,
  maxShare: number = Infinity,
): Promise<void> {
  const { invariants } = site;
  const use = () =>
    Promise.all((["store", "queue", "bullmq"] as const).map(async (kind) => {
      const holder = site.application().holder(kind, "small");
      const key = `user${site.world.int(4)}`;
      try {
        await holder.put(key, "session");
      } catch (error) {
        if (!isFull(error)) throw error;
        const percent = Math.round(100 * invariants.peakShare);
        return expect(
          invariants.peakShare >= maxShare,
          `a small ${kind} was refused at ${percent} %`,
        );
      }
      expect(await holder.get(key) === "session", `a small ${kind} lost a write`);
      await holder.delete(key);
    }));
  let isOver = false;
  await Promise.all([
    cause().finally(() => isOver = true),
    (async () => {
      for (; !isOver; await site.sleep(TIMES.leaseMs / 2)) await use();
      await use();
    })(),
  ]);
}

/** Checks that all members become healthy, and that each module then accepts a large write. */
export async function checkService(site: Site): Promise<void> {
  await site.until(RECOVERY_MS, () => {
    const reasons = site.members.flatMap(({ cluster }) => cluster.health.reasons);
    // The faults have set clocks, which matters once an entry can expire.
    if (reasons.some((reason) => reason.includes("synchronize"))) synchronizeClocks(site.members);
    return reasons.length > 0 && `service has not returned (${reasons[0]})`;
  });
  const text = site.text("later", Math.min(site.invariants.itemBytes / 2, 16_384));
  await Promise.all(KINDS.map(async (kind) => {
    const holder = site.application().holder(kind, "later");
    await holder.put("later", text);
    expect(await holder.get("later") === text, `${kind} lost a write after the recovery`);
    await holder.delete("later");
  }));
}

/** Replaces members one after another, each as soon as its predecessor is ready. */
export async function replace(site: Site, members: readonly Process[]): Promise<void> {
  const { world, invariants } = site;
  const holders = site.members.filter(({ cluster }) => cluster.self.weight > 0).length;
  if (holders < 3) return; // a replacement would lose data, or stop writes
  invariants.hasRepairs = true;
  for (const old of members) {
    const { name, addr } = old;
    world.report(`replaces ${name}`);
    if (members.length === 1 && world.chance(0.5)) world.kill(old);
    else world.end(old, "close");
    await site.until(READY_MS, () => world.living.has(addr) && `${name} has not closed`);
    world.start(old);
    await site.until(READY_MS, () => {
      const { health } = world.living.get(addr)!.cluster;
      return !health.ready && `the replaced ${name} is not ready (${health.reasons.join("; ")})`;
    });
  }
}

/** Checks that a backup restores to equal entries on one member with the same budget. Nothing may write meanwhile. */
export async function checkBackup(site: Site): Promise<void> {
  const { world } = site;
  const chunks = await Array.fromAsync(site.pick(site.members).cluster.backup());
  const original = contentsOf(Array.from({ length: PARTITIONS }, (_, partition) => {
    const leader = site.members.find(({ cluster }) => cluster.isLeader(partition as never));
    return leader && replicaOf(leader, partition)?.replica.entries;
  }));
  // The other cluster has its own virtual time.
  const restoring = restore(chunks, 1 + world.int(4), site.invariants.budgetBytes);
  world.time.holdUntil(restoring);
  const restored = await restoring.catch((error) => {
    throw new Error(`a backup cannot be restored: ${error}`);
  });
  world.report(`restores ${restored.size} entries`);
  for (const key of new Set([...original.keys(), ...restored.keys()])) {
    const [before, after] = [original.get(key), restored.get(key)];
    expect(
      before === after,
      `a restore changed ${
        JSON.stringify(key.slice(0, 80))
      } from ${before?.length} to ${after?.length} characters`,
    );
  }
}

async function restore(
  chunks: readonly Uint8Array[],
  partitions: number,
  maxDataBytes: number,
): Promise<ReadonlyMap<string, string>> {
  const cluster = await Cluster.join({
    coordination: memory({ seed: 1 }),
    partitions,
    maxDataBytes,
    logger: false,
  });
  try {
    await cluster.restore(ReadableStream.from(chunks));
    const all: Entries[] = [];
    onEngineStart(cluster, ({ data }) => {
      for (const { replica } of data.replicas.all.values()) all.push(replica.entries);
    });
    return contentsOf(all);
  } finally {
    await cluster.close();
  }
}

/** A counter of fencing tokens belongs to its partition, so a restore does not copy it. */
function contentsOf(all: readonly (Entries | undefined)[]): ReadonlyMap<string, string> {
  return new Map(all.flatMap((entries) =>
    entries?.keys().filter((key) => key !== LAST_TOKEN)
      .map((key) => [key, entries.peek(key).text!] as const) ?? []
  ));
}
