import type { Engine, Returned } from "../../../coordination/engine.ts";
import {
  type EntriesPage,
  OBJECT_DATA,
  type ObjectData,
  PAGE_KEYS,
  type StoredEntries,
} from "../engine/data.ts";
import type { Loads } from "../../../member/procedures/loads.ts";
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
  #isClosed = false;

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

  /** The first page of a group. */
  entries(group: string): Returned<EntriesPage | undefined> {
    return orUndefined(this.#data.entries(this.#partition, this.#epoch, group));
  }

  /** Passes on a page and all later ones, within the member's budget for each turn. `false`: the leadership has ended. */
  async readOn(
    first: EntriesPage | undefined,
    loads: Loads,
    add: (entries: StoredEntries) => void,
  ): Promise<boolean> {
    for (let page = first; page !== undefined;) {
      const { entries, cursor } = page;
      const slice = function* () {
        add(entries);
        yield cursor === undefined ? entries.length : PAGE_KEYS;
      };
      await loads.run(slice(), () => !this.#isClosed);
      if (this.#isClosed) return false;
      if (cursor === undefined) return true;
      page = await orUndefined(this.#data.nextPage(this.#partition, this.#epoch, cursor));
    }
    return false;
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
    this.#isClosed = true;
    this.#data.close(this.#partition);
  }
}

function orUndefined<T>(result: Returned<T>): Returned<T | undefined> {
  return result instanceof Promise ? result.catch(() => undefined) : result;
}
