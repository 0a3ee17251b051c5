import type { Engine } from "../../coordination/engine.ts";
import type { Held, LeaderWork, Tier } from "../../coordination/leaderships.ts";
import { untilAborted } from "../../../kit/scheduling/clock_waits.ts";
import type { Control } from "../protocol.ts";
import type { SharedMemory } from "../shared_memory.ts";
import { assert } from "../../../kit/pure/assert.ts";

/** The application's leaderships. Each check reads shared memory, so it is right even after a block. */
export class MirroredLeaderships {
  /** See `Leaderships.countOf`. */
  epochCounts: readonly number[] = [];
  readonly #local: Engine["local"];
  readonly #shared: SharedMemory;
  readonly #control: Control;
  readonly #led = new Map<number, Held>();
  #objects: LeaderWork | undefined;

  constructor(local: Engine["local"], shared: SharedMemory, control: Control) {
    this.#local = local;
    this.#shared = shared;
    this.#control = control;
  }

  of(partition: number): Held | undefined {
    const held = this.#led.get(partition);
    if (held === undefined || held.signal.aborted || !this.#local.holdsLease) return undefined;
    return this.#shared.leading.get(partition) === held.token ? held : undefined;
  }

  epochOf(partition: number): number | undefined {
    return this.#local.holdsLease && this.#shared.writing.get(partition) || undefined;
  }

  countOf(partition: number): number {
    return this.epochCounts[partition] ?? 0;
  }

  add(work: LeaderWork): void {
    assert(this.#objects === undefined, "a member has one owner of objects");
    this.#objects = work;
    this.#control.hostObjects();
  }

  /** See `Application.lead`. */
  async lead(tier: Tier, partition: number, held: Held): Promise<void> {
    if (held.signal.aborted) return;
    if (tier === "objects") await this.#objects!(partition, held);
    else this.#led.set(partition, held);
    await untilAborted(held.signal);
  }
}
