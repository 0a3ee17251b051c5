/**
 * The command line as a process, on the runtime that runs the test.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { fileURLToPath } from "node:url";

/** Without it, most of the time of a command on Node goes into taking the types out. */
const NODE_COMPILE_CACHE = fileURLToPath(new URL("../.runtimes/compile-cache", import.meta.url));

/** What starts it. */
export function program(): readonly string[] {
  const main = fileURLToPath(new URL("./mod.ts", import.meta.url));
  return [process.execPath, ..."Deno" in globalThis ? ["run", "-A", "--quiet"] : [], main];
}

/** Where and with what a command runs. */
export interface Place {
  readonly cwd: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** One command; it is killed after two minutes. */
export class Started {
  readonly child: ChildProcess;
  /** Resolves when all that write to its output have ended, its own children too. */
  readonly ended: Promise<this>;
  code: number | null = null;
  out = "";
  err = "";

  constructor(
    args: readonly string[],
    { cwd, env }: Place,
    [command, ...first]: readonly string[] = program(),
  ) {
    const child = this.child = spawn(command!, [...first, ...args], {
      cwd,
      env: { NODE_COMPILE_CACHE, ...process.env, CLUSTER_SECRET: "", CLUSTER_URL: "", ...env },
    });
    const timer = setTimeout(() => child.kill("SIGKILL"), 120_000);
    child.stdin.on("error", () => {}); // it may end without reading
    child.stdout.setEncoding("utf8").on("data", (text) => this.out += text);
    child.stderr.setEncoding("utf8").on("data", (text) => this.err += text);
    this.ended = once(child, "close").then(([code]) => {
      this.code = code;
      return this;
    }).finally(() => clearTimeout(timer));
  }

  /** Waits until it has written something. @throws {Error} When it ends before. */
  async writes(where: "out" | "err", what: string): Promise<void> {
    while (!this[where].includes(what)) {
      const first = await Promise.race([once(this.child[`std${where}`]!, "data"), this.ended]);
      if (first === this) throw new Error(`it ended before ${what}: ${this.out}${this.err}`);
    }
  }
}

/** Runs a command to its end. @throws {Error} When it has another exit code. */
export async function exits(
  code: number,
  args: readonly string[],
  place: Place,
  input = "",
): Promise<Started> {
  const started = new Started(args, place);
  started.child.stdin!.end(input);
  const { code: found, out, err } = await started.ended;
  if (found !== code) {
    throw new Error(`${args.join(" ")}: exit ${found}, not ${code}\n${out}${err}`);
  }
  return started;
}
