/** Three member processes with fixed addresses and directories. @module */
import { assert } from "@std/assert";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { thisRuntime } from "../../../tests/support/program.ts";
import { type Remote, startRemote } from "../../../tests/support/remote.ts";
import type { member } from "./member.ts";

export const NAMES: readonly string[] = ["a", "b", "c"];
const RESTART_DELAY_MS = 500;
const QUOTED_CHARS = 3_000;

export type Member = Remote<typeof member>;

/** The members of one run. Disposal kills them, which also ends their pending calls. */
export class Site implements AsyncDisposable {
  readonly members: Map<string, Member> = new Map();
  /** The distinct errors of the starts that were repeated. */
  readonly failedStarts: Set<string> = new Set();
  readonly #root: string;
  readonly #addrs: readonly string[];
  #isEnded = false;

  constructor(root: string, addrs: readonly string[]) {
    this.#root = root;
    this.#addrs = addrs;
  }

  /** The end of each member's log. */
  get logs(): string {
    return [...this.members].map(([name, { output }]) =>
      `--- ${name}\n${output.slice(-QUOTED_CHARS)}`
    ).join("\n");
  }

  /** Starts a process, and waits until it has loaded its code. */
  async spawn(name: string): Promise<Member> {
    assert(!this.#isEnded, "the run has ended");
    const remote: Member = startRemote(thisRuntime(), new URL("member.ts", import.meta.url));
    this.members.set(name, remote);
    await remote.call("ping");
    return remote;
  }

  /** Lets a spawned process join. A damaged member may fail if it names its files, and restarts as a pod would. */
  async join(name: string, isDamaged: boolean = false): Promise<Member> {
    const [addr, dir] = [this.#addrs[NAMES.indexOf(name)]!, join(this.#root, name)];
    for (let remote = this.members.get(name)!;; remote = await this.spawn(name)) {
      try {
        await remote.call("join", name, addr, this.#addrs, dir);
        return remote;
      } catch (error) {
        if (!isDamaged || !String(error).includes(dir)) throw error;
        this.failedStarts.add((error as Error).message);
        await remote.end();
        await delay(RESTART_DELAY_MS);
      }
    }
  }

  /** Waits until every member is ready, and has an in-sync replica of each partition. */
  async replicated(): Promise<void> {
    for (const remote of this.members.values()) {
      for (let view; !(view = await remote.call("view")).ready || !view.isReplicated;) {
        assert(view.failed !== true, view.reasons.join("; "));
        await delay(100);
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isEnded = true;
    await Promise.all(this.members.values().map((remote) => remote.end()));
  }
}
