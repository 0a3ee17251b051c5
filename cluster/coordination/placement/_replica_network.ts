import type { Network, Paths } from "./_network.ts";
import { fill } from "./_network.ts";
import type { ZoneSplit } from "./_zones.ts";

/** Placement constraints, with members and zones as indexes. */
export interface Constraints {
  /** Zone of each member. */
  readonly zones: readonly number[];
  readonly split: ZoneSplit;
  /** Whether a member accepts new replicas. */
  readonly open: readonly boolean[];
  /** Fair share of each member. */
  readonly shares: readonly number[];
  /** A hash of each name, for breaking ties. */
  readonly nameHashes: readonly number[];
  /** Replicas per partition. */
  readonly replicaCount: number;
}

/** Exceeds the replica count, so that avoiding one move outweighs all other costs. */
const MOVE = 32_768;

/** A partition's existing replicas, as member indexes. */
export interface ExistingReplicas {
  readonly all: readonly number[];
  /** The leader if it can stay, or -1. */
  readonly leader: number;
}

/**
 * The flow network that assigns replicas. A replica costs 0 on the leader, 1 on an existing
 * follower and a move elsewhere, which minimizes moves first and leader moves second.
 *
 * Source nodes follow the members: one per zone for replicas bound to it, and one for the rest.
 */
export class ReplicaNetwork implements Network {
  readonly nodes: number;
  /** The node of each replica of each partition, including sources. */
  readonly #slots: Int32Array;
  readonly #held: number[][];
  readonly #capacity: number[];
  readonly #constraints: Constraints;
  readonly #existing: readonly ExistingReplicas[];
  readonly #zones: readonly number[];
  readonly #min: readonly number[];
  readonly #max: readonly number[];
  readonly #members: number;

  constructor(constraints: Constraints, existing: readonly ExistingReplicas[]) {
    const { zones, split, replicaCount } = constraints;
    const count = split.min.length;
    this.#constraints = constraints;
    this.#existing = existing;
    this.#members = zones.length;
    this.nodes = zones.length + count + 1;
    this.#zones = [...zones, ...split.min.keys(), count];
    this.#min = [...split.min, 0];
    this.#max = [...split.max, 0];
    this.#held = Array.from({ length: this.nodes }, () => []);
    this.#capacity = constraints.shares.map(Math.floor);
    this.#slots = new Int32Array(existing.length * replicaCount).fill(-1);
    this.#keep();
  }

  /** The members that hold each partition; fewer than wanted where nothing else is possible. */
  holders(partition: number): number[] {
    const { replicaCount } = this.#constraints;
    return [...this.#slots.subarray(partition * replicaCount, (partition + 1) * replicaCount)]
      .filter((node) => node < this.#members);
  }

  /** Places all replicas: first up to each share rounded down, then rounded up. */
  place(): void {
    fill(this);
    for (const [i, share] of this.#constraints.shares.entries()) {
      this.#capacity[i]! += Math.ceil(share) - Math.floor(share);
    }
    fill(this);
  }

  waiting(): readonly number[] {
    const sources: number[] = [];
    for (let node = this.#members; node < this.nodes; node++) {
      if (this.#held[node]!.length > 0) sources.push(node);
    }
    return sources;
  }

  hasCapacity(node: number): boolean {
    return node < this.#members && this.#capacity[node]! > 0;
  }

  expand(node: number, paths: Paths): void {
    const byCost = new Map<number, number[]>([[MOVE, []], [1, []], [0, []]]);
    for (const partition of this.#held[node]!) {
      const now = this.#cost(partition, node);
      byCost.get(now)!.push(partition);
      for (const host of this.#existing[partition]!.all) {
        const cost = this.#cost(partition, host) - now;
        if (paths.shortens(host, cost) && this.#fits(partition, node, host)) {
          paths.offer(node, host, partition, cost);
        }
      }
    }
    for (const [now, partitions] of byCost) this.#offerAll(node, partitions, MOVE - now, paths);
  }

  move(partition: number, from: number, to: number): void {
    const held = this.#held[from]!;
    held.splice(held.indexOf(partition), 1);
    this.#assign(partition, from, to);
  }

  settle(cost: number): void {
    if (cost > 1 && cost !== MOVE) return;
    const turns = Float64Array.from(this.#constraints.zones, (_, member) => this.#turn(member));
    for (const source of this.waiting()) {
      this.#held[source] = this.#held[source]!.filter((partition) => {
        const to = cost === MOVE
          ? this.#first(turns, partition, source)
          : this.#host(partition, source, cost);
        if (to < 0) return true;
        this.#assign(partition, source, to);
        turns[to] = this.#turn(to);
        return false;
      });
    }
  }

  /**
   * The initial assignment keeps existing replicas as far as shares and zones allow. Leaders go
   * first, so that its cost is minimal.
   */
  #keep(): void {
    const { replicaCount, split } = this.#constraints;
    const spare = new Int32Array(this.#existing.length).fill(split.spare);
    const used = new Int32Array(this.#existing.length);
    const stay = (partition: number, host: number) => {
      if (this.#capacity[host]! <= 0) return;
      const zone = this.#zones[host]!;
      const there = this.#count(partition, zone);
      if (there >= this.#max[zone]!) return;
      if (there >= this.#min[zone]! && spare[partition]!-- <= 0) {
        spare[partition] = 0;
        return;
      }
      this.#slots[partition * replicaCount + used[partition]!++] = host;
      this.#held[host]!.push(partition);
      this.#capacity[host]!--;
    };
    for (const [partition, { leader }] of this.#existing.entries()) {
      if (leader >= 0) stay(partition, leader);
    }
    // Adjacent partitions often share a leader, which would send most of the replicas that move.
    for (const partition of scattered(this.#existing.length)) {
      const { all, leader } = this.#existing[partition]!;
      for (const host of all) if (host !== leader) stay(partition, host);
    }
    const bound = [...split.min.entries()].filter(([, min]) => min > 0);
    for (const partition of this.#existing.keys()) {
      const wait = (source: number) => {
        this.#slots[partition * replicaCount + used[partition]!++] = source;
        this.#held[source]!.push(partition);
      };
      for (const [zone, min] of bound) {
        for (let there = this.#count(partition, zone); there < min; there++) {
          wait(this.#members + zone);
        }
      }
      for (let i = spare[partition]!; i > 0; i--) wait(this.nodes - 1);
    }
  }

  #count(partition: number, zone: number): number {
    const { replicaCount } = this.#constraints;
    let count = 0;
    for (let i = partition * replicaCount; i < (partition + 1) * replicaCount; i++) {
      const node = this.#slots[i]!;
      if (node >= 0 && this.#zones[node] === zone) count++;
    }
    return count;
  }

  #assign(partition: number, from: number, to: number): void {
    const { replicaCount } = this.#constraints;
    this.#slots[this.#slots.indexOf(from, partition * replicaCount)] = to;
    this.#held[to]!.push(partition);
    if (from < this.#members) this.#capacity[from]!++;
    this.#capacity[to]!--;
  }

  /** Whether a replica may move to a member: at most one per member, within the zone limits. */
  #fits(partition: number, from: number, to: number): boolean {
    const { replicaCount } = this.#constraints;
    const gives = this.#zones[from]!;
    const takes = this.#zones[to]!;
    let given = 0;
    let taken = 0;
    for (let i = partition * replicaCount; i < (partition + 1) * replicaCount; i++) {
      const node = this.#slots[i]!;
      if (node === to) return false;
      const zone = this.#zones[node];
      if (zone === gives) given++;
      if (zone === takes) taken++;
    }
    return gives === takes || (given > this.#min[gives]! && taken < this.#max[takes]!);
  }

  /** Offers the first partition that fits to each member whose path it shortens. */
  #offerAll(from: number, partitions: readonly number[], cost: number, paths: Paths): void {
    if (partitions.length === 0) return;
    for (let to = 0; to < this.#members; to++) {
      if (!this.#constraints.open[to] || !paths.shortens(to, cost)) continue;
      if (this.#zones[to] !== this.#zones[from] && this.#constraints.split.spare === 0) continue;
      const partition = partitions.find((partition) => this.#fits(partition, from, to));
      if (partition !== undefined) paths.offer(from, to, partition, cost);
    }
  }

  #cost(partition: number, node: number): number {
    const { all, leader } = this.#existing[partition]!;
    if (node === leader || node >= this.#members) return 0;
    return all.includes(node) ? 1 : MOVE;
  }

  /** A member with capacity that already has a replica, at this cost. */
  #host(partition: number, source: number, cost: number): number {
    return this.#existing[partition]!.all.find((host) =>
      this.#capacity[host]! > 0 && this.#cost(partition, host) === cost &&
      this.#fits(partition, source, host)
    ) ?? -1;
  }

  /** The eligible member whose turn is next. */
  #first(turns: Float64Array, partition: number, source: number): number {
    let first = -1;
    let turn = Infinity;
    for (let member = 0; member < turns.length; member++) {
      if (turns[member]! < turn && this.#fits(partition, source, member)) {
        first = member;
        turn = turns[member]!;
      }
    }
    return first;
  }

  /**
   * A member's turn for a new replica: the lowest load relative to its share goes first. Ties are
   * shuffled each round, so that a member shares partitions with many others and its failover load
   * spreads.
   */
  #turn(member: number): number {
    const { open, shares, nameHashes } = this.#constraints;
    if (!open[member] || this.#capacity[member]! <= 0) return Infinity;
    const next = this.#held[member]!.length + 1;
    const drawn = Math.imul(nameHashes[member]! ^ Math.imul(next, 0x9e37_79b1), 0x85eb_ca6b) >>> 0;
    return next / shares[member]! + drawn / 2 ** 52;
  }
}

/** The numbers below `count`, ordered by Fibonacci hashing. */
function scattered(count: number): number[] {
  const hash = (i: number): number => Math.imul(i, 0x9e37_79b1) >>> 0;
  return Array.from({ length: count }, (_, i) => i).sort((a, b) => hash(a) - hash(b));
}
