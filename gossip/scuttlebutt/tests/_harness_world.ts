// @ts-nocheck: test code
/**
 * A seeded Scuttlebutt cluster with network faults, which checks the invariants after every step.
 */
import { assert, assertEquals } from "@std/assert";
import type { GossipEffect, GossipInput } from "../../strategy.ts";
import { Invariants, type Watched } from "./_harness_invariants.ts";
import type { ScuttlebuttCore, ScuttlebuttEvent, ScuttlebuttOptions } from "../mod.ts";
import { scuttlebutt } from "../scuttlebutt.ts";
import { decodePacket, decodeStream, encodeFrame, encodeStream } from "../wire/codec.ts";
import { clusterTag } from "../wire/frame.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";
import { CoreNetwork, type NetworkNode, newProcess } from "../../_harness_network.ts";

const TAG = clusterTag("world");

/** One generation of a node. */
export interface Process extends Watched, NetworkNode {
  readonly core: ScuttlebuttCore;
  readonly events: ScuttlebuttEvent[];
  readonly log: { readonly input: GossipInput | string[]; readonly now: number; effects: string }[];
  readonly seed: number;
  readonly generation: number;
  readonly startedAt: number;
  readonly maxPacketBytes: number;
}

/** Options of {@link FaultWorld}. */
export interface FaultWorldOptions {
  readonly seed: number;
  readonly settings?: ScuttlebuttOptions;
  /** Whether to record each node's inputs for replay. @default {false} */
  readonly replays?: boolean;
  /** Whether to check after every step. @default {true} */
  readonly checks?: boolean;
}

/** A simulated cluster with fault injection. */
export class FaultWorld extends CoreNetwork<Process> {
  duplicates = 0;
  readonly processes: Process[] = [];
  /** Blocks in packets since the last reset. */
  blocks = 0;
  packets = 0;
  packetBytes = 0;
  readonly #options: FaultWorldOptions;
  readonly #invariants: Invariants;

  constructor(options: FaultWorldOptions) {
    super(options.seed);
    this.#options = options;
    this.#invariants = new Invariants(options.seed);
  }

  below(limit: number): number {
    return Math.floor(this.random() * limit);
  }

  /** Starts a node. */
  add(id: string, more: { generation?: number; settings?: ScuttlebuttOptions } = {}): Process {
    const count = this.processes.length + 1;
    const address = `10.${count >> 16}.${(count >> 8) & 255}.${count & 255}:7000`;
    const seed = this.below(2 ** 31);
    const generation = more.generation ?? 1000 + count;
    const settings = { ...this.#options.settings, ...more.settings };
    const strategy = scuttlebutt(settings);
    const context = { name: id, address, clusterName: "world", generation, now: this.now };
    const proc: Process = {
      id,
      address,
      core: strategy.create({ ...context, random: seeded(seed) }),
      events: [],
      log: [],
      replica: new Map(),
      seed,
      generation,
      startedAt: this.now,
      maxPacketBytes: settings.maxPacketBytes ?? 1400,
      ...newProcess(),
    };
    this.processes.push(proc);
    this.start(proc);
    if (this.#options.replays) {
      this.#twins.set(proc, strategy.create({ ...context, random: seeded(seed) }));
    }
    return proc;
  }
  readonly #twins = new Map<Process, ScuttlebuttCore>();

  /** Starts `count` nodes, joined through the first, which all know each other. */
  form(count: number): readonly Process[] {
    const processes = Array.from({ length: count }, (_, i) => this.add(`n${i}`));
    for (const proc of processes.slice(1)) this.join(proc, [processes[0]!]);
    this.until(() => processes.every(({ core }) => core.peers.length === count), 60_000);
    return processes;
  }

  join(proc: Process, seeds: readonly Process[]): void {
    const addresses = seeds.map(({ address }) => address);
    this.operate(proc, (operation) => ({ type: "join", operation, addresses }));
  }

  /** Writes a local key, if the node can write. */
  write(proc: Process, key: string, value: string | undefined): void {
    if (!proc.up || proc.core.localNode.left) return;
    if (value === undefined) proc.core.deleteLocal(key, this.now);
    else proc.core.upsertLocal(key, value, this.now);
    if (this.#options.replays) {
      const input = value === undefined ? [key] : [key, value];
      proc.log.push({ input, now: this.now, effects: "" });
    }
  }

  /** Partitions the groups; `oneWay` blocks only traffic from the first to the second. */
  part(first: readonly Process[], second: readonly Process[], oneWay = false): void {
    const [a, b] = [new Set(first), new Set(second)];
    this.isPartitioned = (from, to) =>
      (a.has(from) && b.has(to)) || (!oneWay && b.has(from) && a.has(to));
  }

  /** Advances until a condition holds, and returns the elapsed milliseconds. */
  until(holds: () => boolean, withinMs: number, stepMs = 25): number {
    return this.runUntil(holds, withinMs, stepMs, `${holds}`);
  }

  /** Whether all running nodes have converged. */
  get agreed(): boolean {
    const up = this.processes.filter((proc) => proc.up && !proc.core.localNode.left);
    return up.every(({ core }) =>
      core.peers.length === up.length && up.every((owner) => {
        const held = core.node(owner.id);
        const { generation, version } = owner.core.localNode;
        return held?.generation === generation && held.version === version && !held.down;
      })
    );
  }

  protected observe(proc: Process, effects: readonly GossipEffect[], input: GossipInput): void {
    if (this.#options.replays) {
      proc.log.push({ input, now: this.now, effects: printed(effects) });
    }
    const { deadline } = proc.core;
    assert(Number.isFinite(deadline), "the deadline is finite");
    if (input.type === "timeout") assert(deadline > this.now, "the deadline is in the future");
    for (const effect of effects) {
      if (effect.type !== "event") continue;
      const event = effect.event as ScuttlebuttEvent;
      proc.events.push(event);
      this.#invariants.recordEvent(proc, event);
    }
    if (this.#options.checks !== false) this.#invariants.check(proc);
    for (const effect of effects) this.#checkEncoding(proc, effect);
  }

  /** Checks all invariants on all nodes. */
  check(): void {
    for (const proc of this.processes) if (proc.up) this.#invariants.check(proc);
  }

  /** Replays the recorded inputs, and checks that the effects are identical. */
  replay(): number {
    let steps = 0;
    for (const [proc, twin] of this.#twins) {
      for (const { input, now, effects } of proc.log) {
        if (!Array.isArray(input)) {
          assertEquals(printed(twin.step(input, now)), effects, "replay is deterministic");
        } else if (input[1] === undefined) twin.deleteLocal(input[0]!, now);
        else twin.upsertLocal(input[0]!, input[1], now);
        steps++;
      }
      assertEquals(twin.nodes(), proc.core.nodes());
    }
    return steps;
  }

  #checkEncoding(proc: Process, effect: GossipEffect): void {
    if (effect.type === "exchange") {
      const { bytes } = effect;
      assertEquals(encodeStream(decodeStream(bytes, TAG), TAG), bytes, "encoding round-trips");
    } else if (effect.type === "send") {
      assert(effect.bytes.length <= proc.maxPacketBytes, "a packet is too long");
      if (this.#options.checks !== false) {
        const packet = decodePacket(effect.bytes, TAG);
        assert(same(encodeFrame(packet, TAG), effect.bytes), "encoding round-trips");
        if ("delta" in packet) this.blocks += packet.delta.length;
      }
      this.packets++;
      this.packetBytes += effect.bytes.length;
    }
  }

  protected override copies(): number {
    return this.random() < this.duplicates ? 2 : 1;
  }

  protected read(proc: Process, _kind: string, bytes: Uint8Array): Uint8Array {
    const reader = proc.core.reader("request");
    const cut = this.below(bytes.length);
    assert(!reader.push(bytes.subarray(0, cut)) && reader.push(bytes.subarray(cut)));
    return reader.bytes;
  }
}

function same(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}

function printed(effects: readonly GossipEffect[]): string {
  return JSON.stringify(
    effects,
    (_, value) => value instanceof Uint8Array ? [...value].join() : value,
  );
}
