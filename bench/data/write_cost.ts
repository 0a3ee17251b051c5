/** The processor time that members with a secret spend on a write. */
import { setTimeout as sleep } from "node:timers/promises";
import { median } from "../../kit/pure/median.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { type Remote, startRemote, type Usage } from "../../tests/support/remote.ts";
import { forInstalled } from "../commands.ts";
import { alternate, startedTogether } from "../slices.ts";
import type { functions as bursts } from "./burst_members.ts";
import type { Rows } from "./harness.ts";
import type { Done } from "./load.ts";
import type { functions as writer } from "./writer.ts";
import { startMembers } from "./writes.ts";

/** A build of the package on a runtime. */
export interface Subject {
  readonly command: readonly string[];
  readonly project: URL;
}

type Writer = Remote<typeof writer & { usage(): Usage }>;
type Cost = { readonly cpuMs: number; readonly calls: number };

/** The numbers of processes that write, and of callers in each. */
const LOADS = [[3, 200], [3, 8], [1, 1]] as const;
const SLICE_MS = 125;
/** V8 compiles for this long under each load, since each takes other paths. */
const WARM_MS = 3_000;

const BURST = [20_000, 600] as const;
const WARM_BURSTS = 6;
/** A process idles until V8 has collected and shrunk its heap, which can take 100 s. */
const MIN_IDLE_MS = 30_000, MAX_IDLE_MS = 120_000;
const SHRUNK_SHARE = 0.6;

/**
 * Runs a cluster of three processes for each subject. The clusters take turns, for `ms` each under
 * each load.
 *
 * @returns Each subject's microseconds for a write, summed over its processes, by load.
 */
export async function costByCallers(
  subjects: Readonly<Record<string, Subject>>,
  ms: number,
): Promise<Rows> {
  await using cleanup = new AsyncDisposableStack();
  const sides = await startSubjects(subjects, cleanup);
  const run = (ms: number, processes: number, callers: number) =>
    alternate(
      sides,
      2 * Math.ceil(ms / SLICE_MS / 2),
      (side) =>
        costOf(
          side,
          () => side.slice(0, processes).map((one) => one.call("write", callers, SLICE_MS)),
        ),
    );
  for (const [processes, callers] of LOADS) await run(WARM_MS, processes, callers);
  const rows: Rows = {};
  for (const [processes, callers] of LOADS) {
    rows[`callers: ${processes * callers}`] = microsecondsOf(await run(ms, processes, callers));
  }
  return rows;
}

/** Starts a cluster of three processes for each subject. */
export function startSubjects(
  subjects: Readonly<Record<string, Subject>>,
  cleanup: AsyncDisposableStack,
): Promise<Record<string, Writer[]>> {
  return startedTogether(Object.fromEntries(
    Object.entries(subjects).map((
      [name, subject],
    ) => [name, startMembers(subject, cleanup, subject.project, false) as Promise<Writer[]>]),
  ));
}

/** The processor time of all processes of a side during some runs, and the calls of those. */
export async function costOf(
  side: readonly Writer[],
  run: () => readonly Promise<Done>[],
): Promise<Cost> {
  const cpuMs = async () =>
    (await Promise.all(side.map((one) => one.call("usage"))))
      .reduce((sum, { cpuMs }) => sum + cpuMs, 0);
  const beforeMs = await cpuMs();
  const calls = (await Promise.all(run())).reduce((sum, { count }) => sum + count, 0);
  return { cpuMs: await cpuMs() - beforeMs, calls };
}

/** Each side's microseconds for a call. */
export function microsecondsOf(costs: Readonly<Record<string, Cost>>): Rows[string] {
  return Object.fromEntries(
    Object.entries(costs).map(([name, { cpuMs, calls }]) => [name, 1_000 * cpuMs / calls]),
  );
}

/**
 * Runs three members in one process, for each subject and round. The processes write one after
 * another, and idle at the same time.
 *
 * @returns The medians of each subject.
 */
export async function costAfterIdling(
  subjects: Readonly<Record<string, Subject>>,
  rounds: number,
): Promise<Rows> {
  await using cleanup = new AsyncDisposableStack();
  const sides = [];
  for (let round = 0; round < rounds; round++) {
    for (const [name, { command, project }] of Object.entries(subjects)) {
      const program = new URL("bench/data/burst_members.ts", project);
      const remote = cleanup.use(startRemote<typeof bursts>(forInstalled(command), program));
      await remote.call("join", (await freePorts(3)).map((port) => `127.0.0.1:${port}`));
      for (let i = 0; i < WARM_BURSTS; i++) await remote.call("burst", ...BURST);
      const warmUs = await remote.call("burst", ...BURST);
      const warmBytes = await remote.call("heapBytes");
      sides.push({ name, remote, warmUs, warmBytes, sinceMs: performance.now() });
    }
  }
  const results: { name: string; figures: Rows[string] }[] = [];
  for (const { name, remote, warmUs, warmBytes, sinceMs } of sides) {
    const idleMs = () => performance.now() - sinceMs;
    const hasShrunk = async () => await remote.call("heapBytes") < SHRUNK_SHARE * warmBytes;
    while (idleMs() < MIN_IDLE_MS || (idleMs() < MAX_IDLE_MS && !await hasShrunk())) {
      await sleep(1_000);
    }
    const heapShare = await remote.call("heapBytes") / warmBytes;
    const afterIdlingUs = await remote.call("burst", ...BURST);
    results.push({
      name,
      figures: {
        "warm burst, µs": warmUs,
        "burst after idling, µs": afterIdlingUs,
        "after idling / warm": afterIdlingUs / warmUs,
        "idle heap / warm heap": heapShare,
      },
    });
  }
  const rows: Rows = {};
  for (const [name, all] of Map.groupBy(results, ({ name }) => name)) {
    for (const row of Object.keys(all[0]!.figures)) {
      (rows[row] ??= {})[name] = median(all.map(({ figures }) => figures[row]!));
    }
  }
  return rows;
}
