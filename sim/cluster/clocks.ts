import { type Process, runtimeOf } from "./process.ts";
import type { ClusterWorld } from "./world.ts";

/** Waits until the cluster is healthy. Members can find a wrong clock long after the fault. */
export async function awaitHealthy(world: ClusterWorld): Promise<void> {
  do {
    await world.wait(250);
    repairClocks(world.living.values());
  } while (world.unsettled() !== undefined);
}

/** Applies the remedy that health names, if a member has found a wrong clock. */
export function repairClocks(processes: Iterable<Process>): void {
  const awake = [...processes].filter(({ sim }) => sim.awake);
  if (awake.some((process) => runtimeOf(process)?.data.expiryClock.problem)) {
    synchronizeClocks(awake);
  }
}

/** Steps the wall clock of each target forward to the latest among `processes`, if it lags by more than the tolerance. */
export function synchronizeClocks(
  processes: Iterable<Process>,
  options: { readonly targets?: readonly Process[]; readonly toleranceMs?: number } = {},
): void {
  const all = [...processes];
  const { targets = all, toleranceMs = 0 } = options;
  const latestMs = Math.max(...all.map(({ sim }) => sim.wallMs()));
  for (const { sim } of targets) {
    const behindMs = latestMs - sim.wallMs();
    if (behindMs > toleranceMs) sim.setWall(behindMs);
  }
}
