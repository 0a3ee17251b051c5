/**
 * The engine's side of the storage of objects. A partition is named with its leader epoch.
 *
 * @module
 */
import type { StoreContext } from "../../../store/caller/member.ts";
import { PORTIONS, THRESHOLDS } from "../../../store/core/thresholds.ts";
import type { PartitionData, Refusal } from "../../../store/partition_data.ts";
import type { Endpoint, Returned } from "../../../coordination/engine.ts";

/** The stored entries of one object, or the alarms of a partition. */
export type StoredEntries = ReturnType<PartitionData["entries"]>;

type Writes = Parameters<PartitionData["append"]>[0];

export const OBJECT_DATA: Endpoint<ObjectData> = {
  name: "object data",
  methods: {
    open: "essential",
    entries: "essential",
    append: "essential",
    forget: "notification",
    close: "notification",
  },
};

/** Reads and writes the stored data of objects for the application side. */
export class ObjectData {
  readonly #context: StoreContext;
  readonly #opened = new Map<number, PartitionData>();
  /** By writer. Its later changes may be on their way, and build on the refused one. */
  readonly #refusals = new Map<number, Refusal>();
  /** The growth that is not committed yet, and so does not count against the budget. */
  #pendingBytes = 0;

  constructor(context: StoreContext) {
    this.#context = context;
  }

  /** Waits until the partition can be read and written. `false`: that leadership has ended. */
  async open(partition: number, epoch: number): Promise<boolean> {
    const data = await this.#context.data.lead(partition, epoch);
    if (data !== undefined) this.#opened.set(partition, data);
    return data !== undefined;
  }

  /** The committed entries of a group. `undefined`: that leadership has ended. */
  entries(partition: number, epoch: number, group: string): Returned<StoredEntries | undefined> {
    if (this.#context.leaderships.epochOf(partition) !== epoch) return undefined;
    return this.#dataOf(partition, epoch)?.entries(group);
  }

  /** See {@link PartitionData.append}. After one refusal, it refuses all changes of that writer. */
  append(
    partition: number,
    epoch: number,
    writer: number,
    writes: Writes,
    growthBytes: number,
  ): Refusal | Promise<boolean | Refusal> {
    const data = this.#dataOf(partition, epoch);
    const outcome = this.#refusals.get(writer) ??
      (data === undefined
        ? "elsewhere"
        : this.#refuseGrowth(partition, growthBytes) ?? data.append(writes));
    if (typeof outcome === "string") this.#refusals.set(writer, outcome);
    else if (growthBytes > 0) {
      this.#pendingBytes += growthBytes;
      outcome.then(() => this.#pendingBytes -= growthBytes, this.#context.fail);
    }
    return outcome;
  }

  /** A writer has learned of its refusal, and sends no more. */
  forget(writer: number): void {
    this.#refusals.delete(writer);
  }

  close(partition: number): void {
    this.#opened.delete(partition);
  }

  /** One turn, or many at once, can be larger than the whole budget. */
  #refuseGrowth(partition: number, growthBytes: number): Refusal | undefined {
    if (growthBytes <= 0) return undefined;
    const { state, data: { replicas: { usage, maxBytes } } } = this.#context;
    if (usage.pinnedBytes + this.#pendingBytes + growthBytes > THRESHOLDS.exhausted * maxBytes) {
      return "full";
    }
    // The leaders that this member follows may have as much in flight.
    const expectedBytes = this.#pendingBytes * state.partitions[partition]!.inSync.length;
    const roomBytes = Math.max(maxBytes - usage.pinnedBytes, 0) + PORTIONS.reserve / 2 * maxBytes;
    return expectedBytes > roomBytes ? "overloaded" : undefined;
  }

  #dataOf(partition: number, epoch: number): PartitionData | undefined {
    const data = this.#opened.get(partition);
    return data?.epoch === epoch ? data : undefined;
  }
}
