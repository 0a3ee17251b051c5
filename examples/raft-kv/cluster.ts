/**
 * Members as processes, for the demo.
 *
 * @module
 */
import { Program } from "../../tests/support/program.ts";

/** What a member says of itself. */
export interface MemberStatus {
  readonly role: string;
  readonly term: number;
  readonly leader?: { readonly id: string };
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly snapshot?: { readonly index: number };
}

/** How to start a member. */
export interface MemberKind {
  /** `deno`, `bun`, `node`. */
  readonly runtime: string;
  /** The executable and its arguments, without those of the member. */
  readonly command: readonly string[];
}

/** One process. */
export class Member {
  readonly id: string;
  readonly addr: string;
  readonly runtime: string;
  readonly #command: readonly string[];
  #program: Program | undefined;
  /** Whether the process was started and not told to end. */
  running = false;

  constructor(kind: MemberKind, id: string, addr: string, args: readonly string[]) {
    this.id = id;
    this.addr = addr;
    this.runtime = kind.runtime;
    this.#command = [...kind.command, "--id", id, "--addr", addr, ...args];
  }

  /** The end of the latest process's standard error. */
  get errors(): string {
    return this.#program?.err.slice(-4_000) ?? "";
  }

  /** Starts the process. */
  start(): void {
    this.#program = new Program(this.#command, { env: { NO_COLOR: "1" } });
    this.running = true;
  }

  /** Ends it without a word: `kill -9`. */
  async kill(): Promise<void> {
    this.running = false;
    await this.#program?.end();
  }

  /** Lets it hand over, close its files and end. */
  async stop(): Promise<void> {
    this.running = false;
    await this.#program?.end("SIGINT", 5_000);
  }

  /** What it says of itself; `undefined` when it does not answer. */
  async status(): Promise<MemberStatus | undefined> {
    try {
      const signal = AbortSignal.timeout(1_000);
      return await (await fetch(`http://${this.addr}/status`, { signal })).json();
    } catch {
      return undefined;
    }
  }
}
