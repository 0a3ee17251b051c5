import type {
  Entry,
  NodeMetadata,
  NodeState,
  ScuttlebuttEvent,
} from "../../../gossip/scuttlebutt/state/model.ts";
import type { ScuttlebuttSettings } from "../../../gossip/scuttlebutt/options.ts";
import type { GossipEffect } from "../../../gossip/strategy.ts";
import type { Facts, ProcessInfo, Watcher } from "../../observation.ts";
import { ViolationError } from "../../violation.ts";
import { coreOf } from "./core_of.ts";
import type { Owners } from "./owners.ts";

/** Average records checked per step. Processes with more records are checked less often. */
const RECORDS_PER_STEP = 16;

/** A peer's state, reconstructed from the events that one process emitted. */
interface Replica {
  readonly generation: number;
  version: number;
  heartbeat: number;
  left: boolean;
  down: boolean;
  /** Removal time in microseconds, or -1 if still present. */
  goneAt: number;
  readonly keys: Map<string, string>;
}

export interface ReplicasOptions {
  readonly facts: Facts;
  readonly owners: Owners;
  readonly settings: ScuttlebuttSettings;
}

/**
 * Compares each process's replicas with their owners and with the events that it emitted. Checks
 * `prefix`, `versions-grow`, `events-replay` and `no-ghosts`.
 */
export class Replicas implements Watcher {
  readonly #options: ReplicasOptions;
  readonly #held = new WeakMap<ProcessInfo, Map<string, Replica>>();
  readonly #steps = new WeakMap<ProcessInfo, number>();

  constructor(options: ReplicasOptions) {
    this.#options = options;
  }

  /** See {@link Watcher.effect}. */
  effect(proc: ProcessInfo, effect: GossipEffect): void {
    if (effect.type === "event") this.#event(proc, effect.event as ScuttlebuttEvent);
  }

  /** See {@link Watcher.stepped}. */
  stepped(proc: ProcessInfo): void {
    const steps = (this.#steps.get(proc) ?? 0) + 1;
    this.#steps.set(proc, steps);
    const held = this.#heldBy(proc);
    if (steps % Math.ceil((held.size + 1) / RECORDS_PER_STEP) === 0) this.#check(proc, held);
  }

  #event(proc: ProcessInfo, event: ScuttlebuttEvent): void {
    if (event.type === "conflict") return;
    const { id, generation } = event;
    const fail = (detail: string): never => {
      throw new ViolationError("events-replay", `${proc.name}: ${event.type} of ${id} ${detail}`);
    };
    if (id === proc.name) fail("is about itself");
    const held = this.#heldBy(proc);
    const known = held.get(id);
    if (event.type === "join") {
      if (known !== undefined && known.goneAt < 0) fail("although it is already known");
      if (known?.generation === generation) this.#checkReturn(proc, id, known);
      held.set(id, {
        generation,
        version: 0,
        heartbeat: 0,
        left: false,
        down: false,
        goneAt: -1,
        keys: new Map(),
      });
      return;
    }
    if (known === undefined || known.goneAt >= 0) return fail("before its join");
    if (known.generation !== generation) fail(`${generation}, ${known.generation} is held`);
    switch (event.type) {
      case "leave":
        if (known.left) fail("for the second time");
        known.left = true;
        known.down = false;
        break;
      case "down":
        if (known.down || known.left) fail("though it is down or left");
        known.down = true;
        break;
      case "up":
        if (!known.down || known.left) fail("though it is not down");
        known.down = false;
        break;
      case "expired":
        known.goneAt = this.#options.facts.now;
        break;
      case "upsertKey":
        if (known.keys.get(event.key) === event.value) fail(`does not change ${event.key}`);
        known.keys.set(event.key, event.value);
        break;
      case "deleteKey":
        if (!known.keys.delete(event.key)) fail(`${event.key}, which does not exist`);
    }
  }

  /** While its tombstone exists, a removed generation may return only with a newer heartbeat. */
  #checkReturn(proc: ProcessInfo, id: string, known: Replica): void {
    const { facts, settings } = this.#options;
    // A small `maxGraves` evicts tombstones early, and the local clock may be off by 20 %.
    const remembered = settings.maxGraves >= 1024 &&
      facts.now - known.goneAt < settings.graveyardMs * 800;
    if (!remembered) return;
    const fail = (why: string): never => {
      throw new ViolationError("no-ghosts", `${proc.name} readmits ${id} ${why}`);
    };
    if (known.left) fail("although that generation left");
    const record = coreOf(proc).node(id);
    if (record?.generation === known.generation && record.heartbeat <= known.heartbeat) {
      fail(`with heartbeat ${record.heartbeat}, which it had before it was removed`);
    }
  }

  #check(proc: ProcessInfo, held: Map<string, Replica>): void {
    const core = coreOf(proc);
    const nodes = core.nodes();
    const up: string[] = [];
    let records = 0;
    for (const meta of nodes) {
      if (meta.id === proc.name) {
        if (!meta.left) up.push(meta.id);
        continue;
      }
      const known = held.get(meta.id);
      if (known === undefined || known.goneAt >= 0) {
        throw new ViolationError("events-replay", `${proc.name} holds ${meta.id} without a join`);
      }
      records++;
      if (!meta.left && !meta.down) up.push(meta.id);
      this.#compare(proc, meta, known);
    }
    for (const [id, { goneAt }] of records === held.size ? [] : held) {
      if (goneAt >= 0 || core.node(id) !== undefined) continue;
      throw new ViolationError("events-replay", `${proc.name} removed ${id} without an event`);
    }
    const { peers } = core;
    if (up.length === peers.length && peers.every(({ name }, i) => name === up[i])) return;
    throw new ViolationError(
      "events-replay",
      `${proc.name} lists ${peers.length} peers, and holds ${up.length} nodes that are up`,
    );
  }

  #compare(proc: ProcessInfo, meta: NodeMetadata, known: Replica): void {
    const { id, generation, version, heartbeat, left, down } = meta;
    if (generation !== known.generation || left !== known.left || down !== known.down) {
      throw new ViolationError(
        "events-replay",
        `${proc.name} holds ${id} as ${generation}, left ${left}, down ${down}; its events say ${known.generation}, ${known.left}, ${known.down}`,
      );
    }
    if (version < known.version || heartbeat < known.heartbeat) {
      throw new ViolationError(
        "versions-grow",
        `the version or heartbeat of ${id} decreased on ${proc.name}`,
      );
    }
    const moved = version !== known.version;
    if (!moved && heartbeat === known.heartbeat) return;
    known.version = version;
    known.heartbeat = heartbeat;
    const truth = this.#truth(proc, meta);
    if (truth !== undefined && (version > truth.version || heartbeat > truth.heartbeat)) {
      throw new ViolationError(
        "versions-grow",
        `${proc.name} has ${id} at version ${version}, heartbeat ${heartbeat}, but the owner is at ${truth.version} and ${truth.heartbeat}`,
      );
    }
    if (!moved) return;
    const state = coreOf(proc).node(id)!;
    checkEvents(proc, state, known.keys);
    if (truth !== undefined) checkPrefix(proc, state, truth);
  }

  #truth(proc: ProcessInfo, { id, generation }: NodeMetadata): NodeState | undefined {
    const owners = this.#options.owners.of(proc.clusterName, id, generation);
    if (owners.size === 0) {
      throw new ViolationError(
        "versions-grow",
        `${proc.name} has ${id} at the unknown generation ${generation}`,
      );
    }
    if (owners.size > 1) return undefined;
    for (const owner of owners) return coreOf(owner).localNode;
    return undefined;
  }

  #heldBy(proc: ProcessInfo): Map<string, Replica> {
    let held = this.#held.get(proc);
    if (held === undefined) this.#held.set(proc, held = new Map());
    return held;
  }
}

/** Checks that replaying the events yields the replica's keys. */
function checkEvents(proc: ProcessInfo, state: NodeState, keys: ReadonlyMap<string, string>): void {
  let live = 0;
  let last = 0;
  for (const { key, value, version, internal, deleted } of state.entries) {
    if (version <= last) {
      throw new ViolationError("prefix", `${proc.name}: ${state.id} is unsorted`);
    }
    last = version;
    if (internal || deleted) continue;
    live++;
    if (keys.get(key) === value) continue;
    throw new ViolationError(
      "events-replay",
      `${proc.name} has a value for ${key} of ${state.id} that differs from its events`,
    );
  }
  if (live === keys.size) return;
  throw new ViolationError(
    "events-replay",
    `${proc.name} has ${live} keys of ${state.id}, but its events yield ${keys.size}`,
  );
}

/**
 * Checks that a replica has all of the owner's entries up to its version, and no others once it has
 * caught up.
 */
function checkPrefix(proc: ProcessInfo, state: NodeState, truth: NodeState): void {
  const mine = new Map(state.entries.map((entry) => [entry.key, entry]));
  for (const entry of truth.entries) {
    if (entry.version > state.version || same(mine.get(entry.key), entry)) continue;
    throw new ViolationError(
      "prefix",
      `${proc.name} is at version ${state.version} of ${state.id}, without its ${entry.key} of version ${entry.version}`,
    );
  }
  if (state.version === truth.version && mine.size !== truth.entries.length) {
    throw new ViolationError(
      "prefix",
      `${proc.name} holds ${mine.size} entries of ${state.id}, which has ${truth.entries.length}`,
    );
  }
}

function same(a: Entry | undefined, b: Entry): boolean {
  return a !== undefined && a.version === b.version && a.value === b.value &&
    a.deleted === b.deleted && a.internal === b.internal;
}
