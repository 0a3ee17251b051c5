/**
 * What this member holds: calls the application when it is given a partition, or has to give one away.
 *
 * @module
 */
import { callbackAbortController } from "../../coordination/callback_signal.ts";
import { detached } from "../../kit/context.ts";
import type { Clock } from "../../kit/clock.ts";
import type { Logger } from "../../kit/logger.ts";
import type { Copied } from "../../coordination/core/commands.ts";
import { type HookEffect, HookQueue, type Task } from "../core/hook_queue.ts";
import type { MemberId, State } from "../../coordination/core/state.ts";

/** A copy to get, or to delete. */
export interface HoldingTask extends Task {
  readonly type: "assigned" | "unassigned";
  /** Number of the command that gave the place. */
  readonly added: number;
}

/** Who has everything that is to be copied. */
interface Sources {
  /** Now, the leader first. */
  now: readonly MemberId[];
  /** Those that the hook was given which runs, or ran last. */
  used: readonly MemberId[];
  /** How often the first of those was gone: then it is called anew. */
  lost: number;
  /** Whether nobody has, or had, anything: the partition begins. */
  begins: boolean;
}

/** What the application is asked for. */
export interface HoldingCall {
  readonly type: HoldingTask["type"];
  /** Who has everything, the leader first. Nobody: the partition begins. */
  readonly from: readonly MemberId[];
  readonly signal: AbortSignal;
}

/** Options of {@link Holdings}. */
export interface HoldingsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The own life. */
  readonly member: () => MemberId;
  /** Does what a task says. */
  readonly call: (partition: number, task: HoldingCall) => unknown;
  /** Has it committed that these copies are whole. */
  readonly copied: (copies: Copied["copies"]) => void;
}

/** A hook that takes longer is named in the log. */
const SLOW_MS = 30_000;

/** The copies of one member. */
export class Holdings {
  readonly #options: HoldingsOptions;
  readonly #queue = new HookQueue<HoldingTask>();
  readonly #aborts = new Map<number, AbortController>();
  /** Places that this process was given, and has or gets. */
  readonly #held = new Set<number>();
  readonly #sources = new Map<number, Sources>();
  /** Places that are whole, though the state does not say so yet. */
  readonly #whole = new Map<number, { readonly added: number; readonly begun: boolean }>();
  #copied: Copied["copies"][number][] = [];
  /** Timers that tell of slow hooks. */
  readonly #slow = new Set<() => void>();
  #state: State | undefined;
  #closed = false;
  #cancel: () => void = () => {};

  constructor(options: HoldingsOptions) {
    this.#options = options;
  }

  /** How many hooks wait or run. */
  get waiting(): number {
    return this.#queue.size;
  }

  /** Whether the application has everything of a copy, though the state may not say so yet. */
  isWhole(partition: number, added: number): boolean {
    return this.#whole.get(partition)?.added === added;
  }

  /** Takes a new state. */
  update(state: State): void {
    if (this.#closed) return;
    const own = this.#options.member();
    const live = new Set(
      state.members.flatMap(({ id, session }) => session === undefined ? [] : id),
    );
    const before = this.#state?.partitions ?? [];
    const sameMembers = this.#state?.members === state.members;
    this.#state = state;
    state.partitions.forEach((record, partition) => {
      if (sameMembers && record === before[partition] && !this.#sources.has(partition)) return;
      const { synced, behind, leader } = record;
      const place = behind.find(({ member }) => member === own);
      const whole = this.#whole.get(partition);
      // Of those who began with nothing at the same time the first counts.
      const isLate = whole?.begun === true && synced.length > 0;
      // The state in which nobody had everything may have been skipped.
      const isOld = record.stored !== undefined && record.lost !== before[partition]?.lost;
      if (place?.added !== whole?.added || isLate || isOld) this.#whole.delete(partition);
      // All who had everything are gone, and another member may begin anew before this copy counts.
      else if (whole && synced.length === 0) this.#whole.set(partition, { ...whole, begun: true });
      if (place !== undefined) {
        this.#held.add(partition);
        if (this.#whole.has(partition)) return;
        const now = synced.flatMap(({ member }) => live.has(member) ? member : [])
          .sort((a, b) => Number(b === leader?.member) - Number(a === leader?.member));
        const { added } = place;
        const lost = this.#lookAtSources(partition, now, synced.length === 0);
        const key = `assigned ${added} ${lost} ${record.lost}`;
        this.#do(this.#queue.want(partition, { type: "assigned", key, added }));
      } else if (synced.some(({ member }) => member === own)) {
        this.#held.add(partition);
        this.#sources.delete(partition);
        this.#do(this.#queue.want(partition, undefined));
      } else if (this.#held.delete(partition)) {
        this.#sources.delete(partition);
        const task = { type: "unassigned", key: "unassigned", added: 0 } as const;
        this.#do(this.#queue.want(partition, task));
      }
    });
    this.#next();
  }

  /** Who copies from somebody goes on as long as the first of its sources has everything. @returns How often that was not so. */
  #lookAtSources(partition: number, now: readonly MemberId[], begins: boolean): number {
    const sources = this.#sources.get(partition) ?? { now, used: now, lost: 0, begins };
    this.#sources.set(partition, sources);
    sources.now = now;
    const isLost = begins && !sources.begins;
    sources.begins = begins;
    if (isLost || (now.length > 0 && !now.includes(sources.used[0]!))) {
      sources.used = now;
      sources.lost++;
    }
    return sources.lost;
  }

  /** Ends all: nobody waits for an answer any more. */
  close(): void {
    this.#closed = true;
    this.#cancel();
    for (const cancel of this.#slow) cancel();
    for (const abort of this.#aborts.values()) abort.abort(new Error("The member is closed"));
  }

  #next(): void {
    const { clock } = this.#options;
    if (this.#closed) return;
    this.#do(this.#queue.next(clock.now()));
    this.#cancel();
    const { deadline } = this.#queue;
    if (deadline < Infinity) {
      this.#cancel = clock.setTimer(Math.max(0, deadline - clock.now()), () => this.#next());
    }
  }

  #do(effects: readonly HookEffect<HoldingTask>[]): void {
    for (const effect of effects) {
      if (effect.type === "call") void this.#call(effect.partition, effect.task);
      else if (effect.type === "abort") {
        this.#aborts.get(effect.partition)?.abort(new Error("The partition has moved on"));
      } else if (effect.task.type === "assigned") this.#done(effect.partition, effect.task.added);
    }
  }

  async #call(partition: number, task: HoldingTask): Promise<void> {
    const { clock, logger, call } = this.#options;
    const abort = callbackAbortController(logger, partition);
    this.#aborts.set(partition, abort);
    const cancelSlow = clock.setTimer(SLOW_MS, () => {
      logger.warn(`a hook takes long: partition${task.type === "assigned" ? "A" : "Una"}ssigned`, {
        partition,
      });
    });
    this.#slow.add(cancelSlow);
    let succeeded = true;
    try {
      const sources = this.#sources.get(partition);
      const from = task.type === "assigned" ? sources?.now ?? [] : [];
      if (sources !== undefined) sources.used = from;
      const waits = task.type === "assigned" && from.length === 0 && sources?.begins === false;
      if (waits) succeeded = false; // whoever has everything is down
      else await detached(() => call(partition, { type: task.type, from, signal: abort.signal }));
    } catch (error) {
      succeeded = false;
      if (!abort.signal.aborted) {
        logger.error("a hook failed; it is called again", { partition, hook: task.type, error });
      }
    } finally {
      cancelSlow();
      this.#slow.delete(cancelSlow);
      this.#aborts.delete(partition);
    }
    if (this.#closed) return;
    this.#do(this.#queue.ended(partition, succeeded && !abort.signal.aborted, clock.now()));
    this.#next();
  }

  /** What is whole within one turn is told by one command. */
  #done(partition: number, added: number): void {
    const begun = this.#sources.get(partition)?.used.length === 0;
    this.#whole.set(partition, { added, begun });
    this.#copied.push(begun ? [partition, added, "begun"] : [partition, added]);
    if (this.#copied.length > 1) return;
    queueMicrotask(() => {
      const copied = this.#copied;
      this.#copied = [];
      if (!this.#closed) this.#options.copied(copied);
    });
  }
}
