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
export interface Life extends Watched, NetworkNode {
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
export class FaultWorld extends CoreNetwork<Life> {
  duplicates = 0;
  readonly lives: Life[] = [];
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
  add(id: string, more: { generation?: number; settings?: ScuttlebuttOptions } = {}): Life {
    const count = this.lives.length + 1;
    const address = `10.${count >> 16}.${(count >> 8) & 255}.${count & 255}:7000`;
    const seed = this.below(2 ** 31);
    const generation = more.generation ?? 1000 + count;
    const settings = { ...this.#options.settings, ...more.settings };
    const strategy = scuttlebutt(settings);
    const context = { name: id, address, clusterName: "world", generation, now: this.now };
    const life: Life = {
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
    this.lives.push(life);
    this.start(life);
    if (this.#options.replays) {
      this.#twins.set(life, strategy.create({ ...context, random: seeded(seed) }));
    }
    return life;
  }
  readonly #twins = new Map<Life, ScuttlebuttCore>();

  /** Starts `count` nodes, joined through the first, which all know each other. */
  form(count: number): readonly Life[] {
    const lives = Array.from({ length: count }, (_, i) => this.add(`n${i}`));
    for (const life of lives.slice(1)) this.join(life, [lives[0]!]);
    this.until(() => lives.every(({ core }) => core.peers.length === count), 60_000);
    return lives;
  }

  join(life: Life, seeds: readonly Life[]): void {
    const addresses = seeds.map(({ address }) => address);
    this.operate(life, (operation) => ({ type: "join", operation, addresses }));
  }

  /** Writes a local key, if the node can write. */
  write(life: Life, key: string, value: string | undefined): void {
    if (!life.up || life.core.localNode.left) return;
    if (value === undefined) life.core.deleteLocal(key, this.now);
    else life.core.upsertLocal(key, value, this.now);
    if (this.#options.replays) {
      const input = value === undefined ? [key] : [key, value];
      life.log.push({ input, now: this.now, effects: "" });
    }
  }

  /** Partitions the groups; `oneWay` blocks only traffic from the first to the second. */
  part(first: readonly Life[], second: readonly Life[], oneWay = false): void {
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
    const up = this.lives.filter((life) => life.up && !life.core.localNode.left);
    return up.every(({ core }) =>
      core.peers.length === up.length && up.every((owner) => {
        const held = core.node(owner.id);
        const { generation, version } = owner.core.localNode;
        return held?.generation === generation && held.version === version && !held.down;
      })
    );
  }

  protected observe(life: Life, effects: readonly GossipEffect[], input: GossipInput): void {
    if (this.#options.replays) {
      life.log.push({ input, now: this.now, effects: printed(effects) });
    }
    const { deadline } = life.core;
    assert(Number.isFinite(deadline), "the deadline is finite");
    if (input.type === "timeout") assert(deadline > this.now, "the deadline is in the future");
    for (const effect of effects) {
      if (effect.type !== "event") continue;
      const event = effect.event as ScuttlebuttEvent;
      life.events.push(event);
      this.#invariants.told(life, event);
    }
    if (this.#options.checks !== false) this.#invariants.check(life);
    for (const effect of effects) this.#checkEncoding(life, effect);
  }

  /** Checks all invariants on all nodes. */
  check(): void {
    for (const life of this.lives) if (life.up) this.#invariants.check(life);
  }

  /** Replays the recorded inputs, and checks that the effects are identical. */
  replay(): number {
    let steps = 0;
    for (const [life, twin] of this.#twins) {
      for (const { input, now, effects } of life.log) {
        if (!Array.isArray(input)) {
          assertEquals(printed(twin.step(input, now)), effects, "replay is deterministic");
        } else if (input[1] === undefined) twin.deleteLocal(input[0]!, now);
        else twin.upsertLocal(input[0]!, input[1], now);
        steps++;
      }
      assertEquals(twin.nodes(), life.core.nodes());
    }
    return steps;
  }

  #checkEncoding(life: Life, effect: GossipEffect): void {
    if (effect.type === "exchange") {
      const { bytes } = effect;
      assertEquals(encodeStream(decodeStream(bytes, TAG), TAG), bytes, "encoding round-trips");
    } else if (effect.type === "send") {
      assert(effect.bytes.length <= life.maxPacketBytes, "a packet is too long");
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

  protected read(life: Life, _kind: string, bytes: Uint8Array): Uint8Array {
    const reader = life.core.reader("request");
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
