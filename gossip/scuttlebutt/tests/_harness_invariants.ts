// @ts-nocheck: test code
/**
 * Invariants of replicated state, watcher events and tombstones, for simulations that know the true state of every node.
 */
import { assert, assertEquals } from "@std/assert";
import { liveKeys } from "./_harness.ts";
import type { NodeState, ScuttlebuttCore, ScuttlebuttEvent } from "../mod.ts";

/** A peer's state, reconstructed from one node's events. */
export interface Replica {
  generation: number;
  version: number;
  heartbeat: number;
  left: boolean;
  down: boolean;
  gone: boolean;
  keys: Map<string, string>;
}

/** One monitored generation of a node. */
export interface Watched {
  readonly id: string;
  readonly core: ScuttlebuttCore;
  /** By id. */
  readonly replica: Map<string, Replica>;
}

/** Checks the invariants across all nodes. */
export class Invariants {
  readonly #seed: number;
  /** The processes that used each id and generation; several if misconfigured. */
  readonly #owners = new Map<string, Set<Watched>>();

  constructor(seed: number) {
    this.#seed = seed;
  }

  /** Checks and records a watcher event. */
  recordEvent(proc: Watched, event: ScuttlebuttEvent): void {
    if (event.type === "conflict") return;
    const { id, generation } = event;
    assert(id !== proc.id, "no event is about the node itself");
    const known = proc.replica.get(id);
    if (event.type === "join") {
      assert(known === undefined || known.gone, `${id} joined twice`);
      const record = proc.core.node(id);
      const again = known?.generation === generation && record?.generation === generation;
      if (again) assert(record.heartbeat > known.heartbeat, `${id} was resurrected`);
      proc.replica.set(id, {
        generation,
        version: 0,
        heartbeat: 0,
        left: false,
        down: false,
        gone: false,
        keys: new Map(),
      });
      return;
    }
    assert(known !== undefined && !known.gone, `${event.type} of ${id} before its join`);
    assertEquals(known.generation, generation, "events match the state");
    switch (event.type) {
      case "leave":
        assert(!known.left, "a second leave");
        known.left = true;
        known.down = false;
        break;
      case "down":
        assert(!known.down && !known.left, "down twice, or after the leave");
        known.down = true;
        break;
      case "up":
        assert(known.down && !known.left, "up before down");
        known.down = false;
        break;
      case "expired":
        known.gone = true;
        break;
      case "upsertKey":
        assert(known.keys.get(event.key) !== event.value, "an upsert that changes nothing");
        known.keys.set(event.key, event.value);
        break;
      case "deleteKey":
        assert(known.keys.delete(event.key), "a delete of an absent key");
    }
  }

  /** Checks a node after a step. */
  check(proc: Watched): void {
    const { core } = proc;
    const nodes = core.nodes();
    const local = core.localNode;
    this.#owned(local).add(proc);
    for (const meta of nodes) {
      if (meta.id === proc.id) continue;
      const known = proc.replica.get(meta.id);
      assert(known !== undefined && !known.gone, `${meta.id} is stored without a join`);
      assert(
        meta.generation === known.generation && meta.left === known.left &&
          meta.down === known.down,
        "events match the state",
      );
      assert(
        meta.version >= known.version && meta.heartbeat >= known.heartbeat,
        "versions and heartbeats never decrease",
      );
      const moved = meta.version !== known.version;
      known.version = meta.version;
      known.heartbeat = meta.heartbeat;
      if (!moved) continue;
      const held = core.node(meta.id)!;
      assertEquals(
        liveKeys(core, meta.id),
        new Map([...known.keys].sort()),
        "events, replayed",
      );
      for (let i = 1; i < held.entries.length; i++) {
        assert(held.entries[i]!.version > held.entries[i - 1]!.version, "versions ascend");
      }
      this.#checkPrefix(held);
    }
    assertEquals(
      core.peers.filter(({ self }) => !self).map(({ name }) => name).sort(),
      nodes.filter(({ id, left, down }) => id !== proc.id && !left && !down).map(({ id }) => id),
      "the peers are those that are up",
    );
    const gone = [...proc.replica].filter(([id, { gone }]) => !gone && core.node(id) === undefined);
    assertEquals(gone, [], "removed without an event");
    assert(core.scuttlebuttStats.graves <= 4096, "tombstones are bounded");
  }

  #checkPrefix(held: NodeState): void {
    const owners = this.#owned(held);
    // If two processes share a name and generation, either state is valid until one detects the
    // conflict.
    if (owners.size !== 1) return;
    const [owner] = owners;
    const truth = owner!.core.localNode;
    if (truth.generation !== held.generation) return;
    assert(held.version <= truth.version, "a version that was never issued");
    assert(held.heartbeat <= truth.heartbeat, "a heartbeat that was never issued");
    const mine = new Map(held.entries.map((entry) => [entry.key, entry]));
    for (const entry of truth.entries) {
      if (entry.version <= held.version) {
        assertEquals(mine.get(entry.key), entry, `seed ${this.#seed}`);
      }
    }
  }

  #owned({ id, generation }: { id: string; generation: number }): Set<Watched> {
    const key = `${id}\n${generation}`;
    let owners = this.#owners.get(key);
    if (owners === undefined) this.#owners.set(key, owners = new Set());
    return owners;
  }
}
