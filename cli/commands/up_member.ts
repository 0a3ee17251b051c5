/**
 * One member of `up`, as a process of its own: so it can be killed, and the others go on.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import process from "node:process";
import type { Outcome } from "../failure.ts";
import { note, printable, releaseInput } from "../terminal.ts";

/** Starts the main program again, as {@link member}. The secret goes by the environment, which other users cannot read. */
export function spawnMember(args: readonly string[], secret: string): ChildProcess {
  const { Deno } = globalThis as { Deno?: { readonly mainModule: string } };
  const program = Deno === undefined
    ? [...process.execArgv, process.argv[1]!]
    : ["run", "-A", "--quiet", Deno.mainModule];
  return spawn(process.execPath, [...program, "__member", ...args], {
    env: { ...process.env, CLUSTER_SECRET: secret },
    stdio: ["pipe", "ignore", "inherit"],
  });
}

/** Runs until `up` is gone, also if that was killed: its input ends then. SIGTERM has it leave in good order. */
export async function member([name, listen, ...seeds]: readonly string[]): Promise<Outcome> {
  const { Cluster } = await import("../../cluster/cluster.ts");
  const quiet = () => {};
  const error = (message: string) => note([printable(`${name}: ${message}`)]);
  process.stdin.on("end", () => process.exit()).resume();
  try {
    const cluster = await Cluster.join({
      name: name!,
      listen: listen!,
      seeds,
      clusterName: "local",
      closeOnSignals: false,
      logger: { debug: quiet, info: quiet, warn: quiet, error },
    });
    await new Promise((resolve) => process.once("SIGTERM", resolve));
    await cluster.close();
    return "done";
  } finally {
    releaseInput();
  }
}
