import { spawnSync } from "node:child_process";
import type { Program } from "../../../tests/support/program.ts";

/**
 * Describes a member's process from outside, to show where it has stalled: in the runtime, before
 * it connects to the database, or while it joins. Linux only.
 */
export async function diagnose(program: Program): Promise<string> {
  const { pid, running, output } = program;
  if (!running) return `ended with ${program.code}\n${output.slice(-2_000)}`;
  const threads = linesOf("ps", "-Lo", "comm,stat,time,wchan:24", "-p", `${pid}`);
  const sockets = linesOf("ss", "-tanp").filter((line) => line.includes(`pid=${pid},`));
  const addrs = sockets.flatMap((line) => /^LISTEN .*?(127\.0\.0\.1:\d+)/.exec(line)?.[1] ?? []);
  const health = await Promise.all(addrs.map(async (addr) => `${addr}: ${await healthAt(addr)}`));
  return [output.slice(-2_000), ...threads, ...sockets, ...health].join("\n");
}

function linesOf(command: string, ...args: readonly string[]): readonly string[] {
  const { stdout, error } = spawnSync(command, args, { encoding: "utf8" });
  return (error?.message ?? stdout).trim().split("\n");
}

function healthAt(addr: string): Promise<string> {
  return fetch(`http://${addr}/cluster/health/detailed`, { signal: AbortSignal.timeout(5_000) })
    .then(async (response) =>
      response.status === 404 ? "no member" : `${response.status} ${await response.text()}`
    )
    .catch(String);
}
