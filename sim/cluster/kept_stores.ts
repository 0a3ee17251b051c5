import type { Memory, StorePair, Stores } from "../../cluster/raft/stores.ts";
import { MemoryLogStore, MemorySnapshotStore } from "../../raft/mod.ts";
import { DataDisk } from "./store/data_disk.ts";

/** What a member keeps on a disk that loses nothing: it outlives the member's processes. */
export class KeptStores implements Stores {
  readonly durable = true;
  /** Its stores lie on one that keeps only what was synced. */
  readonly data: DataDisk = new DataDisk();
  #memory: Memory | undefined;
  #log = new MemoryLogStore();
  #snapshots = new MemorySnapshotStore();

  open(): Promise<Memory | undefined> {
    return Promise.resolve(this.#memory);
  }

  remember(memory: Memory): Promise<void> {
    this.#memory = memory;
    return Promise.resolve();
  }

  fresh(memory: Memory): Promise<StorePair> {
    this.#memory = memory;
    this.#log = new MemoryLogStore();
    this.#snapshots = new MemorySnapshotStore();
    return Promise.resolve({ log: this.#log, snapshots: this.#snapshots });
  }

  show(): Promise<void> {
    return Promise.resolve();
  }

  again(): StorePair {
    this.#log = new MemoryLogStore(this.#log);
    this.#snapshots = new MemorySnapshotStore(this.#snapshots);
    return { log: this.#log, snapshots: this.#snapshots };
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
