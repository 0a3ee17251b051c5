/**
 * The events and state that a simulation exposes to invariants, coverage counters and recorders.
 *
 * @module
 */
import type { Address, GossipEffect, GossipStats } from "../gossip/strategy.ts";
import type { Peer, PeerState } from "../shard/peer.ts";
import type { Sharder } from "../shard/sharder.ts";

/** The actual state of one process, from its start to its exit. */
export interface ProcessInfo {
  /** Index of the process's machine. Network faults apply to slots. */
  readonly slot: number;
  /** Unique within the run, assigned in start order. */
  readonly id: number;
  /** The node's name. */
  readonly name: string;
  /** The listening address. */
  readonly address: Address;
  readonly clusterName: string;
  /** The initial generation, which the process may raise. */
  readonly generation: number;
  /** `leaving` during a graceful leave, and `ended` after the process exits. */
  readonly phase: "running" | "leaving" | "ended";
  /** Whether the process is paused, so that it fires no timers and reads no input. */
  readonly paused: boolean;
  /** The reading of its monotonic clock. */
  readonly localMs: number;
  /** Start time in microseconds. */
  readonly startedAt: number;
  /** Exit time in microseconds, or `Infinity` while running. */
  readonly endedAt: number;
  /** Its local view. */
  readonly peers: readonly Peer[];
  /** The state that it announces. */
  readonly state: PeerState;
  /** Key ownership according to its view. */
  readonly sharder: Sharder;
  /** Its core's statistics. */
  readonly stats: GossipStats;
  /** The last view delivered to its recording observer. */
  readonly observed: readonly Peer[] | undefined;
  /** Number of operations in progress. */
  readonly pendingOperations: number;
}

/** The reason that a process exited. */
export type Ending = "crash" | "leave";

/** A packet in flight. */
export interface Packet {
  readonly from: ProcessInfo;
  readonly to: Address;
  readonly bytes: Uint8Array;
  /** Whether the network corrupted or duplicated the packet. */
  readonly tampered: boolean;
}

/** A whole message on a stream. */
export interface Message {
  readonly from: ProcessInfo;
  readonly kind: "request" | "response";
  readonly bytes: Uint8Array;
}

/** A change in a process's view. */
export interface ViewChange {
  /** The view before. */
  readonly before: readonly Peer[];
  /** The view now. */
  readonly peers: readonly Peer[];
}

/** Receives simulation events. An exception from any hook ends the run. */
export interface Watcher {
  /** A process started. */
  started?(proc: ProcessInfo): void;
  /** A process ended. */
  ended?(proc: ProcessInfo, how: Ending): void;
  /** A process was paused. */
  slept?(proc: ProcessInfo): void;
  /** A process resumed. */
  woke?(proc: ProcessInfo): void;
  /** A process begins to leave. */
  leaving?(proc: ProcessInfo): void;
  /** A view changed, and its observers have been notified. */
  viewed?(proc: ProcessInfo, change: ViewChange): void;
  /** A packet was sent. */
  sent?(packet: Packet): void;
  /** A packet was handed to a core. */
  delivered?(proc: ProcessInfo, packet: Packet): void;
  /** A stream message was handed to the network. */
  written?(message: Message): void;
  /** An exchange ended for its initiator. */
  exchanged?(proc: ProcessInfo, outcome: "response" | "failed"): void;
  /** A core emitted an effect that no other hook covers. */
  effect?(proc: ProcessInfo, effect: GossipEffect): void;
  /** A packet was dropped because a paused process's inbox was full. */
  overflowed?(proc: ProcessInfo): void;
  /** A step and all its effects completed. */
  stepped?(proc: ProcessInfo): void;
}

/** The actual state of the simulation, available to watchers. */
export interface Facts {
  /** Microseconds since the beginning. */
  readonly now: number;
  /** All processes so far, in start order. */
  readonly processes: readonly ProcessInfo[];
  /** Returns the processes with a name, in any cluster, in start order. */
  processesNamed(name: string): readonly ProcessInfo[];
  /**
   * Returns the last time, in microseconds, that a slot was affected by a network fault or its own
   * crash, pause or clock fault. It is the current time during a fault, and `-Infinity` if there
   * was none.
   */
  excusedAt(slot: number): number;
  /** Like `excusedAt`, but counts only the slot's own crashes, starts, pauses and clock faults. */
  processFaultAt(slot: number): number;
}
