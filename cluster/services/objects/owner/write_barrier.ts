/**
 * Holds back an object's outputs until its earlier writes are committed. The writes of one turn are
 * one atomic change.
 *
 * @module
 */
import { maxWaitMs } from "../limits.ts";
import { tombstoneOf } from "../../../store/core/replica/tombstones.ts";
import { alarmKey } from "./alarms.ts";
import type { Output } from "./event.ts";
import type { ObjectScope, PartitionScope } from "./scope.ts";
import type { OwnerServices } from "./services.ts";

/** The activation that writes. It is retained until each change is committed. */
export interface Writer {
  readonly isGone: boolean;
  retain(): void;
  release(): void;
  end(failure: "notSaved"): void;
}

interface Change {
  readonly number: number;
  sets: Map<string, string | null>;
  readonly outputs: Output[];
  readonly sinceMs: number;
  growthBytes: number;
}

/** The uncommitted changes of one activation, and the outputs that wait for them. */
export class WriteBarrier {
  readonly #slot: ObjectScope;
  readonly #services: OwnerServices;
  readonly #partition: PartitionScope;
  readonly #activation: Writer;
  readonly #writer: number;
  /** Undoes the alarms of the changes whose outcome is open, the oldest first. */
  readonly #undos = new Map<Change, readonly (() => void)[]>();
  /** The oldest first. */
  readonly #changes: Change[] = [];
  #lastChange = 0;
  /** The change of the current turn. */
  #open: Change | undefined;
  /** The alarms that were set in this turn; `undefined`: cancelled. */
  alarms: Map<string, number | undefined> | undefined;

  constructor(slot: ObjectScope, activation: Writer) {
    this.#slot = slot;
    this.#writer = ++slot.services.lastWriter;
    this.#services = slot.services;
    this.#partition = slot.partition;
    this.#activation = activation;
  }

  get isDone(): boolean {
    return this.#changes.length === 0;
  }

  /** The memory that this turn has added to the object's storage. It is negative if the turn has freed some. */
  get growthBytes(): number {
    return this.#open?.growthBytes ?? 0;
  }

  /** `null` deletes. */
  write(key: string, text: string | null, growthBytes: number = 0): void {
    if (this.#open === undefined) {
      this.#open = {
        number: ++this.#lastChange,
        sets: new Map(),
        outputs: [],
        sinceMs: this.#services.clock.now(),
        growthBytes: 0,
      };
      this.#changes.push(this.#open);
      this.#activation.retain();
      this.#services.ticking.add(this);
      Promise.resolve().then(() => this.#flush()).catch(this.#services.fail);
    }
    this.#open.sets.set(key, text);
    this.#open.growthBytes += growthBytes;
  }

  /** Deletes a whole group. A tombstone does not hide the writes of its own change, so those so far are dropped. */
  clear(group: string, growthBytes: number): void {
    const sets = this.#open?.sets;
    for (const key of sets?.keys() ?? []) if (key.startsWith(group)) sets!.delete(key);
    this.write(...tombstoneOf(group), growthBytes);
  }

  alarm(name: string, dueMs: number | undefined): void {
    (this.alarms ??= new Map()).set(name, dueMs);
    this.write(alarmKey(this.#slot, name), dueMs === undefined ? null : String(dueMs));
  }

  /**
   * Holds an output until all writes so far are committed. Requires that {@link isDone} is false.
   */
  hold(output: Output): void {
    this.#changes.at(-1)!.outputs.push(output);
  }

  tick(nowMs: number): void {
    if (nowMs - this.#changes[0]!.sinceMs >= maxWaitMs(this.#services.local)) {
      this.#failed("not committed in time");
    }
  }

  /** Discards all held outputs. */
  abandon(): void {
    this.#open = undefined;
    this.#services.ticking.delete(this);
    this.#services.counts.failedWrites += this.#changes.length;
    for (const { outputs } of this.#changes.splice(0)) for (const output of outputs) output(false);
  }

  #flush(): void {
    const change = this.#open;
    if (change === undefined) return;
    this.#open = undefined;
    const slot = this.#slot;
    const { growthBytes } = change;
    // A change is charged to its first key, and alarms may use the reserve while storage is full.
    if (this.alarms !== undefined && growthBytes <= 0 && change.sets.size > this.alarms.size) {
      const [name] = this.alarms.keys();
      change.sets = new Map([[alarmKey(slot, name!), null], ...change.sets]);
    }
    const appended = this.#partition.data!.append(this.#writer, [...change.sets], growthBytes);
    if (typeof appended === "string") return this.#refused(change, appended);
    if (this.alarms !== undefined) {
      this.#undos.set(
        change,
        [...this.alarms].map(([name, dueMs]) => this.#partition.alarms.set(slot, name, dueMs)),
      );
    }
    this.alarms = undefined;
    slot.uncommittedWrites++;
    const settled = (outcome: boolean | string): void => {
      slot.uncommittedWrites--;
      if (typeof outcome === "string") return this.#refused(change, outcome);
      this.#undos.delete(change);
      if (!outcome) this.#failed("elsewhere");
      else if (this.#activation.isGone) slot.advance();
      else if (this.#partition.checkLease()) this.#committed();
    };
    appended.then(settled, () => settled(false)).catch(this.#services.fail);
  }

  /** The engine also refuses all later changes, whose alarms were set in advance. */
  #refused({ number }: Change, reason: string): void {
    for (const [change, undos] of [...this.#undos].reverse()) {
      if (change.number >= number && this.#undos.delete(change)) undos.forEach((undo) => undo());
    }
    if (this.#activation.isGone) this.#slot.advance();
    else this.#failed(reason);
    this.#partition.data!.forget(this.#writer);
  }

  #committed(): void {
    // The change stays queued meanwhile, so that what one output sends cannot overtake the next output.
    const { outputs } = this.#changes[0]!;
    while (outputs.length > 0) {
      for (const output of outputs.splice(0)) output(!this.#activation.isGone);
    }
    this.#changes.shift();
    if (this.isDone) this.#services.ticking.delete(this);
    this.#activation.release();
  }

  /** Ends the activation, as its memory may be ahead of the stored data. */
  #failed(reason: string): void {
    const slot = this.#slot;
    if (reason === "elsewhere") return this.#partition.drop();
    slot.warn("an object's write was not committed, so it restarts from its storage", {
      reason,
    });
    this.#activation.end("notSaved");
  }
}
