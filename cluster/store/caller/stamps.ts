import type { State } from "../../coordination/core/state.ts";
import { isRead, OrderStamp } from "../core/operation.ts";
import { HAS_PAGES } from "../core/procedure.ts";
import type { Call } from "./call.ts";

/**
 * Stamps attempts with their place in a process's order. Leaders refuse the stamps of an earlier
 * generation, so a new one voids the attempts that are still on their way.
 */
export class Stamps {
  readonly #id: string;
  /** The generation of each partition's stamps, where it is above 0. */
  readonly #generations = new Map<number, number>();
  /** The partitions whose leader may not have seen their generation. */
  readonly #unfenced = new Set<number>();
  /** Counts the attempts of claims that were left without a response. */
  #claimGeneration = 0;

  /** @param id Identifies the process in the cluster. */
  constructor(id: string) {
    this.#id = id;
  }

  /** Stamps a call's operation for its next attempt, if its order matters. */
  stamp(call: Call, { partitions }: State): void {
    const { operation, operation: { type }, partition } = call;
    const isOrdered = call.keyCalls === undefined
      ? type === "clear" || (type === "call" && operation.argument === HAS_PAGES)
      : !isRead(type);
    if (!isOrdered && type !== "claim") return;
    const epoch = partitions[partition]?.leader?.epoch ?? 0;
    operation.stamp = type === "claim"
      ? new OrderStamp(`${this.#id} claims`, epoch, this.#claimGeneration, 0, 0)
      : new OrderStamp(
        this.#id,
        epoch,
        this.#generations.get(partition) ?? 0,
        call.sequence,
        call.previous?.sequence ?? 0,
      );
  }

  /** Keeps the attempts of a failed write from taking effect after later writes. */
  voidWrites(partition: number): void {
    this.#generations.set(partition, (this.#generations.get(partition) ?? 0) + 1);
    this.#unfenced.add(partition);
  }

  /** Keeps the earlier attempts of claims from taking effect after the next. */
  voidClaims(): void {
    this.#claimGeneration++;
  }

  /** Whether a voided write may still take effect. The next ordered write prevents that. */
  hasStrayWrites(partition: number): boolean {
    return this.#unfenced.size > 0 && this.#unfenced.has(partition);
  }

  /** Notes that a leader has served a write, and so knows its generation. */
  served({ partition, attempts, operation }: Call): void {
    // After a retry, the stamp may be later than that of the attempt that was served.
    if (this.#unfenced.size === 0 || attempts !== 1) return;
    if (operation.stamp?.generation === this.#generations.get(partition)) {
      this.#unfenced.delete(partition);
    }
  }
}
