import { shareEvenly } from "./_even.ts";
import { fairShares } from "./fair_shares.ts";
import { fill, type Network, type Paths } from "./_network.ts";

/** Exceeds the partition count, so that avoiding one leader change outweighs all other costs. */
const CHANGE = 8_192;

/** A partition's leader candidates, as member indexes. */
export interface Candidates {
  readonly members: readonly number[];
  /** The current leader, or -1. */
  readonly leader: number;
  /** The in-sync replicas. */
  readonly inSync: readonly number[];
}

/** The flow network that assigns leaders. Its last node is the source of unassigned partitions. */
export class LeaderNetwork implements Network {
  readonly nodes: number;
  readonly #leader: Int32Array;
  readonly #led: number[][];
  readonly #capacity: number[];
  readonly #shares: readonly number[];
  readonly #partitions: readonly Candidates[];
  readonly #unassigned: number;

  /** @param weights Each member's share of replicas. */
  constructor(weights: readonly number[], partitions: readonly Candidates[]) {
    this.#partitions = partitions;
    this.#unassigned = weights.length;
    this.nodes = weights.length + 1;
    this.#led = Array.from({ length: this.nodes }, () => []);
    this.#leader = new Int32Array(partitions.length).fill(this.#unassigned);
    const led = partitions.filter(({ members }) => members.length > 0).length;
    this.#shares = fairShares(led, weights.map((weight) => ({ weight, min: 0, max: led })));
    this.#capacity = this.#shares.map(Math.floor);
    for (const [partition, { members, leader }] of partitions.entries()) {
      if (members.length === 0) continue;
      const stays = members.includes(leader) && this.#capacity[leader]! > 0;
      this.#lead(partition, stays ? leader : this.#unassigned);
    }
  }

  /** The leader of each partition; -1 if it has no candidate. */
  choose(): number[] {
    fill(this);
    for (const [i, share] of this.#shares.entries()) {
      this.#capacity[i]! += Math.ceil(share) - Math.floor(share);
    }
    fill(this);
    // Partitions remain only if members are down or draining. Some members then exceed their share.
    const left = this.#led[this.#unassigned]!;
    const loads = this.#led.slice(0, this.#unassigned).map(({ length }) => length);
    const chosen = shareEvenly(left.map((i) => this.#partitions[i]!.members), loads, this.#shares);
    for (const [i, partition] of left.entries()) this.#leader[partition] = chosen[i]!;
    return Array.from(this.#leader, (leader) => leader === this.#unassigned ? -1 : leader);
  }

  waiting(): readonly number[] {
    return this.#led[this.#unassigned]!.length > 0 ? [this.#unassigned] : [];
  }

  hasCapacity(node: number): boolean {
    return node < this.#unassigned && this.#capacity[node]! > 0;
  }

  expand(node: number, paths: Paths): void {
    for (const partition of this.#led[node]!) {
      const now = node === this.#unassigned ? 0 : this.#cost(partition, node);
      for (const member of this.#partitions[partition]!.members) {
        if (member !== node) {
          paths.offer(node, member, partition, this.#cost(partition, member) - now);
        }
      }
    }
  }

  move(partition: number, from: number, to: number): void {
    const led = this.#led[from]!;
    led.splice(led.indexOf(partition), 1);
    if (from !== this.#unassigned) this.#capacity[from]!++;
    this.#lead(partition, to);
  }

  settle(cost: number): void {
    this.#led[this.#unassigned] = this.#led[this.#unassigned]!.filter((partition) => {
      let best = -1;
      for (const member of this.#partitions[partition]!.members) {
        if (this.#capacity[member]! <= 0 || this.#cost(partition, member) !== cost) continue;
        if (best < 0 || this.#load(member) < this.#load(best)) best = member;
      }
      if (best >= 0) this.#lead(partition, best);
      return best < 0;
    });
  }

  #lead(partition: number, leader: number): void {
    this.#leader[partition] = leader;
    this.#led[leader]!.push(partition);
    if (leader !== this.#unassigned) this.#capacity[leader]!--;
  }

  #load(member: number): number {
    return (this.#led[member]!.length + 1) / this.#shares[member]!;
  }

  #cost(partition: number, member: number): number {
    const { leader, inSync } = this.#partitions[partition]!;
    if (member === leader) return 0;
    return inSync.includes(member) ? CHANGE : CHANGE + 1;
  }
}
