/**
 * The engine's side of the storage of objects. A partition is named with its leader epoch.
 *
 * @module
 */
import type { DataContext, PartitionData, Refusal } from "../../store/partition_data.ts";
import type { Endpoint, Returned } from "../../coordination/engine.ts";

/** The stored entries of one object, or the alarms of a partition. */
export type StoredEntries = ReturnType<PartitionData["entries"]>;

type Writes = Parameters<PartitionData["append"]>[0];

export const OBJECT_DATA: Endpoint<ObjectData> = {
  name: "object data",
  create: (context: DataContext) => new ObjectData(context),
  methods: {
    open: "essential",
    entries: "essential",
    append: "essential",
    forget: "notification",
    close: "notification",
  },
};

/** See the module. */
export class ObjectData {
  readonly #context: DataContext;
  readonly #opened = new Map<number, PartitionData>();
  /** By writer. Its later changes may be on their way, and build on the refused one. */
  readonly #refusals = new Map<number, Refusal>();

  constructor(context: DataContext) {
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
  ): Refusal | Promise<boolean | Refusal> {
    const outcome = this.#refusals.get(writer) ?? this.#dataOf(partition, epoch)?.append(writes) ??
      "elsewhere";
    if (typeof outcome === "string") this.#refusals.set(writer, outcome);
    return outcome;
  }

  /** A writer has learned of its refusal, and sends no more. */
  forget(writer: number): void {
    this.#refusals.delete(writer);
  }

  close(partition: number): void {
    this.#opened.delete(partition);
  }

  #dataOf(partition: number, epoch: number): PartitionData | undefined {
    const data = this.#opened.get(partition);
    return data?.epoch === epoch ? data : undefined;
  }
}
