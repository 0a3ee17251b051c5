// @ts-nocheck: test code
import { sfc32 } from "../../../../kit/pure/prng.ts";
import { newReplica } from "../../../store/core/_harness.ts";
import { READS } from "./commands.ts";
import { BullmqPartition } from "./partition.ts";
import { encodeBody } from "./records.ts";

/** Returns a function for seeded integers below its argument. */
export function randomOf(seed: number): (bound: number) => number {
  const random = sfc32([seed, 0x9e3779b9, 0x243f6a88, 1]);
  return (bound) => Math.floor(random() * bound);
}

export const newJob = (more: object = {}): object => ({
  name: "job",
  body: encodeBody("job", {}, "{}"),
  timestamp: 1_000,
  ...more,
});

/** A member at a share of its budget, on which all queues but `small` are large. */
export const memoryAt = (share: number, budgetBytes = 2 ** 30): object => ({
  budgetBytes,
  partitions: 1,
  share,
  isFull: (queue) => share >= 1.45 || (share >= 1 && queue !== "small"),
  isLarge: (queue) => share >= 1 && queue !== "small",
});

/** One partition's entries with their leader. Commands go to the queue `q`. */
export class TestPartition {
  entries = newReplica().entries;
  now = { wallMs: 1_000, lockMs: 0, memory: memoryAt(0) };
  core;
  /** The last step. */
  step;

  constructor() {
    this.failOver();
  }

  failOver(): void {
    this.core = new BullmqPartition((key) => this.entries.get(key).text);
    for (const _ of this.core.load(this.entries));
    this.now = { ...this.now, lockMs: 0 };
  }

  advance(ms: number): void {
    this.now = { ...this.now, wallMs: this.now.wallMs + ms, lockMs: this.now.lockMs + ms };
  }

  /** @returns The responses. */
  batch(commands: string | unknown[], mayWrite = true): unknown[] {
    const text = typeof commands === "string" ? commands : JSON.stringify(commands);
    this.step = this.core.step(text, this.now, {
      mayWrite,
      onError: (error) => {
        throw error;
      },
    });
    for (const [key, value, expiresAtMs] of this.step.writes) {
      this.entries.apply(key, value, 1, expiresAtMs);
    }
    return JSON.parse(this.step.response);
  }

  run(name: string, ...args: unknown[]): unknown {
    const [response] = this.batch([[name, "q", ...args]], !(name in READS));
    if (!Array.isArray(response)) throw new Error(response);
    return response[0];
  }

  add(count: number, more = {}): unknown {
    return this.run("addJobs", Array.from({ length: count }, () => newJob(more)));
  }

  claim(token = "t", more = {}): unknown {
    return this.run("claim", { token, nowMs: this.now.wallMs, lockMs: 1_000, ...more });
  }

  finish(id: string, more = {}, token = "t"): unknown {
    const finish = { state: "completed", text: "1", retention: {}, maxAttempts: 1, maxPoints: 0 };
    return this.run("finish", { id, token, nowMs: this.now.wallMs }, { ...finish, ...more }, null);
  }

  ids(list: string): string[] {
    return this.run("range", list, 0, -1, true).map(([id]) => id);
  }

  events(after = "0"): unknown[] {
    const page = this.core.view("q", this.now).events.after(after);
    return page.length === 0 ? [] : [...page, ...this.events(page.at(-1)[0])];
  }
}
