import type { Index, NodeId, SnapshotMeta, Term } from "../../../../raft/core/entry.ts";
import type { Persist } from "../../../../raft/log_store.ts";
import type { Message } from "../../../../raft/core/message.ts";
import type { Prng } from "../../../../kit/pure/prng.ts";
import type { SimDisk } from "../../../disk/disk.ts";
import type { Simulation } from "../../../simulation.ts";
import type { MemberStorages } from "../../../../raft/driver/member_storages.ts";
import type { Ledger } from "../ledger.ts";
import type { LogModel } from "./log_model.ts";
import type { MachineClock } from "./machine_clock.ts";
import type { RaftProcess } from "./raft_process.ts";
import type { Rules } from "../rules.ts";

/** A snapshot in a node's store, durable. */
export interface StoredSnapshot {
  readonly meta: SnapshotMeta;
  readonly state: string;
}

/** The state that survives a process crash. */
export interface Machine {
  readonly id: NodeId;
  readonly slot: number;
  readonly disk: SimDisk;
  /** Oldest first. */
  snapshots: StoredSnapshot[];
  /** The log acknowledged as durable, or `undefined` before the first start. */
  durable: LogModel | undefined;
  /** The most recent log truncations. */
  readonly truncations: { readonly atUs: number; readonly from: Index }[];
  /** The writes that were not yet durable at the last crash. */
  torn: readonly Persist[];
  incarnations: number;
  /** The storage identity, which changes when the disk is wiped. */
  readonly storage: string;
  /** The persisted storage identities of its peers. */
  readonly storages: MemberStorages;
  /** Set when the machine cannot restart because its disk is corrupt or wiped. */
  lost: "rotten" | "wiped" | undefined;
  /** Multipliers of the election timeout and heartbeat interval. */
  timing: { readonly election: number; readonly heartbeat: number };
  readonly clock: MachineClock;
  /** Processing time of one step. */
  stepUs: number;
  /** Disk latencies in microseconds. */
  readonly diskUs: { write: number; sync: number; readonly usualSync: number };
}

/** Number of log truncations to remember. */
const MAX_TRUNCATIONS = 50;

export function recordTruncation(
  { truncations }: Machine,
  cut: Machine["truncations"][number],
): void {
  truncations.push(cut);
  if (truncations.length > MAX_TRUNCATIONS) truncations.shift();
}

/** The services that the simulation provides to a process. */
export interface Environment {
  readonly simulation: Simulation;
  readonly ledger: Ledger;
  readonly rules: Rules;
  readonly random: Prng;
  /** Counts a situation. */
  readonly count: (situation: string) => void;
  readonly send: (from: RaftProcess, message: Message) => void;
  readonly sendSnapshot: (
    from: RaftProcess,
    to: { readonly node: NodeId; readonly term: Term },
    snapshot: StoredSnapshot,
  ) => void;
  /** Each machine's original storage identity, as if all had exchanged handshakes. */
  readonly storageIds: readonly (readonly [NodeId, string])[];
  /** Whether any link is partitioned. */
  readonly isPartitioned: () => boolean;
  /** Called when a disk failure or an injected crash ends the process. */
  readonly died: (process: RaftProcess) => void;
  /** Number of applied entries between snapshots. */
  readonly snapshotEvery: number;
  /** Maximum time to apply a batch of entries, in microseconds. */
  readonly applyUs: number;
  /** The nodes that bootstrap the group. The others start with an empty log. */
  readonly initialVoters: readonly NodeId[];
  readonly segmentBytes: number;
}
