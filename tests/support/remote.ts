/**
 * Calls functions in child processes, with JSON lines over standard input and output.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import process from "node:process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

type Functions = Readonly<Record<string, (...args: never[]) => unknown>>;

/** The command that runs a program on the current runtime. */
export function thisRuntime(): readonly string[] {
  return [process.execPath, ..."Deno" in globalThis ? ["run", "-A", "--no-check"] : []];
}

/** Serves the parent's calls, and exits with it. */
export function serveCalls(functions: Functions): void {
  const respond = (...line: unknown[]) => process.stdout.write(`${JSON.stringify(line)}\n`);
  createInterface({ input: process.stdin }).on("line", async (line) => {
    const [id, name, args] = JSON.parse(line) as [number, string, never[]];
    try {
      respond(id, await functions[name]!(...args));
    } catch (error) {
      respond(id, null, {
        message: String(error),
        outcome: (error as { outcome?: string }).outcome,
      });
    }
  }).on("close", () => process.exit());
}

/** A program that uses {@link serveCalls}. */
export class Remote<F extends Functions> {
  readonly #child: ChildProcess;
  readonly #calls = new Map<number, PromiseWithResolvers<never>>();
  readonly #exited: Promise<void>;
  #lastId = 0;
  #end: Error | undefined;

  constructor(command: readonly string[], program: URL) {
    const child = this.#child = spawn(command[0]!, [...command.slice(1), fileURLToPath(program)]);
    let errors = "";
    child.stdin.on("error", () => {}); // the child has exited
    child.stderr.on("data", (chunk) => errors = (errors + chunk).slice(-4_000));
    createInterface({ input: child.stdout }).on("line", (line) => {
      if (!line.endsWith("]")) return; // the child was killed mid-line
      const [id, result, error] = JSON.parse(line);
      if (error === undefined) this.#calls.get(id)?.resolve(result as never);
      else this.#calls.get(id)?.reject(Object.assign(new Error(), error));
      this.#calls.delete(id);
    });
    this.#exited = new Promise((resolve) =>
      child.on("close", (code, signal) => {
        this.#end = new Error(`The process ended with ${code ?? signal} ${errors}`);
        for (const { reject } of this.#calls.values()) reject(this.#end);
        resolve();
      })
    );
  }

  call<N extends keyof F>(name: N, ...args: Parameters<F[N]>): Promise<Awaited<ReturnType<F[N]>>> {
    if (this.#end !== undefined) return Promise.reject(this.#end);
    const call = Promise.withResolvers<never>();
    this.#calls.set(++this.#lastId, call);
    this.#child.stdin!.write(`${JSON.stringify([this.#lastId, name, args])}\n`);
    return call.promise;
  }

  /** Pauses or resumes the process. */
  signal(signal: "SIGSTOP" | "SIGCONT"): void {
    if (this.#end === undefined) process.kill(this.#child.pid!, signal);
  }

  /** Sends SIGKILL and waits for the exit. */
  kill(): Promise<void> {
    if (this.#end === undefined) this.#child.kill("SIGKILL");
    return this.#exited;
  }
}
