/**
 * The child process wrapper of all tests, tasks, demos and benchmarks. It works on all three runtimes.
 *
 * @module
 */
import { type ChildProcess, spawn, type SpawnOptions } from "node:child_process";
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import process from "node:process";
import type { Writable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";

/** `bun test` sets this by itself. Unconfigured copies then start empty in each run. */
const DEFAULTS = { NODE_ENV: "test" };

/** At least this much of the end of each stream is kept. */
const KEPT_CHARS = 4_000_000;
const QUOTED_CHARS = 8_000;
const TIMEOUT_MS = 120_000;

/** Options of {@link Program}. */
export interface ProgramOptions extends Pick<SpawnOptions, "cwd" | "uid" | "gid"> {
  /** Added to this process's environment. */
  readonly env?: object;
  /** Starts a process group, which receives all signals. */
  readonly detached?: boolean;
  /** Kills the process after this time. Default: never. */
  readonly timeoutMs?: number;
  /** Rejects a request after this time. Default: never. */
  readonly requestTimeoutMs?: number;
  /** Copies the standard error to this process's. */
  readonly echoErrors?: boolean;
  /** Receives each complete line of standard output, except responses. */
  readonly onLine?: (line: string) => void;
}

/** A network namespace in which a server runs instead of on loopback. */
export interface ServerHost {
  readonly ip: string;
  /** The directory in which the server creates its own. */
  readonly directory: string;
  start(command: readonly string[], options?: ProgramOptions): Program;
}

/** A process exited or timed out before it did what was awaited, or responded with an error. */
export class ProgramError extends Error {
  override readonly name = "ProgramError";
}

const open = new Set<Program>();

/** Kills all programs when this process exits or is interrupted. For tasks, not tests. */
export function endProgramsAtExit(): void {
  process.on("exit", () => open.forEach((program) => program.signal("SIGKILL")));
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => process.exit(130));
}

/**
 * The command that runs a file with the executable of a runtime.
 *
 * @param isInstalled Whether the file imports the built package instead of the sources.
 */
export function commandFor(executable: string, isInstalled: boolean = false): readonly string[] {
  const name = executable === process.execPath && "Deno" in globalThis
    ? "deno"
    : basename(executable);
  if (name.startsWith("deno")) return [executable, "run", "-A", "--no-check"];
  return isInstalled ? [executable] : [executable, "--conditions=source"];
}

/** The command that runs a source file on the current runtime. */
export function thisRuntime(): readonly string[] {
  return commandFor(process.execPath);
}

/** A child process. Disposal kills it. */
export class Program implements AsyncDisposable {
  /** Standard output. */
  out = "";
  /** Standard error. */
  err = "";
  /** Both streams interleaved, without responses. */
  output = "";
  /** The exit code or the fatal signal, once {@link ended} has resolved; -1 if it could not start. */
  code: number | NodeJS.Signals | undefined;
  /** Resolves when the process, and all children that share its output, have exited. */
  readonly ended: Promise<this>;
  readonly #child: ChildProcess;
  readonly #options: ProgramOptions;
  readonly #waiters = new Set<() => void>();
  readonly #requests = new Map<number, PromiseWithResolvers<unknown>>();
  #lastId = 0;

  /** Runs a module on this runtime, unless the path of another is given. */
  static of(
    module: URL,
    { runtime = process.execPath, env = {}, isInstalled = false }: {
      readonly runtime?: string;
      readonly env?: object;
      /** Whether the module imports the built package instead of the sources. */
      readonly isInstalled?: boolean;
    },
  ): Program {
    const command = [...commandFor(runtime, isInstalled), module];
    return new Program(command, { env, requestTimeoutMs: TIMEOUT_MS });
  }

  /** @param command The executable and its arguments. File URLs are converted to paths. */
  constructor(command: readonly (string | URL)[], options: ProgramOptions = {}) {
    const [file, ...args] = command.map((word) => word instanceof URL ? fileURLToPath(word) : word);
    const { timeoutMs, echoErrors, env, ...rest } = this.#options = options;
    const child = this.#child = spawn(file!, args, {
      ...rest,
      env: { ...DEFAULTS, ...process.env, ...env },
    });
    const timer = timeoutMs && setTimeout(() => this.signal("SIGKILL"), timeoutMs);
    const wake = () => this.#waiters.forEach((check) => check());
    const onError = (text: string) => {
      if (echoErrors) process.stderr.write(text);
      this.err = append(this.err, text);
      this.output = append(this.output, text);
      wake();
    };
    let partialLine = "";
    open.add(this);
    child.stdin?.on("error", () => {}); // it may exit without reading
    child.stderr?.setEncoding("utf8").on("data", onError);
    child.stdout?.setEncoding("utf8").on("data", (text: string) => {
      this.out = append(this.out, text);
      const lines = text.split("\n");
      lines[0] = partialLine + lines[0];
      partialLine = lines.pop()!;
      for (const line of lines) {
        if (this.#resolveRequest(line)) continue;
        this.output = append(this.output, `${line}\n`);
        options.onLine?.(line);
        wake();
      }
      wake();
    });
    this.ended = new Promise<Program["code"]>((resolve) => {
      child.on("close", (code, signal) => resolve(signal ?? code!));
      child.on("error", (error) => (onError(`${error}\n`), resolve(-1)));
    }).then((code) => {
      clearTimeout(timer);
      open.delete(this);
      this.code = code;
      this.output += partialLine;
      for (const { reject } of this.#requests.values()) reject(this.#error("it responds"));
      wake();
      return this;
    });
  }

  get pid(): number {
    return this.#child.pid!;
  }

  get stdin(): Writable {
    return this.#child.stdin!;
  }

  /** Whether the process has started and not exited. It may be paused. */
  get running(): boolean {
    const { pid, exitCode, signalCode } = this.#child;
    return pid !== undefined && exitCode === null && signalCode === null;
  }

  /** CPU time so far. Linux only. */
  get cpuMs(): number {
    const fields = readFileSync(`/proc/${this.pid}/stat`, "utf8").split(") ")[1]!.split(" ");
    return (Number(fields[11]) + Number(fields[12])) * 10;
  }

  /** Resident memory. Linux only. */
  get residentMb(): number {
    const status = readFileSync(`/proc/${this.pid}/status`, "utf8");
    return Number(/VmRSS:\s+(\d+) kB/.exec(status)![1]) * 1_024 / 1e6;
  }

  /**
   * Calls `read` now and after all new output, and resolves with its first truthy result.
   *
   * @param limit A timeout in milliseconds, or a signal whose reason is thrown.
   * @throws {ProgramError} When the process exits first, or on timeout.
   */
  async waitFor<T>(
    what: string,
    read: () => T | false | null | undefined,
    limit: number | AbortSignal = 60_000,
  ): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const fail = () => reject(this.#error(what));
    const signal = typeof limit === "number" ? undefined : limit;
    const timer = typeof limit === "number" ? setTimeout(fail, limit) : undefined;
    const check = () => {
      try {
        const found = read();
        if (found) resolve(found);
        else if (this.code !== undefined) fail();
        else signal?.throwIfAborted();
      } catch (error) {
        reject(error);
      }
    };
    this.#waiters.add(check);
    signal?.addEventListener("abort", check);
    check();
    try {
      return await promise;
    } finally {
      clearTimeout(timer);
      this.#waiters.delete(check);
      signal?.removeEventListener("abort", check);
    }
  }

  /** Waits until a stream contains a string. */
  async writes(stream: "out" | "err", text: string): Promise<void> {
    const what = `it writes ${JSON.stringify(text)}`;
    await this.waitFor(what, () => this[stream].includes(text), TIMEOUT_MS);
  }

  /**
   * Writes a JSON line with a new `id`, and resolves with the JSON line that repeats the `id`.
   *
   * @throws {ProgramError} When the process exits first, or on timeout.
   */
  async exchange<T>(request: object): Promise<T> {
    if (this.code !== undefined) throw this.#error("it responds");
    const id = ++this.#lastId;
    const line = JSON.stringify({ ...request, id });
    const response = Promise.withResolvers<unknown>();
    const { requestTimeoutMs } = this.#options;
    const fail = () => response.reject(this.#error(`it responds to ${line.slice(0, 200)}`));
    const timer = requestTimeoutMs && setTimeout(fail, requestTimeoutMs);
    this.#requests.set(id, response);
    this.#child.stdin?.write(`${line}\n`);
    try {
      return await response.promise as T;
    } finally {
      clearTimeout(timer);
      this.#requests.delete(id);
    }
  }

  /** Calls a function that the process passed to `serveCalls()`. Errors keep their `outcome`. */
  async call<T = void>(name: string, ...args: unknown[]): Promise<T> {
    const { value, error } = await this.exchange<{ value: T; error?: object }>({ name, args });
    if (error === undefined) return value;
    throw Object.assign(new ProgramError("", { cause: this.output.slice(-QUOTED_CHARS) }), error);
  }

  /** Sends a signal, unless the process has exited. */
  signal(signal: NodeJS.Signals): void {
    try {
      // Deno's child.kill() works only once, closes the input and hides the exit code.
      if (process.platform === "win32") {
        // Windows has no process groups, and can only terminate another process.
        if (this.running) process.kill(this.pid, "SIGKILL");
      } else if (this.#options.detached && open.has(this)) process.kill(-this.pid, signal);
      else if (this.running) process.kill(this.pid, signal);
    } catch {
      // It has just exited.
    }
  }

  /** Sends a signal and waits for the exit. Kills the process if that takes over `graceMs`. */
  async end(signal: NodeJS.Signals = "SIGKILL", graceMs: number = TIMEOUT_MS): Promise<void> {
    this.signal(signal);
    await this.endWithin(graceMs);
  }

  /** Waits for the exit. Kills the process if that takes over `graceMs`. */
  async endWithin(graceMs: number): Promise<this> {
    const timer = setTimeout(() => this.signal("SIGKILL"), graceMs);
    return await this.ended.finally(() => clearTimeout(timer));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }

  #resolveRequest(line: string): boolean {
    if (this.#requests.size === 0) return false;
    try {
      const response = JSON.parse(line);
      this.#requests.get(response.id)?.resolve(response);
      return this.#requests.has(response.id);
    } catch {
      return false;
    }
  }

  #error(what: string): ProgramError {
    const event = this.code === undefined ? "timed out" : `ended with ${this.code}`;
    return new ProgramError(
      `The process ${event} while waiting until ${what}: ${this.#child.spawnargs.join(" ")}\n` +
        this.output.slice(-QUOTED_CHARS),
    );
  }
}

function append(text: string, more: string): string {
  return (text.length > 2 * KEPT_CHARS ? text.slice(-KEPT_CHARS) : text) + more;
}

/** Polls until a condition holds; an exception counts as false. @throws {Error} After 90 s. */
export async function eventually(what: string, holds: () => unknown): Promise<void> {
  let problem: unknown = "";
  for (const untilMs = performance.now() + 90_000; performance.now() < untilMs; await delay(100)) {
    try {
      if (await holds()) return;
    } catch (error) {
      problem = error;
    }
  }
  throw new Error(`Timed out waiting until ${what}. ${problem}`);
}
