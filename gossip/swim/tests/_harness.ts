// @ts-nocheck: test code
/** Runs cores of any gossip strategy on a {@link CoreNetwork}, and records their effects. */
import type { Peer, PeerState } from "../../../shard/peer.ts";
import type { Address, GossipCounter, GossipEffect } from "../../strategy.ts";
import type { GossipStrategy, StrategyEvent } from "../../strategy.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";
import { CoreNetwork, type NetworkNode, newProcess } from "../../_harness_network.ts";

/** The parameters of a {@link WorldNode}. */
export interface NodeOptions {
  readonly address?: Address;
  readonly clusterName?: string;
  readonly generation?: number;
  readonly strategy?: GossipStrategy;
}

/** A node of a {@link World}, with its recorded effects. */
export interface WorldNode extends NetworkNode {
  readonly name: string;
  peers: readonly Peer[];
  readonly counters: Map<GossipCounter, number>;
  readonly conflicts: { readonly at: number; readonly name: string }[];
  readonly refusals: Map<string, number>;
  /** Names that disappeared from this node's view, in order. */
  readonly lost: { readonly at: number; readonly name: string }[];
  packetsSent: number;
  bytesSent: number;
  /** Bytes of requests and replies by stream. */
  streamBytesSent: number;
  steps: number;
  /** Protocol-specific events. */
  readonly events: StrategyEvent[];
}

/** Options of {@link World}. */
export interface WorldOptions {
  readonly seed: number;
  readonly strategy: GossipStrategy;
  /** One-way delay, milliseconds. @default {[1, 5]} */
  readonly delayMs?: readonly [number, number];
  /** Share of packets, and of exchange legs, that are lost. @default {0} */
  readonly loss?: number;
}

/** A simulated cluster. */
export class World extends CoreNetwork<WorldNode> {
  readonly nodes: WorldNode[] = [];
  readonly #options: WorldOptions;

  constructor(options: WorldOptions) {
    super(options.seed);
    this.#options = options;
    this.loss = options.loss ?? 0;
    this.delayMs = options.delayMs ?? this.delayMs;
  }

  /** Starts a node. */
  add(name: string, options: NodeOptions = {}): WorldNode {
    const count = this.nodes.length + 1;
    const address = options.address ?? `10.0.${count >> 8}.${count & 255}:8080`;
    const core = (options.strategy ?? this.#options.strategy).create({
      name,
      address,
      clusterName: options.clusterName ?? "test",
      generation: options.generation ?? 1_700_000_000_000 + Math.floor(this.now),
      random: seeded(Math.floor(this.random() * 2 ** 32)),
      now: this.now,
    });
    const node: WorldNode = {
      name,
      address,
      core,
      ...newProcess(),
      peers: [],
      counters: new Map(),
      conflicts: [],
      refusals: new Map(),
      lost: [],
      packetsSent: 0,
      bytesSent: 0,
      streamBytesSent: 0,
      steps: 0,
      events: [],
    };
    this.nodes.push(node);
    this.start(node);
    return node;
  }

  /** Starts `count` nodes, joined through the first. */
  form(count: number, options: NodeOptions = {}): readonly WorldNode[] {
    const width = String(count).length;
    const nodes = Array.from(
      { length: count },
      (_, i) => this.add(`n${String(i).padStart(width, "0")}`, options),
    );
    for (const node of nodes.slice(1)) this.join(node, [nodes[0]!.address]);
    this.until(
      () => this.agree(nodes, nodes.map(({ name }) => name)),
      600_000,
      "the cluster forms",
    );
    return nodes;
  }

  join(node: WorldNode, addresses: readonly Address[]): number {
    return this.operate(node, (operation) => ({ type: "join", operation, addresses }));
  }

  changeState(node: WorldNode, state: PeerState): number {
    return this.operate(node, (operation) => ({ type: "changeState", operation, state }));
  }

  /** Partitions the groups from each other. */
  partition(...groups: readonly (readonly WorldNode[])[]): void {
    const sides = new Map(groups.flatMap((group, i) => group.map((node) => [node, i] as const)));
    this.isPartitioned = (from, to) => sides.get(from) !== sides.get(to);
  }

  /** Whether all of `nodes` see just these names. */
  agree(nodes: readonly WorldNode[], names: readonly string[]): boolean {
    const wanted = [...names].sort();
    return nodes.every(({ peers }) =>
      peers.length === wanted.length && peers.every(({ name }, i) => name === wanted[i])
    );
  }

  /** Whether all of `nodes` see `name` in this state. */
  see(nodes: readonly WorldNode[], name: string, state: PeerState): boolean {
    return nodes.every(({ peers }) => peers.find((peer) => peer.name === name)?.state === state);
  }

  /** Advances until a condition holds, and returns the elapsed milliseconds. */
  until(holds: () => boolean, withinMs: number, what: string): number {
    return this.runUntil(holds, withinMs, 20, what);
  }

  protected observe(node: WorldNode, effects: readonly GossipEffect[]): void {
    node.steps++;
    for (const effect of effects) this.#record(node, effect);
  }

  #record(node: WorldNode, effect: GossipEffect): void {
    switch (effect.type) {
      case "send":
        node.packetsSent++;
        node.bytesSent += effect.bytes.length;
        break;
      case "exchange":
      case "reply":
        node.streamBytesSent += effect.bytes.length;
        break;
      case "peers": {
        const names = new Set(effect.peers.map(({ name }) => name));
        for (const { name } of node.peers) {
          if (!names.has(name)) node.lost.push({ at: this.now, name });
        }
        node.peers = effect.peers;
        break;
      }
      case "conflict":
        node.conflicts.push({ at: this.now, name: effect.name });
        break;
      case "refused": {
        const { reason } = effect.refusal;
        node.refusals.set(reason, (node.refusals.get(reason) ?? 0) + 1);
        break;
      }
      case "event":
        node.events.push(effect.event);
        break;
      case "counted":
        node.counters.set(effect.counter, (node.counters.get(effect.counter) ?? 0) + effect.by);
    }
  }

  protected read(node: WorldNode, kind: "request" | "response", bytes: Uint8Array): Uint8Array {
    const reader = node.core.reader(kind);
    const cut = Math.floor(this.random() * bytes.length);
    if (reader.push(bytes.slice(0, cut)) || !reader.push(bytes.slice(cut))) {
      // A foreign label stops the reader early, and the core refuses the partial message.
      return bytes;
    }
    return reader.bytes;
  }
}
