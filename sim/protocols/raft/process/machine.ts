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
  /** Where its log was cut, the last times. */
  readonly cuts: { readonly atUs: number; readonly from: Index }[];
  /** Writes under way when it died. */
  torn: readonly Persist[];
  lives: number;
  /** Which disk it is. A wiped machine comes with another one. */
  readonly storage: string;
  /** The persisted storage identities of its peers. */
  readonly storages: MemberStorages;
  /** Why it does not start any more: its disk is damaged, or gone. */
  lost: "rotten" | "wiped" | undefined;
  /** Multipliers of the election timeout and heartbeat interval. */
  timing: { readonly election: number; readonly heartbeat: number };
  readonly clock: MachineClock;
  /** Processing time of one step. */
  stepUs: number;
  /** Times of the disk, microseconds. */
  readonly diskUs: { write: number; sync: number; readonly usualSync: number };
}

/** Cuts of a log that are remembered. */
const CUTS = 50;

/** The log of a machine is cut. */
export function noteCut({ cuts }: Machine, cut: Machine["cuts"][number]): void {
  cuts.push(cut);
  if (cuts.length > CUTS) cuts.shift();
}

/** The services that the simulation provides to a process. */
export interface Surroundings {
  readonly simulation: Simulation;
  readonly ledger: Ledger;
  readonly rules: Rules;
  readonly random: Prng;
  /** Counts a situation. */
  readonly count: (situation: string) => void;
  /** A message leaves. */
  readonly send: (from: RaftProcess, message: Message) => void;
  /** A snapshot is to be sent. */
  readonly sendSnapshot: (
    from: RaftProcess,
    to: { readonly node: NodeId; readonly term: Term },
    snapshot: StoredSnapshot,
  ) => void;
  /** Machines, each with the disk that it began with: all have met. */
  readonly met: readonly (readonly [NodeId, string])[];
  /** Whether the network is cut anywhere. */
  readonly isParted: () => boolean;
  /** The process is dead: its disk failed. */
  readonly died: (process: RaftProcess) => void;
  /** Entries after the last snapshot that make the next one. */
  readonly snapshotEvery: number;
  /** Time of applying a page, microseconds at most. */
  readonly applyUs: number;
  /** Founders; others start blank. */
  readonly founders: readonly NodeId[];
  readonly segmentBytes: number;
}
