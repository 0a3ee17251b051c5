import { PhiEstimator } from "../../phi.ts";
import { tagsField } from "../../tags.ts";
import { entryFault } from "./entry_fault.ts";
import { describeOwnAddress, parseAddress } from "../../swim/members/address.ts";
import { PeerView } from "../../swim/members/peer_view.ts";
import { Tombstones } from "./tombstones.ts";
import type { Block, DigestEntry } from "../messages.ts";
import { COMPACT_KEY, type Entry, LEFT_KEY, TAGS_KEY } from "./model.ts";
import { COMMON_WEIGHT, commonMeanMs, DigestCoverage } from "../liveness/digest_coverage.ts";
import type { ScuttlebuttSettings } from "../options.ts";
import { byId, NodeRecord } from "./record.ts";
import type { Self } from "./self.ts";
import type { Turn } from "../turn.ts";

/** Rounds for which a record counts as lagging after a peer advertised a newer version. */
const BEHIND_ROUNDS = 10;

/** Additional expiry periods for which down nodes are kept while most nodes are down. */
const MAX_ISOLATION_EXPIRIES = 3;

/** The result of comparing a peer's digest entry with the local record. */
export type DigestComparison =
  /** This generation is unknown locally. */
  | "unknown"
  /** The peer has a newer version. */
  | "behind"
  /** The peer has an older version of the same generation. */
  | "ahead"
  /** The peer has an older generation. */
  | "older"
  /** The versions are equal. */
  | "same"
  /** The entry must be ignored. */
  | "ignored";

/** Dependencies of {@link NodeTable}. */
export interface NodeTableOptions {
  readonly settings: ScuttlebuttSettings;
  readonly turn: Turn;
  readonly self: Self;
  /** A record of another node was created, or one that was down came back. */
  readonly appeared: (record: NodeRecord) => void;
}

/** The records of all known nodes and their state transitions. */
export class NodeTable {
  /** The nodes that are up. */
  readonly view: PeerView = new PeerView();
  readonly coverage: DigestCoverage;
  readonly #settings: ScuttlebuttSettings;
  readonly #turn: Turn;
  readonly #self: Self;
  readonly #appeared: (record: NodeRecord) => void;
  readonly #tombstones: Tombstones;
  readonly #records = new Map<string, NodeRecord>();
  readonly #down = new Set<NodeRecord>();

  constructor(options: NodeTableOptions) {
    this.#settings = options.settings;
    this.#turn = options.turn;
    this.#self = options.self;
    this.#appeared = options.appeared;
    this.#tombstones = new Tombstones(options.settings.maxGraves);
    this.coverage = new DigestCoverage(options.settings.gossipIntervalMs);
    this.#records.set(options.self.record.id, options.self.record);
    this.list(options.self.record);
  }

  /** All records, local first. */
  get records(): Iterable<NodeRecord> {
    return this.#records.values();
  }

  /** Number of records, including the local one. */
  get size(): number {
    return this.#records.size;
  }

  /** Number of node tombstones. */
  get tombstoneCount(): number {
    return this.#tombstones.size;
  }

  /** The record of an id. */
  get(id: string): NodeRecord | undefined {
    return this.#records.get(id);
  }

  /** Returns a node's latest generation, from its record or tombstone. */
  latestOf(id: string): number | undefined {
    return this.#records.get(id)?.generation ?? this.#tombstones.generationOf(id);
  }

  /** Whether a record is that of another node that is up. */
  isLive(record: NodeRecord): boolean {
    return !record.left && !record.down && record !== this.#self.record;
  }

  /**
   * Whether a record may appear in digests and be sent to peers that already list its generation. A
   * down node is unlisted halfway to its expiry; otherwise the first peers to remove it would
   * relearn it from the last.
   */
  isListed(record: NodeRecord): boolean {
    return !record.down || this.#turn.clock < record.expiry! - this.#settings.downExpiryMs / 2;
  }

  /** Number of listed records. Every message needs it, so it scans only down nodes. */
  get listed(): number {
    let count = this.#records.size;
    for (const record of this.#down) if (!this.isListed(record)) count--;
    return count;
  }

  /** Whether a record may be sent to peers that do not know the node. */
  isAdvertised(record: NodeRecord): boolean {
    return !record.left && !record.down;
  }

  /** Whether peers recently advertised a newer version of the record. */
  isBehind(record: NodeRecord): boolean {
    return record !== this.#self.record && this.#turn.round - record.behindRound < BEHIND_ROUNDS;
  }

  /**
   * Applies a digest entry's heartbeat and leave flag, and compares its version with the local one.
   */
  observe(entry: DigestEntry): DigestComparison {
    const { id, generation, heartbeat, version } = entry;
    const local = this.#self.record;
    if (id === local.id) {
      this.#self.claimed(entry);
      if (generation > local.generation) return "ignored";
      if (generation < local.generation) return "older";
      this.#self.confirmed = Math.max(this.#self.confirmed, Math.min(version, local.version));
      return version < local.version ? "ahead" : "same";
    }
    const record = this.#records.get(id);
    if (record === undefined || generation > record.generation) {
      if (entry.left || entry.down) return "ignored";
      if (record === undefined && !this.#admits(entry)) return "ignored";
      return "unknown";
    }
    if (generation < record.generation) return "older";
    this.#recordHeartbeat(record, heartbeat);
    if (entry.left) this.#markLeft(record);
    if (version < record.version) return "ahead";
    if (version === record.version) return "same";
    record.miss(version, this.#turn.round);
    return "behind";
  }

  /** Applies a delta block, or rejects it entirely. */
  apply(block: Block): void {
    const local = this.#self.record;
    if (block.id === local.id) {
      const version = block.entries.at(-1)?.version ?? block.from;
      this.#self.claimed({ ...block, version, addr: block.addr });
      return;
    }
    let record = this.#records.get(block.id);
    if (record !== undefined && block.generation < record.generation) return;
    if (record === undefined || block.generation > record.generation) {
      if (block.left || block.down) return;
      if (record === undefined && !this.#admits(block)) return;
      if (block.from > 0) return this.#refuseGap(block, 0);
      if (parseAddress(block.addr) === undefined) {
        return this.#turn.refuse("address", `${block.id} has the invalid address ${block.addr}`);
      }
      if (block.addr === local.addr) {
        return this.#turn.refuse("address", describeOwnAddress(block.id, local.addr));
      }
      if (record !== undefined) this.#remove(record);
      record = this.#create(block);
    } else if (block.from > record.version) {
      return this.#refuseGap(block, record.version);
    }
    this.#recordHeartbeat(record, block.heartbeat);
    this.#applyEntries(record, block.entries);
    if (block.left) this.#markLeft(record);
  }

  /** Handles a node's leave message. */
  left(id: string, generation: number): void {
    const record = this.#records.get(id);
    if (record?.generation === generation && record !== this.#self.record) this.#markLeft(record);
  }

  /** Runs failure detection for all peers. Called once per round. */
  detectFailures(): void {
    const { clock } = this.#turn;
    const { suspicionThreshold } = this.#settings;
    const { minMeanMs } = this.coverage;
    const live = [...this.#records.values()].filter((record) => this.isLive(record));
    const meanMs = commonMeanMs(live.map(({ detector }) => detector!));
    const changed: NodeRecord[] = [];
    for (const record of this.#records.values()) {
      const { detector } = record;
      if (detector === undefined || record.left || record.displaced) continue;
      detector.minMeanMs = minMeanMs;
      if (meanMs !== undefined) detector.assume(meanMs, COMMON_WEIGHT);
      if (record.down ? !record.heartbeatSinceDown : !detector.exceeds(suspicionThreshold, clock)) {
        continue;
      }
      if (record.down && detector.exceeds(suspicionThreshold, clock)) continue;
      changed.push(record);
    }
    for (const record of changed.sort(byId)) {
      if (record.down) this.#markUp(record);
      else this.#markDown(record);
    }
  }

  /** Marks a live node down because its address responded under another name. */
  displace(record: NodeRecord): void {
    if (this.#records.get(record.id) !== record || !this.isLive(record)) return;
    record.displaced = true;
    this.#markDown(record);
  }

  /**
   * Removes expired records. If most peers are down, this node is probably isolated, so it keeps
   * them for three more expiry periods, but no longer, because they may be gone permanently.
   */
  expire(): void {
    const { clock } = this.#turn;
    let known = 0;
    let down = 0;
    const due: NodeRecord[] = [];
    for (const record of this.#records.values()) {
      if (record === this.#self.record) continue;
      if (record.expiry !== undefined && record.expiry <= clock) due.push(record);
      if (record.left) continue;
      known++;
      if (record.down) down++;
    }
    this.#tombstones.prune(clock);
    const isolated = known >= 4 && down * 2 > known;
    const overdue = clock - MAX_ISOLATION_EXPIRIES * this.#settings.downExpiryMs;
    for (const record of due.sort(byId)) {
      if (isolated && record.down && record.expiry! > overdue) continue;
      this.#tombstones.add(record.id, {
        generation: record.generation,
        heartbeat: record.heartbeat,
        left: record.left,
        until: clock + this.#settings.graveyardMs,
      });
      this.#remove(record);
    }
  }

  /** Adds or updates a node in the view. */
  list({ id, addr, state, generation, tags }: NodeRecord): void {
    const self = id === this.#self.record.id;
    this.view.set({ name: id, addr, self, state, generation, ...tagsField(tags) });
  }

  #admits(evidence: { id: string; generation: number; heartbeat: number }): boolean {
    if (this.#tombstones.suppresses(evidence)) return false;
    if (this.#records.size < this.#settings.maxNodes) return true;
    this.#turn.refuse("limit", `Ignored ${evidence.id}: reached maxNodes (${this.#records.size})`);
    return false;
  }

  #create(block: Block): NodeRecord {
    const { clock } = this.#turn;
    const { gossipIntervalMs, windowSize } = this.#settings;
    const record = new NodeRecord(block);
    record.heartbeat = block.heartbeat;
    record.touch(this.#turn);
    record.detector = new PhiEstimator({
      priorMs: 2 * gossipIntervalMs,
      minMeanMs: this.coverage.minMeanMs,
      maxGapMs: Math.max(10_000, 20 * gossipIntervalMs),
      windowSize,
    }, clock);
    this.#records.set(record.id, record);
    this.#tombstones.delete(record.id);
    this.#turn.count("eventNodeJoin");
    this.#turn.event({ type: "join", id: record.id, generation: record.generation });
    this.list(record);
    this.#appeared(record);
    return record;
  }

  #remove(record: NodeRecord): void {
    const { id, generation } = record;
    this.#records.delete(id);
    this.#down.delete(record);
    this.view.delete(id);
    this.#turn.count("eventNodeLeave");
    this.#turn.event({ type: "expired", id, generation });
  }

  #recordHeartbeat(record: NodeRecord, heartbeat: number): void {
    if (heartbeat <= record.heartbeat) return;
    record.heartbeat = heartbeat;
    record.heartbeatSinceDown = true;
    const gapMs = record.detector?.heard(this.#turn.clock);
    if (gapMs !== undefined) this.coverage.gaps.add(gapMs);
  }

  #markDown(record: NodeRecord): void {
    const { id, generation } = record;
    record.down = true;
    this.#down.add(record);
    record.heartbeatSinceDown = false;
    record.expiry = this.#turn.clock + this.#settings.downExpiryMs;
    record.detector!.restart();
    this.view.delete(id);
    this.#turn.count("suspicion");
    this.#turn.event({ type: "down", id, generation });
  }

  #markUp(record: NodeRecord): void {
    record.down = false;
    this.#down.delete(record);
    record.expiry = undefined;
    this.list(record);
    this.#turn.event({ type: "up", id: record.id, generation: record.generation });
    this.#appeared(record);
  }

  #markLeft(record: NodeRecord): void {
    if (record.left) return;
    const { clock } = this.#turn;
    const { id, generation } = record;
    record.left = true;
    record.down = false;
    this.#down.delete(record);
    record.expiry = clock + this.#settings.leftExpiryMs;
    record.touch(this.#turn);
    this.view.delete(id);
    this.#turn.event({ type: "leave", id, generation });
  }

  #applyEntries(record: NodeRecord, entries: readonly Entry[]): void {
    const before = record.version;
    for (const entry of entries) {
      if (entry.version <= record.version) continue;
      const fault = entryFault(record, entry, this.#settings);
      if (fault !== undefined) {
        this.#turn.refuse(...fault);
        break;
      }
      if (entry.internal) this.#applyInternal(record, entry);
      else this.#applyUser(record, entry);
    }
    if (record.version === before) return;
    record.touch(this.#turn);
    if (!record.left && !record.down) this.list(record);
  }

  #applyUser(record: NodeRecord, entry: Entry): void {
    const { id, generation } = record;
    const { key, value } = entry;
    const old = record.entry(key);
    const live = old !== undefined && !old.deleted;
    record.put(entry);
    if (entry.deleted) {
      if (live) this.#turn.event({ type: "deleteKey", id, generation, key });
    } else if (!live || old.value !== value) {
      this.#turn.event({ type: "upsertKey", id, generation, key, value });
    }
  }

  #applyInternal(record: NodeRecord, entry: Entry): void {
    const { id, generation } = record;
    record.put(entry);
    if (entry.deleted) return;
    if (entry.key === TAGS_KEY && record.tags === undefined) {
      this.#turn.refuse("tags", `The tags of ${id} are invalid`);
    }
    if (entry.key === LEFT_KEY) this.#markLeft(record);
    if (entry.key !== COMPACT_KEY) return;
    for (const { key, internal, deleted } of record.removeUpTo(Number(entry.value))) {
      if (!internal && !deleted) this.#turn.event({ type: "deleteKey", id, generation, key });
    }
  }

  #refuseGap(block: Block, version: number): void {
    this.#turn.refuse(
      "gap",
      `The delta of ${block.id} begins after version ${block.from}, but the local version is ${version}`,
    );
  }
}
