/**
 * Simulates whole clusters in virtual time. Members are killed, paused, partitioned and restarted, and
 * invariants are checked after every step.
 *
 * @module
 */
import { repairClocks } from "./clocks.ts";
import { giveUpDestroyedDisks } from "./destroyed_disks.ts";
import { injectFault } from "./faults.ts";
import type { Scenario, Workload } from "./scenario.ts";
import { scenario as members } from "./scenarios/members.ts";
import { ClusterWorld } from "./world.ts";

/** The result of one run. */
export interface ClusterRunResult {
  readonly seed: number;
  readonly violation: string | undefined;
  /** Virtual milliseconds. */
  readonly tookMs: number;
  /** Occurrences of each event. */
  readonly counts: Readonly<Record<string, number>>;
}

/** Options of {@link runCluster}. */
export interface ClusterRunOptions {
  /** The workload. @default {that of `scenarios/members.ts`} */
  readonly scenario?: Scenario;
  /** Receives the run's log. */
  readonly log?: (atMs: number, text: string) => void;
  /** Duration of the fault phase, in virtual milliseconds. @default {the scenario's} */
  readonly faultsMs?: number;
}

/** The deadline for recovery after the faults end. */
const RECOVERY_MS = 60_000;

/** Runs one seed. */
export async function runCluster(
  seed: number,
  { log, scenario = members, faultsMs = scenario.faultsMs ?? 12_000 }: ClusterRunOptions = {},
): Promise<ClusterRunResult> {
  const world = new ClusterWorld(seed, scenario, log);
  let violation: string | undefined;
  try {
    await runPhases(world, faultsMs);
    world.durability.checkNothingAside();
    if (world.durability.violation !== undefined) throw new Error(world.durability.violation);
  } catch (error) {
    violation = error instanceof Error ? error.message : String(error);
    world.log(`VIOLATION ${violation}`);
  }
  return { seed, violation, tookMs: world.time.nowMs, counts: world.counts };
}

async function runPhases(world: ClusterWorld, faultsMs: number): Promise<void> {
  const { time } = world;
  world.startSome();
  await time.advance(world.chance(0.6) ? 3_000 : 0);
  const untilMs = time.nowMs + faultsMs;
  while (time.nowMs < untilMs) {
    await time.advance(world.random() ** 3 * 2_500);
    injectFault(world);
  }
  // With all members restarted and the network healed, one healthy cluster must form.
  world.endFaults();
  await until(world, () => [...world.living.values()].every(({ closing }) => !closing));
  world.startAll();
  const hasRecovered = () => {
    repairClocks(world.living.values());
    giveUpDestroyedDisks(world);
    return world.excused || world.unsettled() === undefined;
  };
  if (!await until(world, hasRecovered)) {
    throw new Error(`the cluster did not recover: ${world.unsettled()}`);
  }
  if (world.excused) return world.report("excused: no seed or no majority had the latest state");
  for (const workload of world.workloads) await finish(world, workload);
}

async function finish(world: ClusterWorld, workload: Workload): Promise<void> {
  if (workload.finish === undefined) return;
  let end: { readonly violation: string | undefined } | undefined;
  Promise.resolve(workload.finish()).catch((error) => `the final checks failed: ${error}`)
    .then((violation) => end = { violation });
  if (!await until(world, () => end !== undefined, workload.finishMs)) {
    throw new Error("the final checks timed out");
  }
  if (end!.violation !== undefined) throw new Error(end!.violation);
}

/** Advances time until a condition holds. Returns `false` after `timeoutMs`. */
async function until(
  { time }: ClusterWorld,
  holds: () => boolean,
  timeoutMs = RECOVERY_MS,
): Promise<boolean> {
  for (const endMs = time.nowMs + timeoutMs; time.nowMs < endMs; await time.advance(250)) {
    if (holds()) return true;
  }
  return false;
}
