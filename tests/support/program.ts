/**
 * Processes that a measurement starts, calls and ends.
 *
 * @module
 */
import { type ChildProcess, spawn, type SpawnOptions } from "node:child_process";
import { basename } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";

/** Marks the lines that are answers to calls. */
export const ANSWER = "answer ";
const CALL_LIMIT_MS = 120_000;

/** What a process has used. */
export interface Usage {
  readonly cpuMs: number;
  readonly rssBytes: number;
}

const running = new Set<Program>();

/** For tasks: however this process ends, it ends what it has started. */
export function endProgramsAtExit(): void {
  process.on("exit", () => running.forEach((program) => program.signal("SIGKILL")));
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => process.exit(130));
}

/** One process. */
export class Program implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #ended: Promise<void>;
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>();
  #lastId = 0;
  /** The end of what it has printed. */
  output: string = "";

  /** Runs a module, on this runtime unless the path of another is given. */
  static of(
    module: URL,
    { runtime = process.execPath, env = {} }: { readonly runtime?: string; readonly env?: object },
  ): Program {
    const name = basename(runtime);
    const flags = name.startsWith("deno")
      ? ["run", "-A", "--no-check", "--v8-flags=--expose-gc"]
      : ["--conditions=source", "--expose-gc"];
    const options = { env: { ...process.env, ...env } };
    return new Program(runtime, [...flags, fileURLToPath(module)], options);
  }

  constructor(command: string, args: readonly string[], options: SpawnOptions = {}) {
    const child = this.#child = spawn(command, [...args], { ...options, stdio: "pipe" });
    const print = (text: unknown) => this.output = `${this.output}${text}`.slice(-8_000);
    running.add(this);
    child.on("error", print).stdin.on("error", print);
    child.stderr.on("data", print);
    createInterface({ input: child.stdout }).on("line", (line) => {
      if (!line.startsWith(ANSWER) || !line.endsWith("}")) return print(`${line}\n`);
      const { id, value, error } = JSON.parse(line.slice(ANSWER.length));
      if (error === undefined) this.#calls.get(id)?.resolve(value);
      else this.#calls.get(id)?.reject(error);
    });
    this.#ended = new Promise((resolve) =>
      child.on("close", () => {
        running.delete(this);
        for (const { reject } of this.#calls.values()) reject("the process has ended");
        resolve();
      })
    );
  }

  /** Calls what the process gave to `serveCommands()`. */
  async call<T = void>(command: string, ...args: unknown[]): Promise<T> {
    const id = ++this.#lastId;
    const call = Promise.withResolvers<unknown>();
    const timer = setTimeout(() => call.reject("no answer in time"), CALL_LIMIT_MS);
    this.#calls.set(id, call);
    if (running.has(this)) this.#child.stdin!.write(`${JSON.stringify({ id, command, args })}\n`);
    else call.reject("the process has ended");
    try {
      return await call.promise as T;
    } catch (problem) {
      throw new Error(`'${command}' failed: ${problem}\n${this.output}`);
    } finally {
      clearTimeout(timer);
      this.#calls.delete(id);
    }
  }

  signal(signal: NodeJS.Signals): void {
    try {
      if (running.has(this)) process.kill(this.#child.pid!, signal);
    } catch {
      // it has just ended
    }
  }

  /** Sends a signal, and waits for the end. */
  async end(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    const timer = setTimeout(() => this.signal("SIGKILL"), CALL_LIMIT_MS);
    this.signal(signal);
    await this.#ended;
    clearTimeout(timer);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }
}

/** Looks until something holds; to throw counts as not yet. @throws {Error} After 90 s. */
export async function eventually(what: string, holds: () => unknown): Promise<void> {
  let problem: unknown = "";
  for (const untilMs = performance.now() + 90_000; performance.now() < untilMs; await delay(100)) {
    try {
      if (await holds()) return;
    } catch (error) {
      problem = error;
    }
  }
  throw new Error(`Waited in vain until ${what}. ${problem}`);
}
