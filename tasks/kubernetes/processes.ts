/**
 * Commands and polling. Nothing here blocks, as all scenarios share one event loop.
 *
 * @module
 */
import { setTimeout as delay } from "node:timers/promises";
import { Program, type ProgramOptions } from "../../tests/support/program.ts";

const POLL_MS = 500;

/** Returns a command's standard output. @throws {Error} If it fails. */
export async function outputOf(command: readonly string[]): Promise<string> {
  const { code, out, output } = await new Program(command, { timeoutMs: 120_000 }).ended;
  if (code !== 0) throw new Error(`${command.join(" ")} exited with ${code}:\n${output}`);
  return out;
}

/** Starts a command that appends its output to a file. */
export function logged(
  file: string,
  command: readonly string[],
  options?: ProgramOptions,
): Program {
  return new Program(["sh", "-c", 'exec "$@" >>"$0" 2>&1', file, ...command], options);
}

/** Polls until `read` has a truthy result, and returns it. An exception ends the wait. */
export async function until<T>(
  what: string,
  read: () => T | false | undefined | Promise<T | false | undefined>,
  timeoutMs = 180_000,
): Promise<T> {
  const untilMs = performance.now() + timeoutMs;
  for (; performance.now() < untilMs; await delay(POLL_MS)) {
    const found = await read();
    if (found) return found;
  }
  throw new Error(`Timed out after ${timeoutMs / 1_000} s waiting until ${what}`);
}

/** Repeats a step until the signal aborts, and reports each failure. */
export async function repeat(
  { everyMs, signal, log }: {
    readonly everyMs: number;
    readonly signal: AbortSignal;
    readonly log: (line: string) => void;
  },
  step: () => Promise<unknown>,
): Promise<void> {
  for (; !signal.aborted; await delay(everyMs)) await step().catch((error) => log(String(error)));
}
