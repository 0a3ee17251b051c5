/**
 * One copy of the user's program for `up FILE`.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import process from "node:process";
import type { Readable, Writable } from "node:stream";

/** Options of {@link spawnProgram}. */
export interface ProgramOptions {
  /** Precedes each line of its output. */
  readonly name: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Where its standard output goes. */
  readonly stdout: Writable;
}

/** A longer line is broken. */
const MAX_LINE_LENGTH = 64 * 1024;
/** How long output is read after the exit: the program's own children may hold the pipes open. */
const LINGER_MS = 200;

/** Runs a file and its arguments on this runtime. */
export function spawnProgram(
  words: readonly string[],
  { name, env, stdout }: ProgramOptions,
): ChildProcess {
  const flags = "Deno" in globalThis ? ["run", "-A"] : process.execArgv;
  const child = spawn(process.execPath, [...flags, ...words], {
    env,
    stdio: ["ignore", "pipe", "pipe"],
  });
  relayLines(child.stdout, stdout, `${name} | `);
  relayLines(child.stderr, process.stderr, `${name} | `);
  return child.on("exit", () =>
    setTimeout(() => {
      child.stdout.destroy();
      child.stderr.destroy();
    }, LINGER_MS));
}

function relayLines(from: Readable, to: Writable, prefix: string): void {
  let rest = "";
  from.setEncoding("utf8").on("data", (text: string) => {
    const lines = (rest + text).split("\n");
    rest = lines.at(-1)!.length < MAX_LINE_LENGTH ? lines.pop()! : "";
    if (lines.length === 0) return;
    from.pause();
    to.write(lines.map((line) => `${prefix}${line}\n`).join(""), () => from.resume());
  }).on("close", () => void (rest !== "" && to.write(`${prefix}${rest}\n`)));
}
