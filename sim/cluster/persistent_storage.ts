import type {
  MemberIdentity,
  MemberStorage,
  RaftStores,
} from "../../cluster/coordination/storage/member_storage.ts";
import { SupersededError } from "../../cluster/coordination/faults.ts";
import { MemoryLogStore, MemorySnapshotStore } from "../../raft/mod.ts";
import { DataDisk } from "./store/data_disk.ts";

/** Lossless coordination storage that survives restarts. */
export class PersistentStorage implements MemberStorage {
  readonly durable = true;
  /** The store's disk, which keeps only synced writes. */
  readonly data: DataDisk = new DataDisk();
  /** The cause for which its member stopped, until an operator clears it. */
  superseded: string | undefined;
  mayRejoin: boolean = false;
  closedProcessId: string | undefined;
  #identity: MemberIdentity | undefined;
  #log = new MemoryLogStore();
  #snapshots = new MemorySnapshotStore();

  open(): Promise<MemberIdentity | undefined> {
    if (this.superseded !== undefined) return Promise.reject(new SupersededError(this.superseded));
    return Promise.resolve(this.#identity);
  }

  markSuperseded(cause: string): Promise<void> {
    this.superseded = cause;
    return Promise.resolve();
  }

  markClosed(processId: string): Promise<void> {
    this.closedProcessId = processId;
    return Promise.resolve();
  }

  save(identity: MemberIdentity): Promise<void> {
    this.mayRejoin = false;
    this.#identity = identity;
    return Promise.resolve();
  }

  fresh(identity: MemberIdentity): Promise<RaftStores> {
    this.mayRejoin = false;
    this.#identity = identity;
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

  /** Takes a volume snapshot. The returned function restores it, and requires a stopped member. */
  snapshot(): () => void {
    const identity = this.#identity, closed = this.closedProcessId;
    const log = new MemoryLogStore(this.#log);
    const snapshots = new MemorySnapshotStore(this.#snapshots);
    const restoreData = this.data.snapshot();
    return () => {
      [this.#identity, this.#log, this.#snapshots] = [identity, log, snapshots];
      this.closedProcessId = closed;
      restoreData();
    };
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
