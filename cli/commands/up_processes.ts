/**
 * The processes of `up`: empty members, or copies of the user's program.
 *
 * @module
 */
import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import process from "node:process";
import { spawnMember } from "./up_member.ts";
import { spawnProgram } from "./up_program.ts";

/** Of the members, in order. */
export const NAMES = "abcdefghijklmnopqrstuvwxyz";
/** How long a program has for its own SIGTERM handler. */
const GRACE_MS = 1_000;

/** The user's program. */
export interface UserProgram {
  /** The file and its arguments. */
  readonly words: readonly string[];
  /** The `PORT` of each copy. */
  readonly ports: readonly number[];
  /** Whether standard output is reserved for JSON. */
  readonly isJson: boolean;
}

/** A process that was started. */
export interface Running {
  readonly name: string;
  readonly pid: number;
  /** Of its dashboard. */
  readonly url: string;
  /** Its `PORT`, if it runs the user's program. */
  readonly port?: number;
}

/** Starts and ends the processes. */
export class Members {
  readonly #addrs: readonly string[];
  readonly #secret: string;
  readonly #program: UserProgram | undefined;
  readonly #dataDir: string | false;
  readonly #children = new Map<string, ChildProcess>();
  readonly #allEnded = Promise.withResolvers<void>();
  onEnd: (name: string) => void = () => {};

  /** @param dataDir The parent of the members' directories. */
  constructor(
    addrs: readonly string[],
    secret: string,
    program: UserProgram | undefined,
    dataDir: string | false,
  ) {
    this.#dataDir = dataDir;
    this.#addrs = addrs;
    this.#secret = secret;
    this.#program = program;
  }

  get allEnded(): Promise<void> {
    return this.#allEnded.promise;
  }

  /** Starts those that do not run. */
  start(): readonly Running[] {
    return this.#addrs.flatMap((addr, at) => {
      const name = NAMES[at]!;
      if (this.#children.has(name)) return [];
      const port = this.#program?.ports[at];
      const child = this.#spawn(name, addr, port);
      const ended = () => {
        this.#children.delete(name);
        if (this.#children.size === 0) this.#allEnded.resolve();
        this.onEnd(name);
      };
      this.#children.set(name, child.on("exit", ended).on("error", ended));
      return { name, pid: child.pid!, url: `http://${addr}/cluster`, ...(port && { port }) };
    });
  }

  /** Does not wait for handoffs, since no member remains to take one. */
  async end(): Promise<void> {
    if (this.#children.size === 0) return;
    this.#signal("SIGTERM");
    const graceMs = this.#program === undefined ? 0 : GRACE_MS;
    const timer = setTimeout(() => this.#signal("SIGKILL"), graceMs);
    await this.allEnded;
    clearTimeout(timer);
  }

  #signal(signal: NodeJS.Signals): void {
    for (const { pid } of this.#children.values()) {
      try {
        if (pid !== undefined) process.kill(pid, signal); // Deno's child.kill() works only once
      } catch {
        // It has just ended.
      }
    }
  }

  /** The secret goes by the environment, which other users cannot read. */
  #spawn(name: string, addr: string, port: number | undefined): ChildProcess {
    const { CK_CLUSTER_NAME } = process.env;
    const env = {
      ...process.env,
      CK_MEMBER: name,
      CK_LISTEN: addr,
      CK_ADVERTISE: addr,
      CK_SEEDS: this.#addrs.slice(0, 3).join(),
      CK_SECRET: this.#secret,
      CLUSTER_SECRET: this.#secret,
      CK_CLUSTER_NAME: CK_CLUSTER_NAME || "local",
      CK_DIR: this.#dataDir === false ? "false" : join(this.#dataDir, name),
    };
    if (this.#program === undefined) return spawnMember(env);
    const { words, isJson } = this.#program;
    const stdout = isJson ? process.stderr : process.stdout;
    return spawnProgram(words, { name, env: { ...env, PORT: String(port) }, stdout });
  }
}
