// @ts-nocheck: test code
import type { QueuePolicy, QueueRecord } from "../../../coordination/core/state.ts";
import { newReplica } from "../../../store/core/_harness.ts";
import type { Entries } from "../../../store/core/replica/entries.ts";
import {
  type Claimed,
  type ClaimScope,
  type Command,
  decodeCommand,
  encodeCommand,
} from "./commands.ts";
import { loadTasks } from "./load.ts";
import { PartitionQueues } from "./partition_queues.ts";
import type { Step } from "./step.ts";
import type { TaskIndex } from "./task_index.ts";

/** `a1` is a task of the key `a`; an id without a digit has no key. */
export const nameOf = (id: string): string => /\d/.test(id) ? `${id}\0${id[0]}` : id;

/** The queue `q` in one partition. Lists of ids are separated by spaces. */
export class Partition {
  readonly entries: Entries = newReplica().entries;
  step: Step = {
    wallMs: 1_000,
    queueBytes: 0,
    isFull: false,
    share: 0,
    budgetBytes: Infinity,
  };
  readonly tokens: Map<string, number> = new Map();
  readonly failsOver: boolean;
  record: QueueRecord;
  queues!: PartitionQueues;

  constructor(policy: QueuePolicy, failsOver: boolean = false) {
    this.record = { name: "q", policy };
    this.failsOver = failsOver;
    this.failOver();
  }

  get index(): TaskIndex | undefined {
    return this.queues.indexes.get("q");
  }

  readonly read = (key: string): string | null => this.entries.peek(key).text;

  failOver(): void {
    this.queues = new PartitionQueues(0, this.read, () => this.record);
    Array.from(loadTasks(this.entries, this.queues));
  }

  run(command: object): unknown {
    const decoded = decodeCommand(encodeCommand({ queue: "q", ...command } as Command));
    const { writes, result } = this.queues.step(decoded as Command, this.step);
    for (const [key, text, expiresAtMs] of writes) this.entries.apply(key, text, 1, expiresAtMs);
    if (this.failsOver) this.failOver();
    return JSON.parse(result ?? "null");
  }

  add(ids: string, options?: object): unknown {
    const command = { type: "add", delayMs: 0, attempts: 1, backoffMs: 0, data: "1", ...options };
    return ids.split(" ").map((id) => this.run({ ...command, name: nameOf(id) })).at(-1);
  }

  /** Each id has a `'` for each earlier attempt. */
  claim(limit: number = 100, scope?: ClaimScope): string {
    const [tasks] = this.run({ type: "claim", session: 1, id: 1, limit, scope }) as Claimed;
    for (const [name, , token] of tasks) this.tokens.set(name, token);
    return tasks.map(([name, attempt]) => name.split("\0")[0] + "'".repeat(attempt - 1)).join(" ");
  }

  claimAfter(ms: number): string {
    this.step = { ...this.step, wallMs: this.step.wallMs + ms };
    return this.claim();
  }

  end(ids: string, ...outcome: readonly string[]): void {
    const names = ids.split(" ").map(nameOf);
    const reports = names.map((name) => [name, this.tokens.get(name), ...outcome]);
    this.run({ type: "report", reports });
  }

  crash(): void {
    this.run({ type: "recover", session: 1 });
  }
}
