// @ts-nocheck: test code
/**
 * Simulates {@link Bootstrap} cores under restarts, network partitions and disk loss. Raft is
 * abstracted: a cluster has a quorum while a majority of its voters keeps its state and reaches one
 * of them both ways, and configuration changes are atomic.
 *
 * @module
 */
import { Streams } from "../../../../kit/pure/prng.ts";
import { Bootstrap } from "./bootstrap.ts";
import type { BootstrapEffect, BootstrapInput, LocalStatus } from "./contract.ts";
import { type ClusterSummary, type Hello, isAfter, nextId, type Position } from "./hello.ts";
import { type MemberId, memberId } from "../state.ts";

/** How the members of a world are started. */
export interface WorldKind {
  /** All have the same seeds, or each names some that lead to all. */
  readonly seeds: "same" | "lists";
  readonly disks: boolean;
  readonly faults: boolean;
}

interface AbstractCluster {
  readonly id: string;
  readonly base: number;
  voters: MemberId[];
  members: Set<MemberId>;
  index: number;
}

interface Slot {
  readonly name: string;
  readonly addr: string;
  readonly seeds: readonly string[];
  up: boolean;
  incarnation: number;
  start: number;
  core: Bootstrap | undefined;
  /** State that is lost with its storage. */
  cluster: string | undefined;
  only: string | undefined;
  votes: ClusterSummary["voters"];
  position: Position;
}

/** One world. */
export class BootstrapWorld {
  readonly #random: () => number;
  readonly #kind: WorldKind;
  readonly #slots: readonly Slot[];
  readonly #clusters = new Map<string, AbstractCluster>();
  readonly #cut = new Set<string>();
  readonly #latencyMs: number;
  #events: { readonly at: number; readonly run: () => void }[] = [];
  #starts = 0;
  nowMs = 0;

  constructor(seed: number, kind: WorldKind) {
    this.#random = new Streams(seed).named("founding");
    this.#kind = kind;
    const seeds = 2 + this.#int(3);
    const size = seeds + this.#int(3);
    const addr = (i: number) => `10.0.0.${i + 1}:1`;
    this.#latencyMs = [1, 20, 150][this.#int(3)]!;
    this.#slots = Array.from({ length: size }, (_, i) => ({
      name: `m${i}`,
      addr: addr(i),
      seeds: kind.seeds === "same"
        ? Array.from({ length: seeds }, (_, seed) => addr(seed))
        : [addr(i < seeds ? (i + 1) % seeds : this.#int(seeds))],
      up: false,
      incarnation: 1,
      start: 0,
      core: undefined,
      cluster: undefined,
      only: undefined,
      votes: [],
      position: [0, 0, 0],
    }));
  }

  /** Injects faults, then heals them. @returns The violation, if any. */
  play(): string | undefined {
    for (const slot of this.#slots) {
      this.#at(this.#random() * (this.#chance(0.5) ? 300 : 5_000), () => this.#start(slot));
    }
    const until = this.#kind.faults ? 40_000 : 0;
    while (this.nowMs < until) {
      const wrong = this.#run(this.nowMs + this.#random() * 3_000);
      if (wrong !== undefined) return wrong;
      this.#disturb();
    }
    this.#cut.clear();
    for (const slot of this.#slots) this.#at(100, () => this.#start(slot));
    for (let waited = 0; waited < 30; waited++) {
      const wrong = this.#run(this.nowMs + 2_000);
      if (wrong !== undefined) return wrong;
      if (this.#slots.every((slot) => this.#works(slot))) return undefined;
    }
    return `not one cluster: ${
      this.#slots.map(({ name, cluster, core }) =>
        `${name} in ${cluster} ${JSON.stringify(core?.waiting)}`
      ).join("; ")
    }`;
  }

  /** When all are in one cluster, after the last was started. */
  get settledMs(): number {
    return this.nowMs;
  }

  #int(below: number): number {
    return Math.floor(this.#random() * below);
  }

  #chance(probability: number): boolean {
    return this.#random() < probability;
  }

  #at(afterMs: number, run: () => void): void {
    this.#events.push({ at: this.nowMs + afterMs, run });
  }

  #run(untilMs: number): string | undefined {
    while (this.nowMs < untilMs) {
      const due = this.#events.filter(({ at }) => at <= this.nowMs).sort((a, b) => a.at - b.at);
      this.#events = this.#events.filter(({ at }) => at > this.nowMs);
      for (const { run } of due) run();
      for (const slot of this.#slots) {
        if (slot.core !== undefined && slot.core.deadline <= this.nowMs) {
          this.#step(slot, { type: "timeout" });
        }
      }
      if (this.nowMs % 100 < 5) this.#upkeep();
      const working = [...this.#clusters.values()].filter((cluster) => this.#leader(cluster));
      if (working.length > 1) {
        return `two clusters work at ${this.nowMs}: ${
          working.map(({ id, voters }) => `${id} of ${voters}`).join(" and ")
        }`;
      }
      this.nowMs += 5;
    }
    return undefined;
  }

  #disturb(): void {
    const slot = this.#slots[this.#int(this.#slots.length)]!;
    const draw = this.#random();
    if (draw < 0.35) {
      if (slot.up) this.#stop(slot, this.#chance(0.2));
      else this.#start(slot);
    } else if (draw < 0.6) {
      for (const { addr } of this.#slots) {
        if (addr === slot.addr || this.#chance(0.5)) continue;
        this.#cut.add(`${slot.addr} ${addr}`);
        if (this.#chance(0.7)) this.#cut.add(`${addr} ${slot.addr}`);
      }
    } else if (draw < 0.9) this.#cut.clear();
    else if (draw < 0.93) { for (const one of this.#slots) if (one.up) this.#stop(one, false); }
  }

  #start(slot: Slot): void {
    if (slot.up) return;
    slot.up = true;
    slot.start = ++this.#starts;
    slot.core = new Bootstrap(this.#own(slot), this.nowMs);
    this.#step(slot, { type: "seeds", addrs: slot.seeds, partial: false });
  }

  #stop(slot: Slot, diskLost: boolean): void {
    slot.up = false;
    slot.core = undefined;
    if (!this.#kind.disks || diskLost) this.#forget(slot, undefined);
  }

  #forget(slot: Slot, only: string | undefined): void {
    Object.assign(slot, {
      cluster: undefined,
      only,
      votes: [],
      position: [0, 0, 0],
      incarnation: slot.incarnation + 1,
    });
  }

  #own(slot: Slot): LocalStatus {
    const { name, incarnation, addr, cluster, only, votes, position } = slot;
    const hasLeader = this.#works(slot);
    const members = this.#slots.filter((other) =>
      hasLeader && other.cluster === cluster && this.#works(other)
    );
    return {
      hello: {
        name,
        incarnation,
        processId: String(slot.start),
        addr,
        clusterName: "test",
        minClusterSize: 1,
        disk: this.#kind.disks,
        ...(cluster !== undefined &&
          { cluster: { id: cluster, voters: votes, position, hasLeader } }),
        ...(only !== undefined && { formerCluster: only }),
      },
      memberAddrs: new Set(members.map((member) => member.addr)),
      probesSeeds: true,
    };
  }

  #step(slot: Slot, input: BootstrapInput): void {
    slot.core!.step({ type: "own", own: this.#own(slot) }, this.nowMs);
    for (const effect of slot.core!.step(input, this.nowMs)) {
      if (slot.core === undefined) return;
      this.#perform(slot, effect);
    }
  }

  #perform(slot: Slot, effect: BootstrapEffect): void {
    if (effect.type === "ask") {
      for (const addr of effect.addrs) this.#ask(slot, addr, effect.round);
    } else if (effect.type === "bootstrap") {
      if (slot.cluster === effect.from) this.#found(slot);
    } else if (effect.type === "join") {
      const cluster = this.#clusters.get(effect.cluster);
      const leader = cluster && this.#leader(cluster);
      if (!leader || !this.#reach(slot, leader)) return;
      const isLater = slot.cluster !== undefined && isAfter(cluster.id, slot.cluster);
      if (!isLater || !this.#kind.disks) this.#forget(slot, undefined);
      slot.cluster = cluster.id;
      slot.only = undefined;
      cluster.members.add(this.#id(slot));
      this.#learn(slot, cluster);
    } else if (effect.type === "outlive") {
      slot.incarnation = effect.incarnation + 1;
    } else if (slot.cluster === effect.cluster) {
      this.#forget(slot, this.#kind.disks ? effect.cluster : undefined);
    }
  }

  #ask(slot: Slot, addr: string, round: number): void {
    const { core } = slot;
    const other = this.#slots.find((one) => one.addr === addr);
    const way = () => this.#random() * this.#latencyMs;
    const back = (input: BootstrapInput) => {
      if (other !== undefined && this.#cut.has(`${other.addr} ${slot.addr}`)) return;
      this.#at(way(), () => {
        if (slot.core === core && core !== undefined) this.#step(slot, input);
      });
    };
    const request = core!.hello(this.nowMs);
    this.#at(way(), () => {
      if (other === undefined || this.#cut.has(`${slot.addr} ${addr}`)) return;
      if (other.core === undefined) {
        return back({ type: "failed", round, addr, refused: true });
      }
      this.#step(other, { type: "hello", hello: request });
      if (other.core === undefined) return;
      const isOurs = this.#works(other) && request.cluster?.id === other.cluster;
      const members = this.#clusters.get(other.cluster ?? "")?.members;
      const hello: Hello = {
        ...other.core.hello(this.nowMs),
        ...(isOurs &&
          { isRequesterMember: members!.has(memberId(request.name, request.incarnation)) }),
      };
      back({ type: "answer", round, addr, hello });
    });
  }

  #id(slot: Slot): MemberId {
    return memberId(slot.name, slot.incarnation);
  }

  #reach(a: Slot, b: Slot): boolean {
    return a === b ||
      !this.#cut.has(`${a.addr} ${b.addr}`) && !this.#cut.has(`${b.addr} ${a.addr}`);
  }

  #holders(cluster: AbstractCluster, ids: Iterable<MemberId>): readonly Slot[] {
    const wanted = new Set(ids);
    return this.#slots.filter((slot) =>
      slot.up && slot.cluster === cluster.id && wanted.has(this.#id(slot))
    );
  }

  #leader(cluster: AbstractCluster): Slot | undefined {
    const alive = this.#holders(cluster, cluster.voters);
    return alive.find((one) =>
      alive.filter((other) => this.#reach(one, other)).length > cluster.voters.length / 2
    );
  }

  #works(slot: Slot): boolean {
    const cluster = this.#clusters.get(slot.cluster ?? "");
    const leader = cluster && this.#leader(cluster);
    return slot.up && leader !== undefined && cluster!.members.has(this.#id(slot)) &&
      this.#reach(slot, leader);
  }

  #found(slot: Slot): void {
    const id = slot.cluster === undefined ? `c${this.#clusters.size + 1}.1` : nextId(slot.cluster);
    const cluster: AbstractCluster = {
      id,
      base: this.nowMs,
      voters: [this.#id(slot)],
      members: new Set([this.#id(slot)]),
      index: 1,
    };
    // Two re-bootstraps of one lost cluster are two clusters, even with the same id.
    if (this.#clusters.has(id) && this.#leader(this.#clusters.get(id)!)) {
      this.#clusters.set(`${id} again`, this.#clusters.get(id)!);
    }
    this.#clusters.set(id, cluster);
    slot.cluster = id;
    this.#learn(slot, cluster);
  }

  #learn(slot: Slot, cluster: AbstractCluster): void {
    slot.position = [cluster.base, 0, cluster.index];
    slot.votes = cluster.voters.map((voter) => [
      voter,
      this.#slots.find(({ name }) => voter.startsWith(`${name}~`))!.addr,
    ]);
  }

  /** The leader evicts lost members, and makes 1, 3 or 5 reachable ones voters. */
  #upkeep(): void {
    for (const cluster of this.#clusters.values()) {
      const leader = this.#leader(cluster);
      if (leader === undefined) continue;
      const heard = this.#holders(cluster, cluster.members).filter((one) =>
        this.#reach(one, leader)
      );
      if (this.#chance(0.05)) cluster.members = new Set(heard.map((one) => this.#id(one)));
      if (this.#chance(0.3)) {
        const count = Math.min(5, heard.length - 1 + heard.length % 2);
        const order = [leader, ...heard.filter((one) => one !== leader)];
        cluster.voters = order.slice(0, count).map((one) => this.#id(one));
        for (const id of cluster.voters) cluster.members.add(id);
      }
      cluster.index++;
      for (const one of heard) this.#learn(one, cluster);
    }
  }
}
