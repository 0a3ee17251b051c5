import { MemoryLogStore, MemorySnapshotStore } from "../../raft/mod.ts";
import type { State } from "../core/state.ts";
import type { LogStore, SnapshotStore } from "../../raft/mod.ts";

/** What a member knows of itself from one process to the next. */
export interface MemberIdentity {
  readonly name: string;
  readonly clusterName: string;
  readonly life: number;
  /** The cluster that it belongs to, and its name in that Raft group. */
  readonly cluster?: string;
  readonly raftId?: string;
  /** The cluster that it was taken out of. */
  readonly only?: string;
}

/** Where one member keeps what it must not forget. */
export interface MemberStorage {
  /** Whether it outlives the process. */
  readonly durable: boolean;
  /** Takes it for this process. @returns What the one before left. @throws {Error} When another one has it, or it belongs to another member. */
  open(): Promise<MemberIdentity | undefined>;
  /** Keeps what has changed. */
  remember(memory: MemberIdentity): Promise<void>;
  /** Empty stores for a member that begins, in place of those before. */
  fresh(memory: MemberIdentity): Promise<RaftStores>;
  /** Keeps a copy of the state for people to read. Nothing reads it back. */
  show(state: State): Promise<void>;
  /** What the last pair held, once that was closed. */
  again(): RaftStores;
  /** Keeps what the last pair held beyond `fresh()`. Not on disks, whose members wait for each other. @returns Makes it the last pair again. */
  setAside?(): () => void;
  /** Gives it back. */
  close(): Promise<void>;
}

/** A log and its snapshots. They serve once: for each opening there is another pair. */
export interface RaftStores {
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
}

/** Keeps all in memory: it goes with the process. */
export class MemoryStorage implements MemberStorage {
  readonly durable = false;
  #log = new MemoryLogStore();
  #snapshots = new MemorySnapshotStore();

  open(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  remember(): Promise<void> {
    return Promise.resolve();
  }

  fresh(): Promise<RaftStores> {
    this.#log = new MemoryLogStore();
    this.#snapshots = new MemorySnapshotStore();
    return Promise.resolve({ log: this.#log, snapshots: this.#snapshots });
  }

  show(): Promise<void> {
    return Promise.resolve();
  }

  again(): RaftStores {
    this.#log = new MemoryLogStore(this.#log);
    this.#snapshots = new MemorySnapshotStore(this.#snapshots);
    return { log: this.#log, snapshots: this.#snapshots };
  }

  setAside(): () => void {
    const [log, snapshots] = [this.#log, this.#snapshots];
    return () => [this.#log, this.#snapshots] = [log, snapshots];
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
