import type { PeerState, Tags } from "../../../shard/peer.ts";
import { decodeTags } from "../../tags.ts";
import type { PhiEstimator } from "../../phi.ts";
import {
  type Entry,
  type NodeMetadata,
  type NodeState,
  SHARDER_KEY,
  STATE_KEY,
  TAGS_KEY,
} from "./model.ts";
import type { Turn } from "../turn.ts";
import { entryBodyLength, stringLength, varintLength } from "../wire/lengths.ts";

/** An entry and the bytes it takes on the wire apart from its version. */
export interface StoredEntry {
  readonly entry: Entry;
  readonly bytes: number;
}

const STATES: ReadonlySet<string> = new Set<PeerState>(["viewer", "participant", "terminating"]);
/** Overwritten entries tolerated in the log before it is rewritten. */
const MIN_STALE = 32;

/**
 * The replicated state of one generation of a node.
 *
 * Prefix invariant: for every key whose current version at the owner is at most {@link version},
 * the record has exactly that entry; any other entry is an older write by the owner. The missing
 * entries are therefore exactly those above `version`.
 */
export class NodeRecord {
  readonly id: string;
  readonly addr: string;
  /** The highest version stored; for the local record, the last one issued. */
  version = 0;
  /** The highest heartbeat received. */
  heartbeat = 0;
  left = false;
  down = false;
  /** Whether a heartbeat arrived since the node was marked down. */
  heartbeatSinceDown = false;
  /** Whether its address responded under another name. Relayed heartbeats then do not bring it up. */
  displaced = false;
  /** Removal time on the failure detector's clock; set while left or down. */
  expiry: number | undefined;
  /** The last round in which the generation, version or leave flag changed. */
  changedRound = 0;
  /** The sequence number of that change. */
  changedOrder = 0;
  /** The last round in which a peer advertised a newer version. */
  behindRound: number = -Infinity;
  /** The lowest version seen on a peer and missing locally at the time; 0 if none. */
  missedVersion = 0;
  /** The round in which it was first missed. */
  missedRound = 0;
  /** The failure detector. The local record has none. */
  detector: PhiEstimator | undefined;
  /** Live keys of the user. */
  liveKeys = 0;
  /** Bytes of all entries. */
  bytes = 0;
  /** Deleted entries. */
  tombstones = 0;
  #generation: number;
  readonly #idBytes: number;
  #idAndGenerationBytes = 0;
  #identityBytes = 0;
  readonly #entries = new Map<string, StoredEntry>();
  // All entries ever put, ascending by version; an overwritten one is stale and skipped.
  #log: StoredEntry[] = [];
  #decoded: { readonly json: string; readonly tags: Tags | undefined } | undefined;
  #snapshot: readonly Entry[] | undefined;

  constructor(identity: { id: string; generation: number; addr: string }) {
    this.id = identity.id;
    this.addr = identity.addr;
    this.#idBytes = stringLength(identity.id);
    this.#generation = identity.generation;
    this.generation = identity.generation;
  }

  get generation(): number {
    return this.#generation;
  }
  set generation(generation: number) {
    this.#generation = generation;
    this.#idAndGenerationBytes = this.#idBytes + varintLength(generation);
    this.#identityBytes = this.#idAndGenerationBytes + stringLength(this.addr);
  }

  /** Bytes of id and generation on the wire. */
  get idAndGenerationBytes(): number {
    return this.#idAndGenerationBytes;
  }

  /** Bytes of id, generation and address on the wire. */
  get identityBytes(): number {
    return this.#identityBytes;
  }

  /** Entries held, tombstones and internal ones included. */
  get size(): number {
    return this.#entries.size;
  }

  /** The declared state; `viewer` by default. */
  get state(): PeerState {
    const entry = this.#entries.get(STATE_KEY)?.entry;
    return entry !== undefined && entry.internal && STATES.has(entry.value)
      ? entry.value as PeerState
      : "viewer";
  }

  /** The sharder's fingerprint; `undefined` if none was declared, or an invalid one. */
  get fingerprint(): number | undefined {
    const text = this.entry(SHARDER_KEY)?.value ?? "";
    return /^\d{1,10}$/.test(text) ? Number(text) : undefined;
  }

  /** The tags; `undefined` if none were declared, or invalid ones. */
  get tags(): Tags | undefined {
    const json = this.entry(TAGS_KEY)?.value;
    if (json === undefined) return undefined;
    if (this.#decoded?.json !== json) this.#decoded = { json, tags: decodeTags(json) };
    return this.#decoded.tags;
  }

  /** The entry of a key. */
  entry(key: string): Entry | undefined {
    return this.#entries.get(key)?.entry;
  }

  /** Stores an entry, replacing the key's previous one. Its version must be the highest so far. */
  put(entry: Entry): void {
    const stored = { entry, bytes: entryBodyLength(entry) };
    const old = this.#entries.get(entry.key);
    if (old !== undefined) this.#uncount(old);
    this.#entries.set(entry.key, stored);
    this.#log.push(stored);
    this.bytes += stored.bytes;
    if (entry.deleted) this.tombstones++;
    else if (!entry.internal) this.liveKeys++;
    this.version = entry.version;
    this.#snapshot = undefined;
    const stale = this.#log.length - this.#entries.size;
    if (stale > MIN_STALE && stale * 2 > this.#log.length) {
      this.#log = this.#log.filter((one) => this.#isCurrent(one));
    }
  }

  /** Records that the generation, version or leave flag just changed. */
  touch(turn: Turn): void {
    this.changedRound = turn.round;
    this.changedOrder = ++turn.changes;
  }

  /** Removes all entries up to `version`, and returns them in ascending order. */
  removeUpTo(version: number): readonly Entry[] {
    const kept = this.#after(version);
    const removed: Entry[] = [];
    for (const stored of this.#log.slice(0, kept)) {
      if (!this.#isCurrent(stored)) continue;
      removed.push(stored.entry);
      this.#entries.delete(stored.entry.key);
      this.#uncount(stored);
    }
    this.#log = this.#log.slice(kept);
    this.#snapshot = undefined;
    return removed;
  }

  /** The entry with the smallest version above `version`. */
  next(version: number): StoredEntry | undefined {
    for (let at = this.#after(version); at < this.#log.length; at++) {
      const stored = this.#log[at]!;
      if (this.#isCurrent(stored)) return stored;
    }
    return undefined;
  }

  /** Estimates the size of the entries above `version`, stopping at `enough`. */
  backlogBytes(version: number, enough: number): number {
    let bytes = 0;
    for (let at = this.#after(version); at < this.#log.length && bytes < enough; at++) {
      const stored = this.#log[at]!;
      if (this.#isCurrent(stored)) bytes += stored.bytes + 2;
    }
    return bytes;
  }

  /** Records that a peer has `version`, which is missing locally. */
  miss(version: number, round: number): void {
    this.behindRound = round;
    if (this.missedVersion <= this.version) {
      this.missedVersion = version;
      this.missedRound = round;
    } else if (version < this.missedVersion) this.missedVersion = version; // older, so it was missing then, too
  }

  /** Returns a lower bound on the replication lag in rounds; 0 if no write is missing. */
  missingFor(round: number): number {
    return this.missedVersion > this.version ? round - this.missedRound : 0;
  }

  /** All entries, ascending by version. Frozen. */
  get entries(): readonly Entry[] {
    this.#snapshot ??= Object.freeze(
      this.#log.filter((one) => this.#isCurrent(one)).map(({ entry }) => entry),
    );
    return this.#snapshot;
  }

  /** Returns a frozen snapshot without the entries. */
  metadata(turn: Turn): NodeMetadata {
    return Object.freeze(this.#metadata(turn));
  }

  /** Returns a frozen snapshot with the entries. */
  snapshot(turn: Turn): NodeState {
    return Object.freeze({ ...this.#metadata(turn), entries: this.entries });
  }

  #metadata({ now, clock }: Turn): NodeMetadata {
    const { id, generation, addr, version, heartbeat, left, down, state } = this;
    const expiry = this.expiry === undefined ? undefined : this.expiry + now - clock;
    return { id, generation, addr, version, heartbeat, left, down, expiry, state };
  }

  #isCurrent(stored: StoredEntry): boolean {
    return this.#entries.get(stored.entry.key) === stored;
  }

  #uncount({ entry, bytes }: StoredEntry): void {
    this.bytes -= bytes;
    if (entry.deleted) this.tombstones--;
    else if (!entry.internal) this.liveKeys--;
  }

  // Returns the first log index with a version above `version`.
  #after(version: number): number {
    let low = 0;
    let high = this.#log.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#log[middle]!.entry.version <= version) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Orders ids by UTF-16 code units, independently of the locale. */
export function byId(a: { readonly id: string }, b: { readonly id: string }): number {
  return a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
}
