/**
 * Members as processes.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";

/** What a member said last. */
export interface Seen {
  readonly live: readonly string[];
  readonly members: readonly string[];
  readonly led: number;
  readonly own: number;
}

function here(): readonly string[] {
  return [process.execPath, ..."Deno" in globalThis ? ["run", "-A", "--no-check"] : []];
}

/** One member. */
export class MemberProcess {
  readonly port: number;
  readonly #child: ChildProcess;
  readonly #ended: Promise<void>;
  readonly #waiting = new Set<() => void>();
  #errors = "";
  seen: Seen | undefined;

  /**
   * @param command How to run a program. Default: the runtime that runs the test.
   * @param program Which one. Default: one that says what it sees.
   */
  constructor(
    port: number,
    args: readonly string[],
    command: readonly string[] = here(),
    program: URL = new URL("./testdata/member_main.ts", import.meta.url),
  ) {
    this.port = port;
    const main = fileURLToPath(program);
    this.#child = spawn(command[0]!, [...command.slice(1), main, String(port), ...args], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    let rest = "";
    this.#child.stdout!.on("data", (chunk: Uint8Array) => {
      const lines = (rest + new TextDecoder().decode(chunk)).split("\n");
      rest = lines.pop()!;
      const last = lines.at(-1);
      if (last !== undefined) this.seen = JSON.parse(last);
      for (const wake of this.#waiting) wake();
    });
    this.#child.stderr!.on("data", (chunk: Uint8Array) => {
      this.#errors = (this.#errors + new TextDecoder().decode(chunk)).slice(-4_000);
    });
    this.#ended = new Promise((resolve) => this.#child.on("close", () => resolve()));
    void this.#ended.then(() => {
      for (const wake of this.#waiting) wake();
    });
  }

  /** Waits until it sees something. @throws {Error} When it ends, or after a minute. */
  async until(what: string, holds: (seen: Seen) => boolean): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      const settle = (act: () => void) => {
        clearTimeout(timer);
        this.#waiting.delete(look);
        act();
      };
      const fail = (why: string) =>
        settle(() =>
          reject(
            new Error(
              `m${this.port} ${why} before ${what}: ${JSON.stringify(this.seen)} ${this.#errors}`,
            ),
          )
        );
      const timer = setTimeout(() => fail("waited for a minute"), 60_000);
      const look = () => {
        if (this.seen !== undefined && holds(this.seen)) settle(resolve);
        else if (!this.running) fail(`ended with ${this.#child.exitCode}`);
      };
      this.#waiting.add(look);
      look();
    });
  }

  /** Whether it has not ended. */
  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** The end of what it wrote to its error output. */
  get errors(): string {
    return this.#errors;
  }

  /** Ends it by a signal, and waits for its end. */
  async end(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    this.#child.kill(signal);
    await this.#ended;
  }
}
