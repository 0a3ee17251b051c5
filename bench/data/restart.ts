import { setTimeout } from "node:timers/promises";
import { median } from "../../kit/pure/median.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { eventually } from "../../tests/support/program.ts";
import { startRemote } from "../../tests/support/remote.ts";
import { forInstalled } from "../commands.ts";
import type { Bench, Rows } from "./harness.ts";
import type { functions } from "./restart_member.ts";

const JOBS = 300_000;
const JOB_BYTES = 500;
const ADDS_PER_SECOND = 50;
/** Long enough for a leader to notice that adds have begun or ended. */
const LEAD_IN_MS = 2_000;

/** One of three members is killed, and takes back a queue of BullMQ, which is one large partition. */
export async function restart(bench: Bench): Promise<Rows> {
  const { current, releases } = await bench.projects();
  const rows: Rows = {};
  for (const [name, project] of [["this version", current] as const, ...releases]) {
    rows[name] = await timeRestarts(bench, project);
  }
  return rows;
}

/** Restarts with and without adds alternate. Each member has one of each, as a third would be a crash loop. */
async function timeRestarts({ command }: Bench, project: URL): Promise<Rows[string]> {
  await using cleanup = new AsyncDisposableStack();
  const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const program = new URL("bench/data/restart_member.ts", project);
  const installed = forInstalled(command);
  const start = () => cleanup.use(startRemote<typeof functions>(installed, program));
  const join = async (member: ReturnType<typeof start>, index: number) => {
    await member.call("join", seeds[index]!, seeds);
    await eventually("it has its replicas", () => member.call("hasAll"));
  };
  const members = [start(), start(), start()];
  await Promise.all(members.map(join));
  await members[0]!.call("fill", JOBS, JOB_BYTES);
  const idleS: number[] = [], busyS: number[] = [], p99sMs: number[] = [];
  for (let turn = 0; turn < 2 * members.length; turn++) {
    const index = turn % members.length, producer = members.at(index - 1)!;
    const hasAdds = turn % 2 === 1;
    await members[index]!.end();
    const restarted = members[index] = start();
    await restarted.call("loaded");
    await eventually("it fails over", () => producer.call("hasFailedOver", seeds[index]!));
    // This add waits for the queue's new leader, if it has one.
    await producer.call("add");
    if (hasAdds) await producer.call("addSteadily", ADDS_PER_SECOND);
    await setTimeout(LEAD_IN_MS);
    const sinceMs = performance.now();
    await join(restarted, index);
    (hasAdds ? busyS : idleS).push((performance.now() - sinceMs) / 1_000);
    if (hasAdds) p99sMs.push((await producer.call("stop")).p99Ms);
  }
  return {
    "without adds, s": median(idleS),
    [`with ${ADDS_PER_SECOND} adds a second, s`]: median(busyS),
    "of the time without, %": 100 * median(busyS) / median(idleS),
    "p99 of the adds, ms": median(p99sMs),
  };
}
