/**
 * Calls the application when a replica is assigned to this member or unassigned from it.
 *
 * @module
 */
import type { Faults } from "../../../kit/faults.ts";
import { microtask } from "../../../kit/scheduling/microtask.ts";
import { callbackAbortController } from "../../coordination/callback_signal.ts";
import { detached } from "../../../kit/context.ts";
import type { Clock } from "../../../kit/clock.ts";
import type { Logger } from "../../../kit/logger.ts";
import type { MarkInSync } from "../../coordination/core/commands.ts";
import { type HookEffect, HookQueue, type Task } from "../core/hook_queue.ts";
import type { MemberId, PartitionRecord, Replica, State } from "../../coordination/core/state.ts";
import { changedPartitions } from "../../coordination/core/replicas/changed_partitions.ts";
import { runStep } from "../../../kit/faults.ts";

/** A replica to load or delete. */
export interface AssignmentTask extends Task {
  readonly type: "assigned" | "unassigned";
  /** Number of the command that assigned the replica. */
  readonly added: number;
  /** The partition's `addingVersion`, for which alone a copy is valid. */
  readonly addingVersion?: number | undefined;
}

/** A replica that the application has loaded. */
interface Complete {
  readonly added: number;
  /** Whether it counts only if no other replica is in sync first. */
  readonly begun: boolean;
  /** As reported in {@link MarkInSync}. */
  readonly how: "begun" | number | undefined;
}

/** The in-sync replicas from which a partition can be copied. */
interface Sources {
  /** The current sources, leader first. */
  now: readonly MemberId[];
  /** The sources passed to the running or latest hook call. */
  used: readonly MemberId[];
  /** How often the primary source was lost. Each loss restarts the hook. */
  lost: number;
  /** Whether no in-sync replica exists, so that the partition starts empty. */
  startsEmpty: boolean;
}

/** A request to the application. */
export interface AssignmentCall {
  readonly type: AssignmentTask["type"];
  /** The live in-sync replicas, leader first. None if the partition starts empty. */
  readonly from: readonly MemberId[];
  readonly signal: AbortSignal;
}

/** Options of {@link HandoffCoordinator}. */
export interface HandoffCoordinatorOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly fail: Faults["fail"];
  /** This member's incarnation. */
  readonly member: () => MemberId;
  /** Runs a task. */
  readonly call: (partition: number, task: AssignmentCall) => unknown;
  /** Commits that these replicas are complete. */
  readonly copied: (copies: MarkInSync["replicas"]) => void;
}

/** A hook that takes longer is named in the log. */
const SLOW_MS = 30_000;

/** The replica assignments of one member. */
export class HandoffCoordinator {
  readonly #options: HandoffCoordinatorOptions;
  readonly #queue = new HookQueue<AssignmentTask>();
  readonly #aborts = new Map<number, AbortController>();
  /** Partitions assigned to this process, whether loaded or loading. */
  readonly #assigned = new Set<number>();
  readonly #sources = new Map<number, Sources>();
  /** Complete replicas that are not yet committed as in sync. */
  readonly #complete = new Map<number, Complete>();
  #copied: MarkInSync["replicas"][number][] = [];
  readonly #slowTimers = new Set<() => void>();
  #state: State | undefined;
  #closed = false;
  #cancel: () => void = () => {};

  constructor(options: HandoffCoordinatorOptions) {
    this.#options = options;
  }

  /** The number of pending and running hooks. */
  get waiting(): number {
    return this.#queue.size;
  }

  /** Whether the application has loaded a replica, even if that is not committed yet. */
  isComplete(partition: number, added: number): boolean {
    return this.#complete.get(partition)?.added === added;
  }

  /** Applies a new state. */
  update(state: State): void {
    if (this.#closed) return;
    const own = this.#options.member();
    const live = new Set(
      state.members.flatMap(({ id, session }) => session === undefined ? [] : id),
    );
    const before = this.#state?.partitions ?? [];
    const sameMembers = this.#state?.members === state.members;
    this.#state = state;
    const changed = changedPartitions(sameMembers ? before : undefined, state.partitions);
    new Set([...changed, ...this.#sources.keys()]).forEach((partition) => {
      const record = state.partitions[partition];
      if (record === undefined) return;
      const { inSync, lagging, leader, addingVersion } = record;
      const replica = lagging.find(({ member }) => member === own);
      const complete = this.#complete.get(partition);
      // If several replicas started empty concurrently, the first to commit wins.
      const isLate = complete?.begun === true && inSync.length > 0;
      // The state without in-sync replicas may have been skipped.
      const isOld = record.storeGeneration !== undefined &&
        record.lossVersion !== before[partition]?.lossVersion;
      const hasMissedWrites = complete?.how !== "begun" && complete?.how !== addingVersion;
      if (replica?.addedVersion !== complete?.added || isLate || isOld || hasMissedWrites) {
        this.#complete.delete(partition);
      } // All in-sync replicas are gone, and another member may start empty before this replica is committed.
      else if (complete && inSync.length === 0) {
        this.#complete.set(partition, { ...complete, begun: true });
      }
      if (replica !== undefined) {
        this.#assigned.add(partition);
        if (this.#complete.has(partition)) return;
        const now = inSync.flatMap(({ member }) => live.has(member) ? member : [])
          .sort((a, b) => Number(b === leader?.member) - Number(a === leader?.member));
        const lost = this.#updateSources(partition, now, inSync.length === 0);
        this.#applyEffects(this.#queue.want(partition, loadTaskOf(record, replica, lost)));
      } else if (inSync.some(({ member }) => member === own)) {
        this.#assigned.add(partition);
        this.#sources.delete(partition);
        this.#applyEffects(this.#queue.want(partition, undefined));
      } else if (this.#assigned.delete(partition)) {
        this.#sources.delete(partition);
        const task = { type: "unassigned", key: "unassigned", added: 0 } as const;
        this.#applyEffects(this.#queue.want(partition, task));
      }
    });
    this.#next();
  }

  /** A transfer continues while its primary source is in sync. @returns How often that source was lost. */
  #updateSources(partition: number, now: readonly MemberId[], startsEmpty: boolean): number {
    const sources = this.#sources.get(partition) ?? { now, used: now, lost: 0, startsEmpty };
    this.#sources.set(partition, sources);
    sources.now = now;
    const isLost = startsEmpty && !sources.startsEmpty;
    sources.startsEmpty = startsEmpty;
    if (isLost || (now.length > 0 && !now.includes(sources.used[0]!))) {
      sources.used = now;
      sources.lost++;
    }
    return sources.lost;
  }

  /** Aborts all running hooks. */
  close(): void {
    this.#closed = true;
    this.#cancel();
    for (const cancel of this.#slowTimers) cancel();
    for (const abort of this.#aborts.values()) abort.abort(new Error("The member is closed"));
  }

  #next(): void {
    const { clock } = this.#options;
    if (this.#closed) return;
    this.#applyEffects(this.#queue.next(clock.now()));
    this.#cancel();
    const { deadline } = this.#queue;
    if (deadline < Infinity) {
      this.#cancel = clock.setTimer(Math.max(0, deadline - clock.now()), () => this.#next());
    }
  }

  #applyEffects(effects: readonly HookEffect<AssignmentTask>[]): void {
    for (const effect of effects) {
      if (effect.type === "call") {
        this.#call(effect.partition, effect.task).catch(this.#options.fail);
      } else if (effect.type === "abort") {
        this.#aborts.get(effect.partition)?.abort(new Error("The partition was reassigned"));
      } else if (effect.task.type === "assigned") this.#done(effect.partition, effect.task);
    }
  }

  async #call(partition: number, task: AssignmentTask): Promise<void> {
    const { clock, logger, call } = this.#options;
    const abort = callbackAbortController(logger, partition);
    this.#aborts.set(partition, abort);
    const cancelSlow = clock.setTimer(SLOW_MS, () => {
      logger.warn(`a hook is slow: partition${task.type === "assigned" ? "A" : "Una"}ssigned`, {
        partition,
      });
    });
    this.#slowTimers.add(cancelSlow);
    let succeeded = true;
    try {
      const sources = this.#sources.get(partition);
      const from = task.type === "assigned" ? sources?.now ?? [] : [];
      if (sources !== undefined) sources.used = from;
      const waits = task.type === "assigned" && from.length === 0 && sources?.startsEmpty === false;
      if (waits) succeeded = false; // all in-sync replicas are down
      else await detached(() => call(partition, { type: task.type, from, signal: abort.signal }));
    } catch (error) {
      succeeded = false;
      if (!abort.signal.aborted) {
        logger.error("a hook failed and will be retried", { partition, hook: task.type, error });
      }
    } finally {
      cancelSlow();
      this.#slowTimers.delete(cancelSlow);
      this.#aborts.delete(partition);
    }
    if (this.#closed) return;
    this.#applyEffects(
      this.#queue.ended(partition, succeeded && !abort.signal.aborted, clock.now()),
    );
    this.#next();
  }

  /** Batches the replicas that complete in one microtask into one command. */
  #done(partition: number, { added, addingVersion }: AssignmentTask): void {
    const begun = this.#sources.get(partition)?.used.length === 0;
    const how = begun ? "begun" : addingVersion;
    this.#complete.set(partition, { added, begun, how });
    this.#copied.push(how === undefined ? [partition, added] : [partition, added, how]);
    if (this.#copied.length > 1) return;
    microtask(() => {
      const copied = this.#copied;
      this.#copied = [];
      if (!this.#closed) runStep(() => this.#options.copied(copied), this.#options.fail);
    });
  }
}

/**
 * The task that loads a lagging replica. There is none while another replica is `adding`, since the
 * application sends its writes only to that one.
 *
 * @param lost How often the primary source was lost.
 */
function loadTaskOf(
  record: PartitionRecord,
  replica: Replica,
  lost: number,
): AssignmentTask | undefined {
  const addingVersion = record.inSync.length > 0 ? record.addingVersion : undefined;
  if (addingVersion !== undefined && replica !== record.lagging.at(-1)) return undefined;
  const key = `assigned ${replica.addedVersion} ${lost} ${record.lossVersion} ${addingVersion}`;
  return { type: "assigned", key, added: replica.addedVersion, addingVersion };
}
