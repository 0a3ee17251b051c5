import type {
  PartitionStorage,
  PartitionWrite,
} from "../../../cluster/coordination/core/persistence/partition_storage.ts";
import { KeyValueError } from "../../../cluster/coordination/external/key_value.ts";
import type { SimProcess } from "../../../cluster/coordination/memory/process.ts";
import type { VirtualTime } from "../../../cluster/coordination/memory/virtual_time.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { type Contents, Tables } from "./tables.ts";

const TIMEOUT_MS = 400;
/** Small enough that a full copy takes several transactions. */
export const TRANSACTION_BYTES = 1_024;

/** The client of one process. */
export interface ModelStorage extends PartitionStorage {
  readonly model: DatabaseModel;
}

/** A database in virtual time, behind a network that delays and loses requests and responses. */
export class DatabaseModel {
  readonly tables: Tables = new Tables();
  /** One-way latency. */
  latencyMs: number = 0.25;
  /** The end of each fault. While it is flaky, calls time out and may commit much later. */
  readonly untilMs: Record<"away" | "slow" | "readOnly" | "flaky", number> = {
    away: 0,
    slow: 0,
    readOnly: 0,
    flaky: 0,
  };
  /** The highest epoch with which each partition was ever fenced. */
  readonly epochs: Map<number, number> = new Map();
  /** For each partition whose writes the database has lost, the position that a repair must reach. */
  readonly unrepaired: Map<number, number> = new Map();
  /** `partition stored` of each load that began before the repair. */
  readonly lossyLoads: Set<string> = new Set();
  /** Called when a member sends a write. */
  onWrite: (writes: readonly PartitionWrite[]) => void = () => {};
  /** `partition origin` of each copy that existed before a restore. */
  readonly #formerCopies = new Set<string>();
  readonly #time: VirtualTime;
  readonly #random: Prng;

  constructor(time: VirtualTime, random: Prng) {
    this.#time = time;
    this.#random = random;
  }

  /** Restores a backup and records the positions that were lost. */
  restore(contents: Contents): void {
    const { tables, unrepaired } = this;
    for (const partition of tables.contents.keys()) {
      this.#formerCopies.add(`${partition} ${tables.headerOf(partition).origin}`);
      unrepaired.set(
        partition,
        Math.max(unrepaired.get(partition) ?? 0, tables.headerOf(partition).position),
      );
    }
    tables.contents = contents;
    this.#noteRepairs();
  }

  /** Whether a restore has removed a partition's copy, even an empty one, and it was not written again. */
  hasErased(partition: number, origin: number): boolean {
    return this.#formerCopies.has(`${partition} ${origin}`) &&
      this.tables.headerOf(partition).origin !== origin;
  }

  client(sim: SimProcess): ModelStorage {
    const { tables, epochs } = this;
    let queue: Promise<unknown> = Promise.resolve();
    const call = <T>(isWrite: boolean, act: () => T): Promise<T> => {
      const result = queue.then(() => this.#call(sim, isWrite, act));
      queue = result.catch(() => {});
      return result;
    };
    return {
      model: this,
      connections: 0,
      transactionBytes: TRANSACTION_BYTES,
      open: () => call(false, () => {}),
      fence: (_, fences) =>
        call(true, () => {
          for (const { partition, epoch } of fences) {
            epochs.set(partition, Math.max(epoch, epochs.get(partition) ?? 0));
          }
          return tables.fence(fences);
        }),
      verify: (_, partitions) => call(false, () => tables.verify(partitions)),
      write: (_, writes, revision) => {
        this.onWrite(writes);
        return call(true, () => tables.write(writes, revision));
      },
      read: (_, from, cursor) => call(false, () => tables.read(from, cursor)),
      purge: (_, keep, timeMs) => call(true, () => tables.purge(keep, timeMs)),
    };
  }

  #noteRepairs(): void {
    for (const [partition, position] of this.unrepaired) {
      if (this.tables.headerOf(partition).position >= position) this.unrepaired.delete(partition);
    }
  }

  #call<T>(sim: SimProcess, isWrite: boolean, act: () => T): Promise<T> {
    const [time, random] = [this.#time, this.#random];
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const is = (fault: keyof DatabaseModel["untilMs"]) => time.nowMs < this.untilMs[fault];
    const fail = (what: string) => reject(new KeyValueError("away", `PostgreSQL ${what}`));
    const arrivalMs = () =>
      time.nowMs + this.latencyMs + (is("slow") ? 150 * random() : 0) +
      (is("flaky") && random() < 0.2 ? 4_000 * random() ** 2 : 0);
    const cancel = sim.runAt(time.nowMs + TIMEOUT_MS, () => fail("does not respond"));
    time.at(arrivalMs(), () => {
      if (is("away")) return;
      if (isWrite && is("readOnly")) return void sim.runAt(arrivalMs(), () => fail("is read-only"));
      const result = act();
      this.#noteRepairs();
      sim.runAt(arrivalMs(), () => resolve(result));
    });
    return promise.finally(cancel);
  }
}
