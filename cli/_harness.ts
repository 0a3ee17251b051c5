/**
 * The command line as a process, on the runtime that runs the test.
 *
 * @module
 */
import process from "node:process";
import { fileURLToPath } from "node:url";
import { Program } from "../tests/support/program.ts";

/** Without it, most of the time of a command on Node goes into taking the types out. */
const NODE_COMPILE_CACHE = fileURLToPath(new URL("../.runtimes/compile-cache", import.meta.url));
/** Deno otherwise reads the modules of all commands, which takes half of the time of one. */
const DENO_RUN = ["run", "-A", "--quiet", "--unstable-lazy-dynamic-imports"];

/** What starts it. */
export function program(): readonly string[] {
  const main = fileURLToPath(new URL("./mod.ts", import.meta.url));
  return [process.execPath, ..."Deno" in globalThis ? DENO_RUN : [], main];
}

/** Where and with what a command runs. */
export interface Place {
  readonly cwd: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** Starts a command, and kills it after two minutes. */
export function startCommand(
  args: readonly string[],
  { cwd, env }: Place,
  command: readonly string[] = program(),
): Program {
  return new Program([...command, ...args], {
    cwd,
    env: { NODE_COMPILE_CACHE, ...process.env, CLUSTER_SECRET: "", CLUSTER_URL: "", ...env },
    timeoutMs: 120_000,
  });
}

/** Runs a command to its end. @throws {Error} When it has another exit code. */
export async function exits(
  code: number,
  args: readonly string[],
  place: Place,
  input = "",
): Promise<Program> {
  const started = startCommand(args, place);
  started.stdin.end(input);
  const { code: found, out, err } = await started.ended;
  if (found !== code) {
    throw new Error(`${args.join(" ")}: exit ${found}, not ${code}\n${out}${err}`);
  }
  return started;
}
