// @ts-nocheck: test code
/**
 * A seeded network for scripted tests of gossip cores, with delay, loss, partitions, crashes and
 * pauses. Unlike `sim/`, it has no driver and no join loop, so a test controls every input of a core.
 *
 * @module
 */
import { assert } from "@std/assert";
import { seeded } from "../kit/pure/_harness_seeded.ts";
import { VirtualClock } from "../tests/support/virtual_clock.ts";
import type { Address, GossipCore, GossipEffect, GossipInput } from "./strategy.ts";
import { parseAddress } from "./swim/members/address.ts";

/** The result of an operation, and when it completed. */
export type Outcome = Extract<GossipEffect, { type: "done" | "failed" }> & { readonly at: number };

/** A core and the state of its process. */
export interface NetworkNode {
  readonly address: Address;
  readonly core: GossipCore;
  readonly outcomes: Map<number, Outcome>;
  /** Inputs that arrived during a pause. */
  readonly deferred: GossipInput[];
  up: boolean;
  stalledUntil: number;
  timerAt: number;
}

/** The state of a process that has just started. */
export function newProcess(): Omit<NetworkNode, "address" | "core"> {
  return { outcomes: new Map(), deferred: [], up: true, stalledUntil: 0, timerAt: Infinity };
}

/** Performs the effects of cores. Subclasses create the nodes, and record or check their steps. */
export abstract class CoreNetwork<Node extends NetworkNode> {
  /** Probability that a packet, a request or a response is lost. */
  loss = 0;
  /** Range of the one-way delay. */
  delayMs: readonly [number, number] = [1, 5];
  readonly random: () => number;
  protected isPartitioned: (from: Node, to: Node) => boolean = () => false;
  readonly #seed: number;
  readonly #clock = new VirtualClock(0);
  readonly #byAddress = new Map<Address, Node>();
  readonly #exchanges = new Map<number, (reply: Uint8Array | undefined) => void>();
  #ids = 1;

  constructor(seed: number) {
    this.#seed = seed;
    this.random = seeded(seed);
  }

  get now(): number {
    return this.#clock.now();
  }

  /** Called after each step, before its effects are performed. */
  protected abstract observe(
    node: Node,
    effects: readonly GossipEffect[],
    input: GossipInput,
  ): void;

  /** Passes a stream's bytes through the node's reader. */
  protected abstract read(node: Node, kind: "request" | "response", bytes: Uint8Array): Uint8Array;

  /** The number of copies of the next packet. */
  protected copies(): number {
    return 1;
  }

  protected start(node: Node): void {
    this.#byAddress.set(node.address, node);
    this.step(node, { type: "timeout" });
  }

  leave(node: Node): number {
    return this.operate(node, (operation) => ({ type: "leave", operation }));
  }

  operate(node: Node, input: (operation: number) => GossipInput): number {
    const operation = this.#ids++;
    this.step(node, input(operation));
    return operation;
  }

  crash(node: Node): void {
    node.up = false;
    if (this.#byAddress.get(node.address) === node) this.#byAddress.delete(node.address);
  }

  /** Pauses a node. Its inputs are queued meanwhile. */
  stall(node: Node, ms: number): void {
    node.stalledUntil = Math.max(node.stalledUntil, this.now + ms);
    this.#clock.at(node.stalledUntil, () => this.#wake(node));
  }

  heal(): void {
    this.isPartitioned = () => false;
  }

  run(ms: number): void {
    this.#clock.run(ms);
  }

  /** Advances until a condition holds. @returns The milliseconds that took. */
  protected runUntil(holds: () => boolean, withinMs: number, stepMs: number, what: string): number {
    const begin = this.now;
    while (!holds()) {
      if (this.now - begin >= withinMs) {
        throw new Error(
          `Not within ${withinMs} ms: ${what} (seed ${this.#seed}, at ${this.now})`,
        );
      }
      this.run(stepMs);
    }
    return this.now - begin;
  }

  /** Feeds one input to a node and performs the effects. */
  step(node: Node, input: GossipInput): void {
    if (!node.up) return;
    if (this.now < node.stalledUntil) {
      node.deferred.push(input);
      return;
    }
    const effects = node.core.step(input, this.now);
    this.observe(node, effects, input);
    for (const effect of effects) this.#perform(node, effect);
    const { deadline } = node.core;
    if (deadline === node.timerAt) return;
    node.timerAt = deadline;
    if (deadline !== Infinity) {
      this.#clock.at(deadline, () => this.#timer(node, deadline));
    }
  }

  #timer(node: Node, deadline: number): void {
    if (node.timerAt !== deadline || this.now < node.stalledUntil) return;
    node.timerAt = -1;
    this.step(node, { type: "timeout" });
  }

  // Timers run before queued input, as in the runtimes. This is also the worst case.
  #wake(node: Node): void {
    if (this.now < node.stalledUntil) return;
    node.timerAt = -1;
    this.step(node, { type: "timeout" });
    for (const input of node.deferred.splice(0)) this.step(node, input);
  }

  #perform(node: Node, effect: GossipEffect): void {
    switch (effect.type) {
      case "send":
        for (let left = this.copies(); left > 0; left--) {
          this.#deliver(node, effect.to, (target) => {
            this.step(target, { type: "packet", bytes: effect.bytes });
          });
        }
        break;
      case "exchange":
        this.#exchange(node, effect);
        break;
      case "reply":
      case "hangUp": {
        const respond = this.#exchanges.get(effect.exchange);
        this.#exchanges.delete(effect.exchange);
        respond?.(effect.type === "reply" ? effect.bytes : undefined);
        break;
      }
      case "done":
      case "failed":
        assert(!node.outcomes.has(effect.operation), "an operation ended twice");
        node.outcomes.set(effect.operation, { ...effect, at: this.now });
    }
  }

  #exchange(node: Node, effect: Extract<GossipEffect, { type: "exchange" }>): void {
    const { exchange } = effect;
    let open = true;
    const end = (input: GossipInput): void => {
      if (!open) return;
      open = false;
      this.step(node, input);
    };
    this.#clock.at(this.now + effect.timeoutMs, () => {
      end({ type: "exchangeFailed", exchange, reason: "timed out" });
    });
    if (this.#byAddress.get(effect.to) === undefined && parseAddress(effect.to) !== undefined) {
      this.#clock.at(
        this.now + 1,
        () => end({ type: "exchangeFailed", exchange, reason: "refused" }),
      );
      return;
    }
    this.#deliver(node, effect.to, (target) => {
      const accepted = this.#ids++;
      this.#exchanges.set(accepted, (reply) => {
        const taken = open;
        if (reply === undefined) {
          this.#deliver(target, node.address, () => {
            end({ type: "exchangeFailed", exchange, reason: "closed without a response" });
          });
          return;
        }
        this.#clock.at(
          this.now,
          () => this.step(target, { type: "replied", exchange: accepted, ok: taken }),
        );
        this.#deliver(target, node.address, () => {
          const bytes = this.read(node, "response", reply);
          end({ type: "response", exchange, bytes });
        });
      });
      const bytes = this.read(target, "request", effect.bytes);
      this.step(target, { type: "request", exchange: accepted, bytes });
    });
  }

  #deliver(from: Node, to: Address, arrive: (target: Node) => void): void {
    if (this.random() < this.loss) return;
    const [minMs, maxMs] = this.delayMs;
    this.#clock.at(this.now + minMs + this.random() * (maxMs - minMs), () => {
      const target = this.#byAddress.get(to);
      if (target?.up && !this.isPartitioned(from, target)) arrive(target);
    });
  }
}
