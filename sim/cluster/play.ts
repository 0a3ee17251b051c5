/**
 * Whole clusters, as shipped, in virtual time: members are killed, paused, cut off, started anew, and what must always hold is looked at after
 * every instant.
 *
 * @module
 */
import { disturb } from "./faults.ts";
import type { Scenario, Workload } from "./scenario.ts";
import { scenario as members } from "./scenarios/members.ts";
import { ClusterWorld } from "./world.ts";

/** What became of a play. */
export interface Played {
  readonly seed: number;
  readonly violation: string | undefined;
  /** Virtual milliseconds. */
  readonly tookMs: number;
  /** How often each thing happened. */
  readonly counts: Readonly<Record<string, number>>;
}

/** Options of {@link playCluster}. */
export interface ClusterPlayOptions {
  /** What runs on the members. @default {that of `scenarios/members.ts`} */
  readonly scenario?: Scenario;
  /** Told what happens. */
  readonly log?: (atMs: number, text: string) => void;
  /** How long there are faults, virtual milliseconds. @default {12000} */
  readonly faultsMs?: number;
}

/** How long it may take until all is well again. */
const RECOVERY_MS = 60_000;

/** Plays one seed. */
export async function playCluster(
  seed: number,
  { log, scenario = members, faultsMs = 12_000 }: ClusterPlayOptions = {},
): Promise<Played> {
  const world = new ClusterWorld(seed, scenario, log);
  let violation: string | undefined;
  try {
    await play(world, faultsMs);
  } catch (error) {
    violation = error instanceof Error ? error.message : String(error);
    world.log(`VIOLATION ${violation}`);
  }
  return { seed, violation, tookMs: world.time.nowMs, counts: world.counts };
}

async function play(world: ClusterWorld, faultsMs: number): Promise<void> {
  const { time } = world;
  world.startSome();
  await time.advance(world.chance(0.6) ? 3_000 : 0);
  const untilMs = time.nowMs + faultsMs;
  while (time.nowMs < untilMs) {
    await time.advance(world.random() ** 3 * 2_500);
    disturb(world);
  }
  // All comes back, and can talk: it must become one healthy cluster.
  world.calm();
  await until(world, () => [...world.living.values()].every(({ closing }) => !closing));
  world.startAll();
  if (!await until(world, () => world.excused || world.unsettled() === undefined)) {
    throw new Error(`not one healthy cluster again: ${world.unsettled()}`);
  }
  if (world.excused) return world.say("excused: all seeds had lost their memory");
  for (const workload of world.workloads) await finish(world, workload);
}

async function finish(world: ClusterWorld, workload: Workload): Promise<void> {
  if (workload.finish === undefined) return;
  let end: { readonly violation: string | undefined } | undefined;
  Promise.resolve(workload.finish()).catch((error) => `the last checks failed: ${error}`)
    .then((violation) => end = { violation });
  if (!await until(world, () => end !== undefined)) throw new Error("the last checks do not end");
  if (end!.violation !== undefined) throw new Error(end!.violation);
}

/** Lets time pass until something holds. @returns Whether it did in time. */
async function until({ time }: ClusterWorld, holds: () => boolean): Promise<boolean> {
  for (const endMs = time.nowMs + RECOVERY_MS; time.nowMs < endMs; await time.advance(250)) {
    if (holds()) return true;
  }
  return false;
}
