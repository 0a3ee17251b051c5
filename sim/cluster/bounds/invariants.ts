import { Buffer } from "node:buffer";
import { type Change, MAX_CHANGE_BYTES } from "../../../cluster/store/core/change.ts";
import { BULLMQ } from "../../../cluster/store/core/keys.ts";
import type { MemberRuntime } from "../../../cluster/member/member_runtime.ts";
import type { Replicas } from "../../../cluster/store/server/replicas.ts";
import { onEngineStart, partitionOf, type Process } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

export const KIB = 1024;
export const MIB = 1024 * KIB;
/** Nothing grows from this share of the budget on. */
export const LAST_SHARE = 1.45;
/** A leader accepts one more change while less than this share is uncommitted. */
const IN_FLIGHT_SHARE = 0.125;
/** Of the queues without a tag. */
export const BULLMQ_PARTITION: number = partitionOf("bullmq");

/** Checks after every instant that no member has failed, and that data and changes are bounded. */
export class Invariants implements Workload {
  /** The `maxDataBytes` of the members that start from now on. */
  budgetBytes: number;
  /** The most that one command or one job of the current load writes. */
  itemBytes: number = 0;
  /** The largest change that BullMQ's leader appends, from the end of its first instant on. */
  maxChangeBytes: number = MAX_CHANGE_BYTES;
  /** Repairs may exceed a member's budget, so with faults only each replica is bounded by it. */
  hasRepairs: boolean = true;
  /** The largest share of its budget that a member has used since this was last reset. */
  peakShare: number = 0;
  /** Data that was accepted under this budget stays when members get a smaller one. */
  readonly #firstBudgetBytes: number;
  readonly #world: ClusterWorld;
  readonly #runtimes = new WeakMap<Process, MemberRuntime>();
  readonly #checked = new WeakSet<Change>();

  constructor(world: ClusterWorld, budgetBytes: number) {
    this.#world = world;
    this.budgetBytes = this.#firstBudgetBytes = budgetBytes;
  }

  /** The size at which a step of BullMQ ends, and then one item. */
  get maxStepBytes(): number {
    return Math.min(Math.max(this.#firstBudgetBytes / 32, 64 * KIB), 4 * MIB) + this.itemBytes;
  }

  options(): { maxDataBytes: number } {
    return { maxDataBytes: this.budgetBytes };
  }

  attach(process: Process): void {
    onEngineStart(
      process.cluster,
      (runtime) => this.#runtimes.set(process, runtime),
    );
  }

  /** Errors without a cause describe the faults, such as a shutdown without a majority. */
  loggedError({ name }: Process, message: string, error: unknown): void {
    if (error === undefined || (error as Error).name === "ClusterError") return;
    if (message === "a task failed") return;
    this.#world.fail(`${name} failed: ${message}: ${JSON.stringify(String(error).slice(0, 300))}`);
  }

  checkInvariants(): string | undefined {
    for (const process of this.#world.living.values()) {
      const runtime = this.#runtimes.get(process);
      if (runtime === undefined) continue;
      const { replicas } = runtime.persistence;
      const leader = replicas.all.has(BULLMQ_PARTITION) && runtime.data.leaderOf(BULLMQ_PARTITION);
      if (leader) leader.limits.maxChangeBytes = this.maxChangeBytes;
      const violation = this.#checkUsage(replicas) ?? this.#checkChanges(replicas);
      if (violation !== undefined) return `${process.name} ${violation}`;
    }
    return undefined;
  }

  #checkUsage({ usage, all, maxBytes }: Replicas): string | undefined {
    this.peakShare = Math.max(this.peakShare, usage.pinnedBytes / maxBytes);
    const limitBytes = (LAST_SHARE + IN_FLIGHT_SHARE) * this.#firstBudgetBytes + this.maxStepBytes;
    if (usage.pinnedBytes <= limitBytes) return undefined;
    const bytes = this.hasRepairs
      ? Math.max(...all.values().map(({ replica }) => replica.pinnedBytes))
      : usage.pinnedBytes;
    return bytes > limitBytes
      ? `has outgrown its budget of ${this.#firstBudgetBytes} bytes with ${bytes}`
      : undefined;
  }

  /** A change that is replicated is still uncommitted at the end of its first instant. */
  #checkChanges({ usage, all }: Replicas): string | undefined {
    const { maxStepBytes } = this;
    // The log may count characters, of up to three bytes.
    if (3 * usage.uncommittedBytes <= maxStepBytes) return undefined;
    for (const { replica: { log, followers, epoch } } of all.values()) {
      if (followers?.epoch !== epoch) continue;
      for (let position = log.commitIndex + 1; position <= log.lastIndex; position++) {
        const change = log.at(position)!;
        if (this.#checked.has(change) || !change.writes[0]?.[0].startsWith(BULLMQ)) continue;
        this.#checked.add(change);
        let bytes = 0;
        for (const [key, text] of change.writes) bytes += Buffer.byteLength(key + (text || ""));
        if (bytes > maxStepBytes) {
          return `took a step of ${bytes} bytes, above ${maxStepBytes}`;
        }
      }
    }
    return undefined;
  }
}
