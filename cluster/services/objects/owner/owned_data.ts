import type { Engine, Returned } from "../../../coordination/engine.ts";
import { OBJECT_DATA, type ObjectData, type StoredEntries } from "../engine/data.ts";
import { bytesOfChange } from "../../../store/core/change.ts";

/** Above the engine's own limit, so only a stalled engine on another thread reaches it. */
const MAX_PENDING_BYTES = 64 * 1024 * 1024;

/** The stored data of one partition in one leader epoch. See {@link ObjectData}. */
export class OwnedData {
  readonly #engine: Engine;
  readonly #data: ObjectData;
  readonly #partition: number;
  readonly #epoch: number;
  #pendingBytes = 0;

  constructor(engine: Engine, partition: number, epoch: number) {
    this.#engine = engine;
    this.#data = engine.connect(OBJECT_DATA);
    this.#partition = partition;
    this.#epoch = epoch;
  }

  get isFull(): boolean {
    return this.#engine.data.isFull(this.#partition);
  }

  open(): Promise<boolean> {
    return this.#data.open(this.#partition, this.#epoch).catch(() => false);
  }

  entries(group: string): Returned<StoredEntries | undefined> {
    const entries = this.#data.entries(this.#partition, this.#epoch, group);
    return entries instanceof Promise ? entries.catch(() => undefined) : entries;
  }

  append(
    writer: number,
    writes: Parameters<ObjectData["append"]>[3],
    growthBytes: number,
  ): ReturnType<ObjectData["append"]> {
    if (this.#pendingBytes > MAX_PENDING_BYTES) return "overloaded";
    const appended = this.#data.append(this.#partition, this.#epoch, writer, writes, growthBytes);
    if (typeof appended === "string") return appended;
    const bytes = bytesOfChange({ writes, result: null });
    const settled = (): number => this.#pendingBytes -= bytes;
    this.#pendingBytes += bytes;
    appended.then(settled, settled);
    return appended;
  }

  forget(writer: number): void {
    this.#data.forget(writer);
  }

  close(): void {
    this.#data.close(this.#partition);
  }
}
