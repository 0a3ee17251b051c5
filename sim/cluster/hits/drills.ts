/**
 * The bounds on lost counts, which hold while replication works. Each drill starts on a healthy
 * cluster, and returns a violation.
 *
 * @module
 */
import { awaitHealthy } from "../clocks.ts";
import { partitionOf, PARTITIONS, type Process, runtimeOf } from "../process.ts";
import { type Hits, LIMIT, type Visitor } from "./workload.ts";

/** The append in flight, its response and the next append, on the slowest network and disk. */
const REPLICATION_MS = 250;

type Violation = Promise<string | undefined>;

async function visit(hits: Hits, length: number, visitor = hits.visitor()): Promise<Visitor> {
  await Promise.all(Array.from({ length }, () => hits.request(visitor)));
  return visitor;
}

function anyMember({ serving, world }: Hits): Process {
  return serving[world.int(serving.length)]!;
}

async function stored(hits: Hits, { key }: Visitor): Promise<number> {
  return (await hits.stores.get(anyMember(hits))!.get(key))?.totalHits ?? 0;
}

async function recover({ world }: Hits): Promise<void> {
  world.startAll();
  await awaitHealthy(world);
}

async function readsAndResets(hits: Hits): Violation {
  const store = hits.stores.get(anyMember(hits))!;
  const visitor = await visit(hits, 3);
  await store.decrement(visitor.key);
  if (await stored(hits, visitor) !== 2) return "a read missed pending hits";
  for (const reset of [store.resetAll, store.resetKey, store.resetAll]) {
    await visit(hits, 2, visitor);
    await reset(visitor.key);
    if (await stored(hits, visitor) !== 0) return "a reset missed pending hits";
  }
}

async function deploy(hits: Hits): Violation {
  const { world } = hits;
  let isRunning = true;
  hits.isLossy = true;
  const load = hits.load(() => isRunning);
  for (let partition = 0; partition < PARTITIONS; partition++) {
    await world.wait(200);
    // A member without a replica refuses.
    await anyMember(hits).cluster.transferLeadership(partition as never, anyMember(hits).name)
      .catch(() => {});
  }
  const replaced = anyMember(hits);
  world.end(replaced, world.chance(0.7) ? "close" : "leave");
  while (world.living.has(replaced.addr)) await world.wait(100);
  await recover(hits);
  isRunning = false;
  for (const visitor of await load) {
    const { key, counts, sent } = visitor;
    const total = await stored(hits, visitor);
    if (total > sent) return `counted too high: ${key} has ${total} of ${sent} hits after a deploy`;
    if (total < counts.length || new Set(counts).size < counts.length) {
      return `a deploy lost hits: ${key} has ${total} after the counts ${counts}`;
    }
  }
}

async function crash(hits: Hits): Violation {
  const { world } = hits;
  const [what, length, waitMs] = world.chance(0.5)
    ? ["a reached limit", LIMIT, REPLICATION_MS]
    : ["hits older than a second", 3, 1_000];
  const visitor = await visit(hits, length);
  await world.wait(waitMs);
  const leader = hits.serving.find(({ cluster }) => cluster.isLeader(visitor.key));
  if (leader === undefined) return;
  const { bootstraps } = world;
  const { inSync } = runtimeOf(leader)!.state.partitions[partitionOf(visitor.key)]!;
  world.kill(leader);
  await recover(hits);
  if (inSync.length < 2 || world.bootstraps > bootstraps) return;
  if (await stored(hits, visitor) < length) return `a crash lost ${what}`;
}

/** Runs the drills, and returns the first violation. */
export async function runDrills(hits: Hits): Violation {
  for (const drill of [readsAndResets, deploy, crash]) {
    await recover(hits);
    hits.world.report(`drills ${drill.name}`);
    hits.isLossy = false;
    const violation = await drill(hits) ?? hits.violation;
    if (violation !== undefined) return violation;
  }
}
