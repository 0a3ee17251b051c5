/**
 * One member of `up`, as a process of its own: so it can be killed, and the others go on.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import process from "node:process";
import type { Outcome } from "../failure.ts";
import { note, printable, releaseInput } from "../terminal.ts";

/** Starts the main program again, as {@link member}. The environment configures it. */
export function spawnMember(env: Readonly<Record<string, string | undefined>>): ChildProcess {
  const { Deno } = globalThis as { Deno?: { readonly mainModule: string } };
  const program = Deno === undefined
    ? [...process.execArgv, process.argv[1]!]
    : ["run", "-A", "--quiet", Deno.mainModule];
  return spawn(process.execPath, [...program, "__member"], {
    env,
    stdio: ["pipe", "ignore", "inherit"],
  });
}

/** Runs until `up` is gone, also if that was killed: its input ends then. SIGTERM has it leave in good order. */
export async function member(): Promise<Outcome> {
  const { Cluster } = await import("../../cluster/cluster.ts");
  const quiet = () => {};
  const error = (message: string) => note([printable(`${process.env.CK_MEMBER}: ${message}`)]);
  process.stdin.on("end", () => process.exit()).resume();
  try {
    const cluster = await Cluster.join({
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
