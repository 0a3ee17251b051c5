import type {
  MemberIdentity,
  MemberStorage,
  RaftStores,
} from "../../coordination/storage/member_storage.ts";
import { MemoryLogStore, MemorySnapshotStore } from "../../raft/mod.ts";
import { DataDisk } from "./store/data_disk.ts";

/** What a member keeps on a disk that loses nothing: it outlives the member's processes. */
export class PersistentStorage implements MemberStorage {
  readonly durable = true;
  /** Its stores lie on one that keeps only what was synced. */
  readonly data: DataDisk = new DataDisk();
  #memory: MemberIdentity | undefined;
  #log = new MemoryLogStore();
  #snapshots = new MemorySnapshotStore();

  open(): Promise<MemberIdentity | undefined> {
    return Promise.resolve(this.#memory);
  }

  save(memory: MemberIdentity): Promise<void> {
    this.#memory = memory;
    return Promise.resolve();
  }

  fresh(memory: MemberIdentity): Promise<RaftStores> {
    this.#memory = memory;
    this.#log = new MemoryLogStore();
    this.#snapshots = new MemorySnapshotStore();
    return Promise.resolve({ log: this.#log, snapshots: this.#snapshots });
  }

  dumpState(): Promise<void> {
    return Promise.resolve();
  }

  reopen(): RaftStores {
    this.#log = new MemoryLogStore(this.#log);
    this.#snapshots = new MemorySnapshotStore(this.#snapshots);
    return { log: this.#log, snapshots: this.#snapshots };
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
