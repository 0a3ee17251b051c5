/**
 * Sending waits for saving: the writes of one turn are one change, and what follows a write leaves once every holder has it.
 *
 * @module
 */
import { PATIENCE_MS } from "../limits.ts";
import { alarmKey } from "./alarms.ts";
import type { Life } from "./activation.ts";

/** Something that is to leave an object. Told once whether it may. */
export type Output = (isSaved: boolean) => void;

interface Change {
  readonly sets: Map<string, string | null>;
  readonly outputs: Output[];
  readonly sinceMs: number;
}

/** The changes of one live object that are not saved yet, and what waits for them. */
export class Saving {
  readonly #life: Life;
  /** The oldest first. */
  readonly #changes: Change[] = [];
  /** That of this turn. */
  #open: Change | undefined;
  /** The alarms that were set in this turn; `undefined`: taken back. */
  alarms: Map<string, number | undefined> | undefined;

  constructor(life: Life) {
    this.#life = life;
  }

  get isDone(): boolean {
    return this.#changes.length === 0;
  }

  /** `null` deletes. */
  write(key: string, text: string | null): void {
    if (this.#open === undefined) {
      const { owner } = this.#life.slot.reign;
      this.#open = { sets: new Map(), outputs: [], sinceMs: owner.clock.now() };
      this.#changes.push(this.#open);
      this.#life.retain();
      owner.ticking.add(this);
      void Promise.resolve().then(() => this.#commit());
    }
    this.#open.sets.set(key, text);
  }

  alarm(name: string, dueMs: number | undefined): void {
    (this.alarms ??= new Map()).set(name, dueMs);
    this.write(alarmKey(this.#life.slot, name), dueMs === undefined ? null : String(dueMs));
  }

  /** Has an output wait for all that was written so far. Not while {@link isDone}. */
  hold(output: Output): void {
    this.#changes.at(-1)!.outputs.push(output);
  }

  tick(nowMs: number): void {
    if (nowMs - this.#changes[0]!.sinceMs >= PATIENCE_MS) this.#refused("not saved within 10 s");
  }

  /** Nothing that waits will leave. */
  abandon(): void {
    this.#open = undefined;
    const { owner } = this.#life.slot.reign;
    owner.ticking.delete(this);
    owner.counts.refusedWrites += this.#changes.length;
    for (const { outputs } of this.#changes.splice(0)) for (const output of outputs) output(false);
  }

  #commit(): void {
    const change = this.#open;
    if (change === undefined) return;
    this.#open = undefined;
    const { slot } = this.#life;
    const saved = slot.reign.data!.append([...change.sets]);
    if (typeof saved === "string") return this.#refused(saved);
    for (const [name, dueMs] of this.alarms ?? []) slot.reign.alarms.set(slot, name, dueMs);
    this.alarms = undefined;
    slot.unsaved++;
    void saved.then((isSaved) => {
      slot.unsaved--;
      if (!isSaved) this.#refused("elsewhere");
      else if (this.#life.isGone) slot.advance();
      else if (slot.reign.holds()) this.#saved();
    });
  }

  #saved(): void {
    // It stays in the list meanwhile: what an output sends must not overtake the next output.
    const { outputs } = this.#changes[0]!;
    while (outputs.length > 0) for (const output of outputs.splice(0)) output(!this.#life.isGone);
    this.#changes.shift();
    if (this.isDone) this.#life.slot.reign.owner.ticking.delete(this);
    this.#life.release();
  }

  /** The object's memory may be ahead of what is stored. */
  #refused(why: string): void {
    const { slot } = this.#life;
    if (why === "elsewhere") return slot.reign.drop();
    slot.warn("an object is dropped, as its change is not saved; it starts anew from its storage", {
      why,
    });
    this.#life.end("notSaved");
  }
}
