/**
 * The cohort of a new cluster: the data-holding members that started together. The first of them
 * would otherwise serve alone for a moment, and its crash would lose acknowledged writes.
 *
 * @module
 */
import { trimOldest } from "../../../../kit/pure/trim_oldest.ts";
import { canHostReplicas } from "../replicas/planning.ts";
import type { State } from "../state.ts";
import { BOOTSTRAP_TIMES } from "./contract.ts";
import type { Hello } from "./hello.ts";

const MAX_PEERS = 1_024;

/** A process that may belong to the cohort. */
export type Starter = Pick<Hello, "addr" | "weight" | "cluster">;

/** Whether no partition has been assigned yet. */
export function isUnplaced({ partitions }: State): boolean {
  return partitions.every(({ inSync, lagging, hasData }) =>
    inSync.length + lagging.length === 0 && hasData === undefined
  );
}

/** The largest `minReplicas` of any member. */
export function minReplicasOf({ members }: State): number {
  return Math.max(1, ...members.map(({ minReplicas }) => minReplicas));
}

function hasMinReplicas(state: State): boolean {
  return state.members.filter(canHostReplicas).length >= minReplicasOf(state);
}

/** One member's knowledge of its cohort. */
export class Cohort {
  readonly #evictAfterMs: number;
  /** When each address last sent a hello, or appeared in the state. */
  readonly #seenMs = new Map<string, number>();
  readonly #refused = new Set<string>();
  #members: State["members"] = [];
  #cluster = "";
  #endMs = -Infinity;

  constructor(evictAfterMs: number) {
    this.#evictAfterMs = evictAfterMs;
  }

  /** Takes a peer's hello. One that comes after the first assignment is of a later member. */
  observe({ addr, weight, cluster }: Starter, state: State, nowMs: number): void {
    const isElsewhere = cluster?.hasLeader === true && cluster.id !== state.cluster;
    if (weight === 0 || isElsewhere) this.#seenMs.delete(addr);
    else if (isUnplaced(state)) {
      this.#refused.delete(addr);
      this.#add(addr, nowMs);
    }
  }

  /** Records that no member listens at an address any more. */
  refused(addr: string): void {
    trimOldest(this.#refused.add(addr), MAX_PEERS);
  }

  /**
   * The addresses that the controller waits for, before it assigns partitions or changes a setting.
   * There are none once `minReplicas` members can hold data.
   */
  awaited(state: State, nowMs: number): readonly string[] {
    if (state.cluster !== this.#cluster) this.#begin(state, nowMs);
    if (nowMs >= this.#endMs) return [];
    const { members } = state;
    // The host of a member that has left or was removed may be gone, and then refuses nothing.
    for (const { addr } of this.#members === members ? [] : this.#members) {
      if (!members.some((one) => one.addr === addr)) this.#seenMs.delete(addr);
    }
    this.#members = members;
    if (hasMinReplicas(state)) return [];
    for (const { addr, weight } of isUnplaced(state) ? members : []) {
      if (weight > 0) this.#add(addr, nowMs);
    }
    const live = new Set(members.flatMap(({ addr, session }) => session ? addr : []));
    return [...this.#seenMs.keys()].filter((addr) => !live.has(addr) && !this.#refused.has(addr));
  }

  /** Whether the first assignment waits for members at unknown addresses. Call it after `awaited()`. */
  isBelow(expected: number, state: State, nowMs: number): boolean {
    const live = state.members.filter(({ session }) => session !== undefined).length;
    return nowMs < this.#endMs && live + this.#refused.size < expected && isUnplaced(state) &&
      !hasMinReplicas(state);
  }

  #begin(state: State, nowMs: number): void {
    this.#cluster = state.cluster;
    this.#endMs = isUnplaced(state) ? nowMs + this.#evictAfterMs : -Infinity;
    for (const [addr, atMs] of this.#seenMs) {
      if (nowMs - atMs >= BOOTSTRAP_TIMES.proberTtlMs) this.#seenMs.delete(addr);
    }
  }

  #add(addr: string, nowMs: number): void {
    trimOldest(this.#seenMs.set(addr, nowMs), MAX_PEERS);
  }
}
