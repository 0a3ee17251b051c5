import { TIMES } from "../process.ts";
import { ProgressChecks, Violation } from "../progress_checks.ts";
import type { ClusterWorld } from "../world.ts";

const COMMITS = 10;
/** Without noticing its loss, a follower would rejoin only after its eviction, which takes longer. */
const REJOIN_MS = 8 * TIMES.leaseMs;

/**
 * Rewinds a follower's Raft log in a cluster that has settled, and checks that it soon sees a
 * later commit. Among random faults a new controller would hide a follower that stays behind, since
 * only the old one counts on the lost entries.
 *
 * @returns Whether there was a voter that the majority does not need.
 */
export async function rewindFollower(world: ClusterWorld): Promise<boolean> {
  const checks = new ProgressChecks(world);
  const voters = checks.all.filter(({ strategy }) => strategy?.hasVote);
  const controller = voters.find(({ strategy }) => strategy!.controller?.self);
  const follower = voters.find((one) => one !== controller);
  if (voters.length < 3 || controller === undefined || follower === undefined) return false;
  world.report(`rewinds the Raft log of ${follower.name}`);
  const setting = controller.cluster.setting<number>("rewound");
  const restore = world.disks!.get(follower.addr)!.snapshot();
  for (let i = 0; i < COMMITS; i++) await setting.set(i);
  await checks.sleep(TIMES.leaseMs / 2);
  world.kill(follower);
  restore();
  world.restored();
  world.start(follower);
  await setting.set(COMMITS);
  const { version } = controller.state!;
  await checks.sleep(REJOIN_MS);
  if ((world.living.get(follower.addr)!.state?.version ?? 0) < version) {
    throw new Violation(`${follower.name} stays behind with its rewound Raft log`);
  }
  await checks.settle("from a rewound Raft log");
  return true;
}
