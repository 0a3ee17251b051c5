import type { Network, Paths } from "./_network.ts";
import { fill } from "./_network.ts";
import type { ZoneSplit } from "./_zones.ts";

/** Placement constraints, with members and zones as indexes. */
export interface Ground {
  /** Zone of each member. */
  readonly zones: readonly number[];
  readonly split: ZoneSplit;
  /** Whether a member accepts new replicas. */
  readonly open: readonly boolean[];
  /** Fair share of each member. */
  readonly shares: readonly number[];
  /** A hash of each name, for breaking ties. */
  readonly marks: readonly number[];
  /** Replicas per partition. */
  readonly copies: number;
}

/** Exceeds the replica count, so that avoiding one move outweighs all other costs. */
const MOVE = 32_768;

/** A partition's existing replicas, as member indexes. */
export interface Homes {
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
export class CopyNetwork implements Network {
  readonly nodes: number;
  /** The node of each replica of each partition, including sources. */
  readonly #seats: Int32Array;
  readonly #held: number[][];
  readonly #room: number[];
  readonly #ground: Ground;
  readonly #homes: readonly Homes[];
  readonly #zones: readonly number[];
  readonly #least: readonly number[];
  readonly #most: readonly number[];
  readonly #members: number;

  constructor(ground: Ground, homes: readonly Homes[]) {
    const { zones, split, copies } = ground;
    const count = split.least.length;
    this.#ground = ground;
    this.#homes = homes;
    this.#members = zones.length;
    this.nodes = zones.length + count + 1;
    this.#zones = [...zones, ...split.least.keys(), count];
    this.#least = [...split.least, 0];
    this.#most = [...split.most, 0];
    this.#held = Array.from({ length: this.nodes }, () => []);
    this.#room = ground.shares.map(Math.floor);
    this.#seats = new Int32Array(homes.length * copies).fill(-1);
    this.#keep();
  }

  /** The members that hold each partition; fewer than wanted where nothing else is possible. */
  holders(partition: number): number[] {
    const { copies } = this.#ground;
    return [...this.#seats.subarray(partition * copies, (partition + 1) * copies)]
      .filter((node) => node < this.#members);
  }

  /** Places all replicas: first up to each share rounded down, then rounded up. */
  place(): void {
    fill(this);
    for (const [i, share] of this.#ground.shares.entries()) {
      this.#room[i]! += Math.ceil(share) - Math.floor(share);
    }
    fill(this);
  }

  waiting(): readonly number[] {
    const rooms: number[] = [];
    for (let node = this.#members; node < this.nodes; node++) {
      if (this.#held[node]!.length > 0) rooms.push(node);
    }
    return rooms;
  }

  hasRoom(node: number): boolean {
    return node < this.#members && this.#room[node]! > 0;
  }

  expand(node: number, paths: Paths): void {
    const byPrice = new Map<number, number[]>([[MOVE, []], [1, []], [0, []]]);
    for (const partition of this.#held[node]!) {
      const now = this.#price(partition, node);
      byPrice.get(now)!.push(partition);
      for (const home of this.#homes[partition]!.all) {
        const price = this.#price(partition, home) - now;
        if (paths.shortens(home, price) && this.#fits(partition, node, home)) {
          paths.offer(node, home, partition, price);
        }
      }
    }
    for (const [now, partitions] of byPrice) this.#offerAll(node, partitions, MOVE - now, paths);
  }

  move(partition: number, from: number, to: number): void {
    const held = this.#held[from]!;
    held.splice(held.indexOf(partition), 1);
    this.#seat(partition, from, to);
  }

  settle(price: number): void {
    if (price > 1 && price !== MOVE) return;
    const turns = Float64Array.from(this.#ground.zones, (_, member) => this.#turn(member));
    for (const room of this.waiting()) {
      this.#held[room] = this.#held[room]!.filter((partition) => {
        const to = price === MOVE
          ? this.#first(turns, partition, room)
          : this.#home(partition, room, price);
        if (to < 0) return true;
        this.#seat(partition, room, to);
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
    const { copies, split } = this.#ground;
    const spare = new Int32Array(this.#homes.length).fill(split.spare);
    const used = new Int32Array(this.#homes.length);
    const stay = (partition: number, home: number) => {
      if (this.#room[home]! <= 0) return;
      const zone = this.#zones[home]!;
      const there = this.#count(partition, zone);
      if (there >= this.#most[zone]!) return;
      if (there >= this.#least[zone]! && spare[partition]!-- <= 0) {
        spare[partition] = 0;
        return;
      }
      this.#seats[partition * copies + used[partition]!++] = home;
      this.#held[home]!.push(partition);
      this.#room[home]!--;
    };
    for (const [partition, { leader }] of this.#homes.entries()) {
      if (leader >= 0) stay(partition, leader);
    }
    for (const [partition, { all, leader }] of this.#homes.entries()) {
      for (const home of all) if (home !== leader) stay(partition, home);
    }
    const bound = [...split.least.entries()].filter(([, least]) => least > 0);
    for (const partition of this.#homes.keys()) {
      const wait = (room: number) => {
        this.#seats[partition * copies + used[partition]!++] = room;
        this.#held[room]!.push(partition);
      };
      for (const [zone, least] of bound) {
        for (let there = this.#count(partition, zone); there < least; there++) {
          wait(this.#members + zone);
        }
      }
      for (let i = spare[partition]!; i > 0; i--) wait(this.nodes - 1);
    }
  }

  #count(partition: number, zone: number): number {
    const { copies } = this.#ground;
    let count = 0;
    for (let i = partition * copies; i < (partition + 1) * copies; i++) {
      const node = this.#seats[i]!;
      if (node >= 0 && this.#zones[node] === zone) count++;
    }
    return count;
  }

  #seat(partition: number, from: number, to: number): void {
    const { copies } = this.#ground;
    this.#seats[this.#seats.indexOf(from, partition * copies)] = to;
    this.#held[to]!.push(partition);
    if (from < this.#members) this.#room[from]!++;
    this.#room[to]!--;
  }

  /** Whether a replica may move to a member: at most one per member, within the zone limits. */
  #fits(partition: number, from: number, to: number): boolean {
    const { copies } = this.#ground;
    const gives = this.#zones[from]!;
    const takes = this.#zones[to]!;
    let given = 0;
    let taken = 0;
    for (let i = partition * copies; i < (partition + 1) * copies; i++) {
      const node = this.#seats[i]!;
      if (node === to) return false;
      const zone = this.#zones[node];
      if (zone === gives) given++;
      if (zone === takes) taken++;
    }
    return gives === takes || (given > this.#least[gives]! && taken < this.#most[takes]!);
  }

  /** Offers the first partition that fits to each member whose path it shortens. */
  #offerAll(from: number, partitions: readonly number[], price: number, paths: Paths): void {
    if (partitions.length === 0) return;
    for (let to = 0; to < this.#members; to++) {
      if (!this.#ground.open[to] || !paths.shortens(to, price)) continue;
      if (this.#zones[to] !== this.#zones[from] && this.#ground.split.spare === 0) continue;
      const partition = partitions.find((partition) => this.#fits(partition, from, to));
      if (partition !== undefined) paths.offer(from, to, partition, price);
    }
  }

  #price(partition: number, node: number): number {
    const { all, leader } = this.#homes[partition]!;
    if (node === leader || node >= this.#members) return 0;
    return all.includes(node) ? 1 : MOVE;
  }

  /** A member with capacity that already has a replica, at this cost. */
  #home(partition: number, room: number, price: number): number {
    return this.#homes[partition]!.all.find((home) =>
      this.#room[home]! > 0 && this.#price(partition, home) === price &&
      this.#fits(partition, room, home)
    ) ?? -1;
  }

  /** The eligible member whose turn is next. */
  #first(turns: Float64Array, partition: number, room: number): number {
    let first = -1;
    let turn = Infinity;
    for (let member = 0; member < turns.length; member++) {
      if (turns[member]! < turn && this.#fits(partition, room, member)) {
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
    const { open, shares, marks } = this.#ground;
    if (!open[member] || this.#room[member]! <= 0) return Infinity;
    const next = this.#held[member]!.length + 1;
    const drawn = Math.imul(marks[member]! ^ Math.imul(next, 0x9e37_79b1), 0x85eb_ca6b) >>> 0;
    return next / shares[member]! + drawn / 2 ** 52;
  }
}
