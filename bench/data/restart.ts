import { setTimeout } from "node:timers/promises";
import { freePorts } from "../../tests/_free_ports.ts";
import { eventually } from "../../tests/support/program.ts";
import { startRemote } from "../../tests/support/remote.ts";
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
    const idle = await timeRestart(bench, project, false);
    const busy = await timeRestart(bench, project, true);
    rows[name] = {
      "without adds, s": idle.seconds,
      [`with ${ADDS_PER_SECOND} adds a second, s`]: busy.seconds,
      "of the time without, %": 100 * busy.seconds / idle.seconds,
      "p99 of the adds, ms": busy.p99Ms,
    };
  }
  return rows;
}

/** Each restart has its own cluster, so that both find the same data and equally warm peers. */
async function timeRestart(
  { command }: Bench,
  project: URL,
  hasAdds: boolean,
): Promise<{ seconds: number; p99Ms: number }> {
  await using cleanup = new AsyncDisposableStack();
  const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const program = new URL("bench/data/restart_member.ts", project);
  const installed = command.filter((word) => word !== "--conditions=source");
  const start = () => cleanup.use(startRemote<typeof functions>(installed, program));
  const join = async (member: ReturnType<typeof start>, index: number) => {
    await member.call("join", seeds[index]!, seeds);
    await eventually("it has its replicas", () => member.call("hasAll"));
  };
  const [producer, other, victim] = [start(), start(), start()];
  await Promise.all([producer, other, victim].map(join));
  await producer.call("fill", JOBS, JOB_BYTES);
  await victim.end();
  const restarted = start();
  await restarted.call("loaded");
  await eventually("it fails over", () => producer.call("hasFailedOver", seeds[2]!));
  // This add waits for the queue's new leader, if it has one.
  await producer.call("add");
  if (hasAdds) await producer.call("addSteadily", ADDS_PER_SECOND);
  await setTimeout(LEAD_IN_MS);
  const sinceMs = performance.now();
  await join(restarted, 2);
  const seconds = (performance.now() - sinceMs) / 1_000;
  return { seconds, p99Ms: hasAdds ? (await producer.call("stop")).p99Ms : NaN };
}
