import type { PeerState, Tags } from "../../../shard/peer.ts";
import { encodeTags, NO_TAGS } from "../../tags.ts";
import {
  COMPACT_KEY,
  type Entry,
  INTERNAL_PREFIX,
  LEFT_KEY,
  type LocalWrite,
  SHARDER_KEY,
  STATE_KEY,
  TAGS_KEY,
} from "./model.ts";
import { maxTombstones, type ScuttlebuttSettings } from "../options.ts";
import { NodeRecord } from "./record.ts";
import type { Turn } from "../turn.ts";
import { MAX_KEY_BYTES } from "../wire/body.ts";
import { utf8Length } from "../../../kit/pure/utf8_length.ts";

/** Maximum generation increases per {@link RAISES_MS}. */
const MAX_RAISES = 3;
/** The same for a name that its other holder has given up, which cannot start a contest. */
const MAX_RAISES_IF_VACANT = 12;
const RAISES_MS = 60_000;
/** The highest generation that can be encoded. */
const MAX_GENERATION = Number.MAX_SAFE_INTEGER;

/** A peer's claim about the local id. */
export interface Claim {
  readonly generation: number;
  readonly version: number;
  readonly heartbeat: number;
  /** Whether the peer knows that the claimed generation has left, or takes it for down. */
  readonly left?: boolean;
  readonly down?: boolean;
  /** The claimant's address, if it sent the claim itself. */
  readonly addr?: string;
}

/** Dependencies of {@link Self}. */
export interface SelfOptions {
  readonly settings: ScuttlebuttSettings;
  readonly turn: Turn;
  readonly id: string;
  readonly generation: number;
  readonly addr: string;
}

/** The sole writer of the local record. */
export class Self {
  readonly record: NodeRecord;
  /** Compactions so far. */
  compactions = 0;
  /** The highest local version that a peer is known to have. */
  confirmed = 0;
  /** The time of the last claim, unless the node raised its generation above it. */
  #lostAt = -Infinity;
  readonly #settings: ScuttlebuttSettings;
  readonly #turn: Turn;
  #liveBytes = 0;
  readonly #raises: number[] = [];
  #reported = -Infinity;

  constructor(options: SelfOptions) {
    this.#settings = options.settings;
    this.#turn = options.turn;
    this.record = new NodeRecord(options);
  }

  /** Size of all live keys and values, limited by `maxNodeBytes`. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** Sets a key. @throws If the write is invalid or exceeds a limit; nothing changes. */
  upsert(key: string, value: string): LocalWrite {
    const action = `upsert the key ${shown(key)}`;
    this.#check(action, key);
    const valueBytes = textBytes(action, "value", value);
    const { maxValueBytes, warnValueBytes, maxKeys, maxNodeBytes } = this.#settings;
    if (valueBytes > maxValueBytes) {
      throw new RangeError(
        `Cannot ${action} as a value must have at most ${maxValueBytes} bytes: current value is ${valueBytes}`,
      );
    }
    const old = this.#live(key);
    const large = valueBytes > warnValueBytes;
    if (old?.value === value) return this.#written(false, large);
    if (old === undefined && this.record.liveKeys >= maxKeys) {
      throw new RangeError(
        `Cannot ${action} as a node must have at most ${maxKeys} keys: current value is ${this.record.liveKeys}`,
      );
    }
    const bytes = this.#liveBytes + valueBytes + utf8Length(key) - liveBytesOf(old);
    if (bytes > maxNodeBytes) {
      throw new RangeError(
        `Cannot ${action} as a node's keys and values must have at most ${maxNodeBytes} bytes: current value is ${bytes}`,
      );
    }
    this.#liveBytes = bytes;
    this.#put({ key, value });
    return this.#written(true, large);
  }

  /**
   * Replaces a key with a tombstone.
   * @throws If the key is invalid or the node has left; nothing changes.
   */
  delete(key: string): LocalWrite {
    this.#check(`delete the key ${shown(key)}`, key);
    const old = this.#live(key);
    if (old === undefined) return this.#written(false, false);
    this.#liveBytes -= liveBytesOf(old);
    this.#put({ key, value: "", deleted: true });
    if (this.record.tombstones > maxTombstones(this.#settings)) this.#renumber();
    return this.#written(true, false);
  }

  /** Declares a state and returns its entry's version. */
  declare(state: PeerState, fingerprint?: number): number {
    if (fingerprint !== undefined && fingerprint !== this.record.fingerprint) {
      this.#put({ key: SHARDER_KEY, value: String(fingerprint), internal: true });
    }
    this.#put({ key: STATE_KEY, value: state, internal: true });
    return this.record.version;
  }

  /** Replaces the tags, unless they are unchanged or the node has left. */
  setTags(tags: Tags): void {
    const { record } = this;
    const value = encodeTags(tags);
    if (record.left || value === encodeTags(record.tags ?? NO_TAGS)) return;
    this.#put({ key: TAGS_KEY, value, internal: true });
    // Entries arrive in version order, so a new peer never sees a participant without its tags.
    if (record.state !== "viewer") this.declare(record.state);
  }

  /** Writes the leave marker. Idempotent. */
  leave(): void {
    if (this.record.left) return;
    this.#put({ key: LEFT_KEY, value: "", internal: true });
    this.record.left = true;
  }

  /** Drops tombstones once there are enough. */
  compact(): boolean {
    const { record } = this;
    const { compactThreshold, compactRatio } = this.#settings;
    const { tombstones } = record;
    if (record.left || tombstones < compactThreshold) return false;
    if (tombstones < compactRatio * record.liveKeys) return false;
    this.#renumber();
    return true;
  }

  /**
   * Drops tombstones by rewriting all other entries with new versions, followed by a marker with
   * the previous version. A replica that has the marker has every retained entry and can discard
   * older ones.
   */
  #renumber(): void {
    const { record } = this;
    const before = record.version;
    const kept = record.entries.filter(({ key, deleted }) => !deleted && key !== COMPACT_KEY);
    for (const { key, value, internal } of kept) this.#put({ key, value, internal });
    record.removeUpTo(before);
    this.#put({ key: COMPACT_KEY, value: String(before), internal: true });
    this.compactions++;
  }

  /**
   * Whether peers know another process by the local id, and this one may not raise its generation.
   * It lapses without new claims, as those peers may all be gone.
   */
  get hasLostName(): boolean {
    return this.#turn.now - this.#lostAt < RAISES_MS;
  }

  /**
   * Handles a claim about the local id. A claim beyond anything this node issued comes from another
   * process or is forged, so the local generation is raised above it.
   */
  claimed(claim: Claim): void {
    const { record } = this;
    const { generation, version, heartbeat, addr, left = false, down = false } = claim;
    if (generation < record.generation) return;
    const elsewhere = addr !== undefined && addr !== record.addr;
    if (
      generation === record.generation && version <= record.version &&
      heartbeat <= record.heartbeat && !elsewhere && (record.left || !left)
    ) return;
    const turn = this.#turn;
    while (this.#raises.length > 0 && this.#raises[0]! <= turn.now - RAISES_MS) {
      this.#raises.shift();
    }
    const maxRaises = left || down ? MAX_RAISES_IF_VACANT : MAX_RAISES;
    const persistent = this.#raises.length >= maxRaises || generation >= MAX_GENERATION;
    this.#lostAt = persistent ? turn.now : -Infinity;
    if (persistent && turn.now - this.#reported < RAISES_MS) return;
    if (persistent) this.#reported = turn.now;
    else {
      this.#raises.push(turn.now);
      record.generation = generation + 1;
      record.touch(turn);
      this.confirmed = 0;
    }
    turn.count("eventNodeConflict");
    turn.emit({
      type: "conflict",
      name: record.id,
      known: record.addr,
      claimed: addr ?? record.addr,
    });
    turn.event({ type: "conflict", id: record.id, generation: record.generation, persistent });
  }

  #check(action: string, key: string): void {
    if (this.record.left) {
      throw new DOMException(`Cannot ${action} as the node has left`, "InvalidStateError");
    }
    const bytes = textBytes(action, "key", key);
    if (bytes > MAX_KEY_BYTES) {
      throw new RangeError(
        `Cannot ${action} as a key must have at most ${MAX_KEY_BYTES} bytes: current value is ${bytes}`,
      );
    }
    if (key.startsWith(INTERNAL_PREFIX)) {
      throw new RangeError(`Cannot ${action} as keys must not begin with "${INTERNAL_PREFIX}"`);
    }
  }

  #live(key: string): Entry | undefined {
    const entry = this.record.entry(key);
    return entry === undefined || entry.deleted ? undefined : entry;
  }

  #put(
    { key, value, internal = false, deleted = false }: Partial<Entry> & {
      key: string;
      value: string;
    },
  ): void {
    const { record } = this;
    const version = record.version + 1;
    record.put(Object.freeze({ key, value, version, internal, deleted }));
    record.touch(this.#turn);
  }

  #written(changed: boolean, large: boolean): LocalWrite {
    return Object.freeze({ version: this.record.version, changed, large });
  }
}

function liveBytesOf(entry: Entry | undefined): number {
  return entry === undefined ? 0 : utf8Length(entry.key) + utf8Length(entry.value);
}

function textBytes(action: string, name: string, text: string): number {
  if (typeof text !== "string") {
    throw new TypeError(
      `Cannot ${action} as the ${name} must be a string: current value is of type ${typeof text}`,
    );
  }
  // UTF-8 cannot encode a lone surrogate, so peers would store a different string.
  if (LONE_SURROGATE.test(text)) {
    throw new TypeError(`Cannot ${action} as the ${name} must be well-formed Unicode`);
  }
  return utf8Length(text);
}

const LONE_SURROGATE = /\p{Surrogate}/u;

function shown(key: unknown): string {
  const text = JSON.stringify(key) ?? String(key);
  return text.length > 64 ? `${text.slice(0, 64)}…` : text;
}
