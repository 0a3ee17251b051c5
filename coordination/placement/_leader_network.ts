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
  readonly synced: readonly number[];
}

/** The flow network that assigns leaders. Its last node is the source of unassigned partitions. */
export class LeaderNetwork implements Network {
  readonly nodes: number;
  readonly #leader: Int32Array;
  readonly #led: number[][];
  readonly #room: number[];
  readonly #shares: readonly number[];
  readonly #partitions: readonly Candidates[];
  readonly #nobody: number;

  /** @param weights Each member's share of replicas. */
  constructor(weights: readonly number[], partitions: readonly Candidates[]) {
    this.#partitions = partitions;
    this.#nobody = weights.length;
    this.nodes = weights.length + 1;
    this.#led = Array.from({ length: this.nodes }, () => []);
    this.#leader = new Int32Array(partitions.length).fill(this.#nobody);
    const led = partitions.filter(({ members }) => members.length > 0).length;
    this.#shares = fairShares(led, weights.map((weight) => ({ weight, least: 0, most: led })));
    this.#room = this.#shares.map(Math.floor);
    for (const [partition, { members, leader }] of partitions.entries()) {
      if (members.length === 0) continue;
      const stays = members.includes(leader) && this.#room[leader]! > 0;
      this.#lead(partition, stays ? leader : this.#nobody);
    }
  }

  /** The leader of each partition; -1 if it has no candidate. */
  choose(): number[] {
    fill(this);
    for (const [i, share] of this.#shares.entries()) {
      this.#room[i]! += Math.ceil(share) - Math.floor(share);
    }
    fill(this);
    // Partitions remain only if members are down or draining. Some members then exceed their share.
    const left = this.#led[this.#nobody]!;
    const loads = this.#led.slice(0, this.#nobody).map(({ length }) => length);
    const chosen = shareEvenly(left.map((i) => this.#partitions[i]!.members), loads, this.#shares);
    for (const [i, partition] of left.entries()) this.#leader[partition] = chosen[i]!;
    return Array.from(this.#leader, (leader) => leader === this.#nobody ? -1 : leader);
  }

  waiting(): readonly number[] {
    return this.#led[this.#nobody]!.length > 0 ? [this.#nobody] : [];
  }

  hasRoom(node: number): boolean {
    return node < this.#nobody && this.#room[node]! > 0;
  }

  expand(node: number, paths: Paths): void {
    for (const partition of this.#led[node]!) {
      const now = node === this.#nobody ? 0 : this.#price(partition, node);
      for (const member of this.#partitions[partition]!.members) {
        if (member !== node) {
          paths.offer(node, member, partition, this.#price(partition, member) - now);
        }
      }
    }
  }

  move(partition: number, from: number, to: number): void {
    const led = this.#led[from]!;
    led.splice(led.indexOf(partition), 1);
    if (from !== this.#nobody) this.#room[from]!++;
    this.#lead(partition, to);
  }

  settle(price: number): void {
    this.#led[this.#nobody] = this.#led[this.#nobody]!.filter((partition) => {
      let best = -1;
      for (const member of this.#partitions[partition]!.members) {
        if (this.#room[member]! <= 0 || this.#price(partition, member) !== price) continue;
        if (best < 0 || this.#load(member) < this.#load(best)) best = member;
      }
      if (best >= 0) this.#lead(partition, best);
      return best < 0;
    });
  }

  #lead(partition: number, leader: number): void {
    this.#leader[partition] = leader;
    this.#led[leader]!.push(partition);
    if (leader !== this.#nobody) this.#room[leader]!--;
  }

  #load(member: number): number {
    return (this.#led[member]!.length + 1) / this.#shares[member]!;
  }

  #price(partition: number, member: number): number {
    const { leader, synced } = this.#partitions[partition]!;
    if (member === leader) return 0;
    return synced.includes(member) ? CHANGE : CHANGE + 1;
  }
}
