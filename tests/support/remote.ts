/**
 * The child's side of `Program.call()`, and types for the parent's.
 *
 * @module
 */
import process from "node:process";
import { createInterface } from "node:readline";
import { collectGarbage } from "./garbage.ts";
import { Program } from "./program.ts";

type Functions = Readonly<Record<string, (...args: never[]) => unknown>>;

/** A program whose calls are type-checked against the functions that it serves. */
export interface Remote<F extends Functions> extends Omit<Program, "call"> {
  call<N extends keyof F>(name: N, ...args: Parameters<F[N]>): Promise<Awaited<ReturnType<F[N]>>>;
}

/** Starts a module that uses {@link serveCalls}. */
export function startRemote<F extends Functions>(
  command: readonly string[],
  module: URL,
): Remote<F> {
  return new Program([...command, module]) as Remote<F>;
}

/** The result of `call("usage")`. */
export interface Usage {
  readonly cpuMs: number;
  readonly rssBytes: number;
}

function usage(): Usage {
  const { user, system } = process.cpuUsage();
  return { cpuMs: (user + system) / 1_000, rssBytes: process.memoryUsage().rss };
}

/** Bytes of heap and buffers in use after garbage collection. */
function liveBytes(): number {
  collectGarbage();
  collectGarbage(); // buffers are freed one collection later
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/** Serves these functions, `usage` and `liveBytes` to the parent, and exits with the parent. */
export function serveCalls(functions: Functions): void {
  const all: Functions = { usage, liveBytes, ...functions };
  const respond = (response: object) => process.stdout.write(`${JSON.stringify(response)}\n`);
  createInterface({ input: process.stdin }).on("line", async (line) => {
    const { id, name, args } = JSON.parse(line);
    try {
      respond({ id, value: await all[name]!(...args as never[]) });
    } catch (error) {
      const { stack, outcome } = Object(error);
      respond({ id, error: { message: String(error), stack, outcome } });
    }
  }).on("close", () => process.exit());
}
