import { MemoryLogStore, MemorySnapshotStore } from "../../../raft/mod.ts";
import type { Doubt, Proof } from "../core/deletion.ts";
import type { State } from "../core/state.ts";
import type { LogStore, SnapshotStore } from "../../../raft/mod.ts";

/** The identity that a member keeps across restarts. */
export interface MemberIdentity {
  readonly name: string;
  readonly clusterName: string;
  readonly incarnation: number;
  /** The first incarnation that used this storage, if that was an earlier one. */
  readonly origin?: number;
  /** The cluster that it belongs to, and its name in that Raft group. */
  readonly cluster?: string;
  readonly raftId?: string;
  /** The cluster that evicted it. */
  readonly formerCluster?: string;
}

/** What the last dump of the state shows about the Raft log that was on the disk then. */
export interface StateDump {
  readonly cluster: string;
  /** The log reached at least this far. */
  readonly index: number;
  readonly memberCount: number;
  /** The last entry that gave a partition its store, or 0 if there is none or a database has the data. */
  readonly storesIndex: number;
  /** The log's folder, for messages. */
  readonly logPath: string;
}

/** Stores a member's identity and Raft log. */
export interface MemberStorage {
  /** Whether it outlives the process. */
  readonly durable: boolean;
  /**
   * Locks the storage.
   *
   * @returns The saved identity.
   * @throws {Error} When it is locked, belongs to another member, or is marked as superseded.
   */
  open(): Promise<MemberIdentity | undefined>;
  /** The file that {@link open} has repaired from its copy, if any. */
  readonly repaired?: string | undefined;
  /** Saves the identity. */
  save(identity: MemberIdentity): Promise<void>;
  /** Makes {@link open} fail with this cause until an operator has decided what becomes of the data. */
  markSuperseded?(cause: string): Promise<void>;
  /** Whether an operator has let the member join its cluster's successor. It ends with the next change of identity. */
  readonly mayRejoin?: boolean;
  /** Records a process that has dropped its lease, but could not end its session. */
  markClosed?(processId: string): Promise<void>;
  /** The last process that {@link markClosed} recorded before {@link open}. */
  readonly closedProcessId?: string | undefined;
  /** Locks out releases below a protocol level, which would misread the log. */
  requireLevel?(level: number): Promise<void>;
  /**
   * Saves an identity without a cluster, and deletes its closed Raft stores or sets them aside.
   *
   * @returns Their folder, if they were set aside.
   */
  retire?(identity: MemberIdentity, verdict: Proof | Doubt): Promise<string | undefined>;
  /** Like {@link retire}, for stores that cannot be used. They are kept for diagnosis. */
  retireDamaged?(identity: MemberIdentity, why: string, proof: Proof): Promise<string>;
  /** Replaces the Raft stores with empty ones. Without a proof, what is left of the former ones is set aside. */
  fresh(identity: MemberIdentity, verdict?: Proof | Doubt): Promise<RaftStores>;
  /** Writes a human-readable state. The Raft log must have all its commands on the disk. */
  dumpState(state: State): Promise<void>;
  /** `undefined` if that file is missing or damaged. */
  lastDump?(): Promise<StateDump | undefined>;
  /** Reopens the latest Raft stores after they were closed. */
  reopen(): RaftStores;
  /**
   * Preserves the current stores across `fresh()`. Persistent members wait for each other instead.
   *
   * @returns A function that restores them.
   */
  setAside?(): () => void;
  /** Releases the lock. */
  close(): Promise<void>;
}

/** A log and its snapshots. Each pair can be opened once. */
export interface RaftStores {
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
}

/** Member storage that ends with the process. */
export class MemoryStorage implements MemberStorage {
  readonly durable = false;
  #log = new MemoryLogStore();
  #snapshots = new MemorySnapshotStore();

  open(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  save(): Promise<void> {
    return Promise.resolve();
  }

  fresh(): Promise<RaftStores> {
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

  setAside(): () => void {
    const [log, snapshots] = [this.#log, this.#snapshots];
    return () => [this.#log, this.#snapshots] = [log, snapshots];
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
