import type { Peer, PeerState, Tags } from "../../shard/peer.ts";
import type { PhiEstimator } from "../phi.ts";
import type {
  GossipContext,
  GossipCore,
  GossipEffect,
  GossipInput,
  GossipStats,
  MessageReader,
} from "../strategy.ts";
import { checkContext } from "./context.ts";
import { StateAnnouncer } from "./liveness/state_announcer.ts";
import { DigestPager } from "./exchange/digest.ts";
import { Joins } from "./liveness/joins.ts";
import { Leaving } from "./liveness/leaving.ts";
import { liveValue, type LocalWrite, type NodeMetadata, type NodeState } from "./state/model.ts";
import type { ScuttlebuttSettings } from "./options.ts";
import { Packets } from "./exchange/packets.ts";
import type { Parts } from "./parts.ts";
import { byId, type NodeRecord } from "./state/record.ts";
import { Rotation } from "./exchange/rotation.ts";
import { SharedAddresses } from "./liveness/shared_addresses.ts";
import { Self } from "./state/self.ts";
import { type Counts, counts, populationOf, type ScuttlebuttStats, totalsOf } from "./stats.ts";
import { Streams } from "./exchange/streams.ts";
import { NodeTable } from "./state/table.ts";
import { Turn } from "./turn.ts";
import { Warnings } from "./warnings.ts";
import { clusterTag } from "./wire/frame.ts";
import { StreamReader } from "./wire/stream_reader.ts";

/** Relative jitter of the round interval, which keeps nodes from synchronizing. */
const JITTER = 0.1;
/** Rounds between attempts to contact a seed while there are live peers. */
const SEED_ROUNDS = 20;

/** One node of a Scuttlebutt cluster. Made by `scuttlebutt()`. */
export class ScuttlebuttCore implements GossipCore {
  readonly #settings: ScuttlebuttSettings;
  readonly #turn: Turn;
  readonly #self: Self;
  readonly #table: NodeTable;
  readonly #pager: DigestPager;
  readonly #counts: Counts = counts();
  readonly #packets: Packets;
  readonly #streams: Streams;
  readonly #joins: Joins;
  readonly #leaving: Leaving;
  readonly #sharedAddresses: SharedAddresses;
  readonly #announcer: StateAnnouncer;
  readonly #rotation: Rotation;
  readonly #warnings: Warnings;
  #started = false;
  #hasNewTags = false;
  #shownGeneration = -1;
  #nextRound = Infinity;
  #nextSync = Infinity;
  #preferDown = true;
  #backlogBytes = 0;
  #stalledMs = 0;

  /**
   * Creates a core, which sends nothing before its first step.
   *
   * @throws {RangeError} When the context is outside its ranges.
   */
  constructor(settings: ScuttlebuttSettings, context: GossipContext) {
    checkContext(context);
    this.#settings = settings;
    const { now, random } = context;
    const { gossipIntervalMs, streamTimeoutMs } = settings;
    const turn = this.#turn = new Turn({ now, random, gossipIntervalMs });
    const self = this.#self = new Self({
      settings,
      turn,
      id: context.name,
      generation: context.generation,
      addr: context.address,
    });
    if (context.tags !== undefined) self.setTags(context.tags);
    this.#rotation = new Rotation(turn);
    const table = this.#table = new NodeTable({
      settings,
      turn,
      self,
      appeared: ({ id, addr }) => {
        this.#sharedAddresses.claimed(addr);
        this.#rotation.add(id);
        this.#pager.add(id);
      },
    });
    const pager = this.#pager = new DigestPager({ turn, table, self: self.record });
    const label = context.clusterName;
    const tag = clusterTag(label);
    const parts: Parts = { settings, turn, self, table, pager, counts: this.#counts, label, tag };
    const packets = this.#packets = new Packets({
      ...parts,
      more: (from) => this.#streams.sync(from),
      responded: (source, exchange) => this.#sharedAddresses.responded(source, exchange),
    });
    this.#sharedAddresses = new SharedAddresses({ table, syn: (to) => packets.syn(to) });
    const streams = this.#streams = new Streams({
      ...parts,
      requestEntries: (to, wants) => packets.syn(to, wants),
    });
    this.#joins = new Joins({
      turn,
      streams,
      localAddress: context.address,
      syn: (to) => packets.syn(to),
    });
    this.#leaving = new Leaving({ turn, streams, self: self.record, streamTimeoutMs });
    this.#announcer = new StateAnnouncer(parts);
    this.#warnings = new Warnings(parts);
  }

  /** See {@link GossipCore.deadline}. */
  get deadline(): number {
    // The first step is due immediately, to emit the initial effects.
    return this.#started && !this.#hasNewTags ? this.#nextRound : this.#turn.now;
  }

  /** See {@link GossipCore.peers}. */
  get peers(): readonly Peer[] {
    return this.#table.view.last;
  }

  /** See {@link GossipCore.state}. */
  get state(): PeerState {
    return this.#self.record.state;
  }

  /** See {@link GossipCore.generation}. */
  get generation(): number {
    return this.#self.record.generation;
  }

  /** See {@link GossipCore.stats}. The node's version stands for the Lamport time. */
  get stats(): GossipStats {
    const { nodesUp, nodesDown, nodesLeft } = populationOf(this.#table.records);
    return {
      lamportTime: this.#self.record.version,
      healthScore: 0,
      hasLostName: this.#self.hasLostName,
      queuedBroadcasts: 0,
      alive: nodesUp,
      suspect: 0,
      dead: nodesDown,
      left: nodesLeft,
    };
  }

  /** Statistics specific to Scuttlebutt. */
  get scuttlebuttStats(): ScuttlebuttStats {
    return Object.freeze({
      ...this.#counts,
      ...populationOf(this.#table.records),
      exchanges: Object.freeze({ ...this.#streams.results }),
      events: Object.freeze({ ...this.#turn.events }),
      heartbeatGaps: this.#table.coverage.gaps.stats,
      rounds: this.#turn.round,
      digestBytes: this.#pager.bytes,
      digestCoverage: this.#table.coverage.part,
      ...totalsOf(this.#table, this.#turn.clock),
      graves: this.#table.tombstoneCount,
      compactions: this.#self.compactions,
      backlogBytes: this.#backlogBytes,
      stalledMs: this.#stalledMs,
    });
  }

  /** The node itself, with its entries. Frozen. */
  get localNode(): NodeState {
    return this.#self.record.snapshot(this.#turn);
  }

  /** A node with its entries, the node itself included; `undefined` when it is not known. Frozen. */
  node(id: string): NodeState | undefined {
    return this.#table.get(id)?.snapshot(this.#turn);
  }

  /** The value of one node's key; `undefined` if it is deleted or internal, or either is unknown. */
  value(id: string, key: string): string | undefined {
    return liveValue(this.#table.get(id)?.entry(key));
  }

  /**
   * Returns all known nodes sorted by id, including the local one and unexpired down or departed
   * ones. Frozen.
   */
  nodes(): readonly NodeMetadata[] {
    const records = [...this.#table.records].sort(byId);
    return Object.freeze(records.map((record) => record.metadata(this.#turn)));
  }

  /**
   * Returns a peer's score `t/μ` at `now`, which is compared with the threshold; `undefined` unless
   * the peer is up or down.
   */
  suspicion(id: string, now: number): number | undefined {
    return this.#detectorOf(id)?.suspicion(this.#turn.clockAt(now));
  }

  /** Returns a peer's true φ, `t / (μ · ln 10)`; `undefined` unless it is up or down. */
  phi(id: string, now: number): number | undefined {
    return this.#detectorOf(id)?.phi(this.#turn.clockAt(now));
  }

  /**
   * Sets a local key, which propagates in the following rounds. Writing the current value is a
   * no-op.
   *
   * @throws {RangeError} When the key has more than 255 bytes or begins with `_internal:`, the value has more than `maxValueBytes`, or the
   * node would have too many keys or bytes.
   * @throws {TypeError} When either is not a string of well-formed Unicode.
   * @throws {DOMException} `InvalidStateError` when the node has left. Nothing changed, in all cases.
   */
  upsertLocal(key: string, value: string, now: number): LocalWrite {
    this.#advance(now);
    return this.#self.upsert(key, value);
  }

  /**
   * Deletes a local key. Deleting an absent key is a no-op.
   *
   * @throws As {@link upsertLocal} does for keys. Nothing changed then.
   */
  deleteLocal(key: string, now: number): LocalWrite {
    this.#advance(now);
    return this.#self.delete(key);
  }

  /** See {@link GossipCore.fingerprintOf}. */
  fingerprintOf(name: string): number | undefined {
    return this.#table.get(name)?.fingerprint;
  }

  /** See {@link GossipCore.setTags}. */
  setTags(tags: Tags): void {
    this.#self.setTags(tags);
    this.#hasNewTags = true;
  }

  /** See {@link GossipCore.reader}. */
  reader(_kind: "request" | "response"): MessageReader {
    return new StreamReader({ maxStreamBytes: this.#settings.maxStreamBytes });
  }

  /** See {@link GossipCore.step}. */
  step(input: GossipInput, now: number): readonly GossipEffect[] {
    const turn = this.#turn;
    if (!this.#started) {
      this.#started = true;
      this.#advance(now);
      // A random phase desynchronizes nodes that start together.
      const { gossipIntervalMs, syncIntervalMs } = this.#settings;
      this.#nextRound = turn.now + gossipIntervalMs * (0.1 + 0.9 * turn.random());
      if (syncIntervalMs > 0) this.#nextSync = turn.now + syncIntervalMs * (1 + turn.random());
    } else if (input.type === "timeout" && now < this.#nextRound && !this.#hasNewTags) {
      return NOTHING;
    } else this.#advance(now);
    this.#take(input);
    this.#sharedAddresses.check();
    this.#announcer.confirm();
    const { record } = this.#self;
    if (this.#shownGeneration !== record.generation || this.#hasNewTags) {
      this.#hasNewTags = false;
      this.#shownGeneration = record.generation;
      if (!record.left) this.#table.list(record);
    }
    const peers = this.#table.view.take();
    const effects = turn.flush();
    // Emit the view before the events, so that a listener finds a new node among the peers.
    return peers === undefined ? effects : [{ type: "peers", peers }, ...effects];
  }

  #advance(now: number): void {
    this.#stalledMs += this.#turn.advance(now);
  }

  #take(input: GossipInput): void {
    switch (input.type) {
      case "timeout":
        if (this.#turn.now >= this.#nextRound) this.#round();
        break;
      case "packet":
        this.#packets.receive(input.bytes);
        break;
      case "request":
        this.#streams.request(input.exchange, input.bytes);
        break;
      case "replied":
        this.#streams.replied(input.exchange);
        break;
      case "response":
        this.#streams.response(input.exchange, input.bytes);
        break;
      case "exchangeFailed":
        this.#streams.failed(input.exchange, input.reason);
        break;
      case "join":
        this.#join(input.operation, input.addresses);
        break;
      case "changeState":
        this.#announcer.declare(input.operation, input.state, input.fingerprint);
        break;
      case "leave":
        this.#leave(input.operation);
        break;
      default:
        input satisfies never;
    }
  }

  #round(): void {
    const turn = this.#turn;
    const { gossipIntervalMs, sweepEvery } = this.#settings;
    const late = turn.now - this.#nextRound;
    if (late > gossipIntervalMs) turn.count("lateTimer");
    // After a pause, run one round and skip the missed ones.
    const begin = late > gossipIntervalMs ? turn.now : this.#nextRound;
    this.#nextRound = Math.max(
      begin + gossipIntervalMs * (1 + JITTER * (turn.random() - 0.5)),
      turn.now + 1,
    );
    turn.round++;
    this.#backlogBytes = this.#packets.takeBacklogBytes();
    this.#table.detectFailures();
    if (turn.round % sweepEvery === 0) {
      this.#table.expire();
      this.#self.compact();
      this.#warnings.check();
    }
    this.#leaving.round();
    if (this.#self.record.left) return;
    this.#self.record.heartbeat++;
    this.#gossip();
    this.#joins.round();
    this.#sharedAddresses.round();
  }

  #gossip(): void {
    const turn = this.#turn;
    const { fanout, syncIntervalMs } = this.#settings;
    const contacted = new Set<string>();
    for (let i = 0; i < fanout; i++) {
      const id = this.#rotation.next(
        () => this.#live().map((record) => record.id),
        (one) => !contacted.has(one) && this.#isLive(one),
      );
      if (id === undefined) break;
      contacted.add(id);
      this.#packets.syn(this.#table.get(id)!.addr);
    }
    const other = this.#nonLiveTarget(contacted.size === 0);
    if (other !== undefined) this.#packets.syn(other);
    if (turn.now < this.#nextSync) return;
    this.#nextSync = turn.now + syncIntervalMs * (1 + JITTER * (turn.random() - 0.5));
    const live = this.#live();
    if (live.length > 0) this.#streams.sync(live[turn.below(live.length)]!.addr);
  }

  /** Alternately picks a down peer or a seed, so that network partitions heal. */
  #nonLiveTarget(alone: boolean): string | undefined {
    const turn = this.#turn;
    const down = [...this.#table.records].filter((record) => record.down && !record.left)
      .map(({ addr }) => addr);
    const seeks = alone || turn.round % SEED_ROUNDS === 0;
    const seeds = seeks ? this.#missingSeeds() : [];
    this.#preferDown = !this.#preferDown;
    const pool = (this.#preferDown && down.length > 0) || seeds.length === 0 ? down : seeds;
    return pool.length === 0 ? undefined : pool[turn.below(pool.length)];
  }

  #missingSeeds(): readonly string[] {
    const up = new Set(this.#live().map(({ addr }) => addr));
    return this.#joins.seeds.filter((seed) => !up.has(seed));
  }

  #join(operation: number, addresses: readonly string[]): void {
    if (this.#self.record.left) {
      const error = "Cannot join as the node has left";
      return this.#turn.emit({ type: "failed", operation, cause: "illegalState", error });
    }
    this.#joins.join(operation, addresses);
  }

  #leave(operation: number): void {
    const { record } = this.#self;
    if (!record.left) {
      this.#joins.stop();
      this.#self.leave();
      this.#table.view.delete(record.id);
    }
    this.#leaving.leave(operation, this.#live());
  }

  #live(): readonly NodeRecord[] {
    return [...this.#table.records].filter((record) => this.#table.isLive(record));
  }

  #isLive(id: string): boolean {
    const record = this.#table.get(id);
    return record !== undefined && this.#table.isLive(record);
  }

  #detectorOf(id: string): PhiEstimator | undefined {
    const record = this.#table.get(id);
    return record?.left === false ? record.detector : undefined;
  }
}

const NOTHING: readonly GossipEffect[] = Object.freeze([]);
