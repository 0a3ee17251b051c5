/**
 * A partition loses its replicas and its latest commits in the database at once, while a member
 * that depends on those commits survives. Random faults produce this in few seeds of a thousand.
 *
 * @module
 */
import { elect, exclusive } from "../../../cluster/services/jobs/mod.ts";
import { partitionOf, runtimeOf, TIMES } from "../process.ts";
import type { DatabaseFaults } from "./faults.ts";

/** Names a store, its key, a lock and a singleton, which therefore share a partition. */
const NAME = "lossy";
const POLL_MS = 10;

/** Runs the trial on a healthy cluster, unless every member has a replica of the partition. */
export async function lossyLoadTrial(faults: DatabaseFaults): Promise<void> {
  const { world, model } = faults;
  const living = [...world.living.values()];
  const holders = living.filter(({ cluster }) => cluster.isReplica(NAME));
  const survivor = living.find((process) => !holders.includes(process))?.cluster;
  if (survivor === undefined) return;
  world.report("trial-lossy-load");
  await survivor.store(NAME).set(NAME, true);
  const backup = model.tables.contents;

  await new Promise((held) => {
    void exclusive(holders[0]!.cluster, NAME, () => new Promise(() => held(undefined)));
  });
  let hasLocked = false;
  void exclusive(survivor, NAME, () => hasLocked = true);
  const singleton = await new Promise<AbortSignal>((started) =>
    elect(survivor, NAME, ({ signal }) => {
      started(signal);
      return new Promise((resolve) => signal.addEventListener("abort", resolve));
    })
  );
  await faults.wait(TIMES.leaseMs / 2);

  model.restore(backup);
  for (const process of holders) world.kill(process);
  world.startAll();
  await scanDuringLoad(faults);
  await faults.wait(10 * TIMES.leaseMs);
  if (!hasLocked) world.fail("a caller still waits for a free lock after a load");
  if (!singleton.aborted) world.fail("a singleton runs on a grant that the database has lost");
}

async function scanDuringLoad(faults: DatabaseFaults): Promise<void> {
  const { world, model } = faults;
  const findLoader = () =>
    world.living.values().find((process) =>
      runtimeOf(process)?.data.database?.loader.epochOf(partitionOf(NAME)) !== undefined
    );
  model.untilMs.readOnly = Infinity; // a load cannot fence, and so cannot end unobserved
  while (findLoader() === undefined) await faults.wait(POLL_MS);
  const { cluster } = findLoader()!;
  const scan = Array.fromAsync(cluster.store(NAME).entries());
  model.untilMs.readOnly = 0;
  if ((await scan).length === 0 && cluster.isReplica(NAME)) {
    world.fail("entries() skipped a partition that was being loaded");
  }
}
