import type { Peer, PeerState, Tags } from "../../shard/peer.ts";
import type {
  GossipContext,
  GossipCore,
  GossipEffect,
  GossipInput,
  GossipStats,
  MessageReader,
} from "../strategy.ts";
import { Acks } from "./detection/acks.ts";
import { parseAddress } from "./members/address.ts";
import { ProbeResponder } from "./detection/probe_responses.ts";
import { Awareness } from "./detection/awareness.ts";
import { Tombstones } from "./members/tombstones.ts";
import { ConflictReports } from "./members/conflicts.ts";
import { Dissemination } from "./dissemination/dissemination.ts";
import { Exchanges } from "./dissemination/exchanges.ts";
import { LeaveConfirmation } from "./dissemination/leave_confirmation.ts";
import { Neighbours } from "./dissemination/neighbours.ts";
import { Reconciler } from "./dissemination/reconciler.ts";
import { MemberEventTracker } from "./members/member_events.ts";
import { ALIVE, DEAD, LEFT, MAX_NAME_LENGTH, SUSPECT } from "./members/member.ts";
import { MemberTable } from "./members/member_table.ts";
import type { Alive, PacketMessage, User } from "./messages.ts";
import type { SwimSettings } from "./options.ts";
import { PeerStates } from "./members/peer_states.ts";
import { PeerView } from "./members/peer_view.ts";
import { Prober } from "./detection/probe.ts";
import { watchedSeed } from "./detection/seed_watch.ts";
import { SharedAddresses } from "./detection/shared_addresses.ts";
import { Self } from "./members/self.ts";
import type { Timer } from "./timers.ts";
import { Turn } from "./turn.ts";
import { Admission } from "./members/admission.ts";
import { AliveTransitions } from "./members/alive_transitions.ts";
import { FailureTransitions, leaveOf } from "./members/failure_transitions.ts";
import { Refuter } from "./members/refuter.ts";
import { decodeStateMessage } from "./wire/ckit.ts";
import { DecodeError } from "./wire/decode_error.ts";
import { PacketCodec } from "./wire/packet.ts";
import { StreamCodec } from "./wire/stream.ts";

/** One node of a SWIM cluster, as memberlist 0.5.3 under ckit behaves. Made by `swim()`. */
export class SwimCore implements GossipCore {
  readonly #settings: SwimSettings;
  readonly #turn: Turn;
  readonly #self: Self;
  readonly #table: MemberTable;
  readonly #awareness: Awareness;
  readonly #packets: PacketCodec;
  readonly #streams: StreamCodec;
  readonly #dissemination: Dissemination;
  readonly #states: PeerStates;
  readonly #memberEvents: MemberEventTracker;
  readonly #alive: AliveTransitions;
  readonly #failures: FailureTransitions;
  readonly #acks = new Acks();
  readonly #responder: ProbeResponder;
  readonly #prober: Prober;
  readonly #sharedAddresses: SharedAddresses;
  readonly #exchanges: Exchanges;
  readonly #reconciler: Reconciler;
  readonly #confirmation: LeaveConfirmation;
  /** State changes whose broadcast is in progress. */
  readonly #waiting = new Set<number>();
  readonly #leaving: number[] = [];
  #leaveTimer: Timer | undefined;
  #isLeaveSpread = false;
  #left = false;
  #shownGeneration = -1;
  #started = false;
  #hasNewTags = false;

  /** @throws {RangeError} When the context is outside its ranges. */
  constructor(settings: SwimSettings, context: GossipContext) {
    const endpoint = parseAddress(context.address);
    if (context.name === "" || context.name.length > MAX_NAME_LENGTH) {
      throw new RangeError(
        `Cannot create a node as 'name' must have 1 to ${MAX_NAME_LENGTH} characters: current value is "${context.name}"`,
      );
    }
    if (endpoint === undefined) {
      throw new RangeError(
        `Cannot create a node as 'address' must be an IP address with a port: current value is "${context.address}"`,
      );
    }
    if (!Number.isSafeInteger(context.generation + 1) || context.generation < 0) {
      throw new RangeError(
        `Cannot create a node as 'generation' must be an integer of at least 0: current value is ${context.generation}`,
      );
    }
    this.#settings = settings;
    const turn = this.#turn = new Turn(context.now, context.random);
    const self = this.#self = new Self({
      name: context.name,
      endpoint,
      generation: context.generation,
      announce: settings.announceGeneration,
    });
    const coding = {
      label: context.clusterName,
      compression: settings.compression,
      keyring: settings.keyring,
      verifyIncoming: settings.verifyIncoming,
      verifyOutgoing: settings.verifyOutgoing,
      random: context.random,
      limits: settings.limits,
    };
    this.#packets = new PacketCodec({ ...coding, maxPacketBytes: settings.maxPacketBytes });
    this.#streams = new StreamCodec(coding);
    const table = this.#table = new MemberTable(context.random);
    const awareness = this.#awareness = new Awareness(settings.awarenessMaxMultiplier);
    const tombstones = new Tombstones(settings.collectedMemoryMs, settings.maxCollectedNames);
    const acks = this.#acks;
    const view = new PeerView();
    const neighbours = new Neighbours(self, table, view);
    const shared = { turn, settings, self, table, view, neighbours, tombstones, acks };
    const dissemination = this.#dissemination = new Dissemination({
      ...shared,
      codec: this.#packets,
    });
    const memberEvents = this.#memberEvents = new MemberEventTracker(self.name);
    const states = this.#states = new PeerStates({ ...shared, dissemination, memberEvents });
    const reconciler = this.#reconciler = new Reconciler({
      ...shared,
      dissemination,
      repair: ({ address }) => this.#exchanges.repair(address),
    });
    const responder = this.#responder = new ProbeResponder({
      ...shared,
      dissemination,
      payloadFor: (name) => reconciler.checksumFor(name),
    });
    const accept = (update: Alive): void => this.#alive.apply(update);
    const conflicts = new ConflictReports(turn);
    const refuter = new Refuter({ ...shared, dissemination, awareness, conflicts });
    const admission = new Admission({
      ...shared,
      conflicts,
      verify: (update) => responder.verify(update, accept),
    });
    const parts = { ...shared, dissemination, refuter, events: states };
    const failures = this.#failures = new FailureTransitions(parts);
    const addresses = this.#sharedAddresses = new SharedAddresses({ ...parts, failures });
    const alive = this.#alive = new AliveTransitions({ ...parts, admission, addresses });
    this.#prober = new Prober({
      ...shared,
      dissemination,
      awareness,
      failures,
      memberEvents,
      acked: (target, payload) => reconciler.compare(target, payload),
      watched: () => watchedSeed(this.peers, this.#exchanges.onlySeed),
    });
    this.#exchanges = new Exchanges({
      ...shared,
      transitions: { admission, alive, failures, refuter },
      states,
      codec: this.#streams,
      user: (message) => this.#user(message),
    });
    this.#confirmation = new LeaveConfirmation({
      ...shared,
      pushPull: (to, ended) => this.#exchanges.pushPull(to, ended),
    });
    alive.bootstrap();
    if (context.tags !== undefined) states.setTags(context.tags);
    this.#emitView();
  }

  /** See {@link GossipCore.deadline}. */
  get deadline(): number {
    // The first step is due immediately, to emit the initial effects.
    return this.#started && !this.#hasNewTags ? this.#turn.timers.deadline : this.#turn.now;
  }

  /** See {@link GossipCore.peers}. */
  get peers(): readonly Peer[] {
    return this.#states.view.last;
  }

  /** See {@link GossipCore.state}. */
  get state(): PeerState {
    return this.#states.localState;
  }

  /** See {@link GossipCore.generation}. */
  get generation(): number {
    return this.#self.generation;
  }

  /** See {@link GossipCore.stats}. */
  get stats(): GossipStats {
    return {
      lamportTime: Number(this.#states.clock.now),
      healthScore: this.#awareness.score,
      queuedBroadcasts: this.#dissemination.size,
      alive: this.#table.count(ALIVE),
      suspect: this.#table.count(SUSPECT),
      dead: this.#table.count(DEAD),
      left: this.#table.count(LEFT),
    };
  }

  /** See {@link GossipCore.reader}. */
  reader(kind: "request" | "response"): MessageReader {
    return this.#streams.reader({ label: kind === "request" });
  }

  /** See {@link GossipCore.fingerprintOf}. */
  fingerprintOf(name: string): number | undefined {
    return this.#states.declaredBy(name).fingerprint;
  }

  /** See {@link GossipCore.setTags}. */
  setTags(tags: Tags): void {
    this.#states.setTags(tags);
    this.#hasNewTags = true;
  }

  /** See {@link GossipCore.step}. */
  step(input: GossipInput, now: number): readonly GossipEffect[] {
    const turn = this.#turn;
    if (this.#started) {
      const late = now - turn.timers.deadline;
      if (input.type === "timeout" && late < 0 && !this.#hasNewTags) return NOTHING;
      turn.now = now;
      if (late > this.#settings.lagThresholdMs) this.#stalled(late);
    } else {
      this.#started = true;
      turn.now = now;
    }
    this.#hasNewTags = false;
    this.#take(input);
    turn.timers.run(now);
    this.#sharedAddresses.check();
    this.#states.restoreTags();
    if (this.#waiting.size > 0 || this.#leaving.length > 0) this.#endWaiting();
    this.#dissemination.arm();
    if (this.#isLeaveSpread && !this.#left && this.#confirmation.isOver) this.#endLeave("done");
    this.#emitView();
    return turn.flush();
  }

  #take(input: GossipInput): void {
    switch (input.type) {
      case "timeout":
        break;
      case "packet":
        this.#packet(input.bytes);
        break;
      case "request":
        this.#exchanges.request(input.exchange, input.bytes);
        break;
      case "replied":
        this.#exchanges.replied(input.exchange, input.ok);
        break;
      case "response":
        this.#exchanges.response(input.exchange, input.bytes);
        break;
      case "exchangeFailed":
        this.#exchanges.failed(input.exchange, input.reason);
        break;
      case "join":
        this.#exchanges.join(input.operation, input.addresses);
        break;
      case "changeState":
        this.#changeState(input.operation, input.state, input.fingerprint);
        break;
      case "leave":
        this.#leave(input.operation);
        break;
      default:
        input satisfies never;
    }
  }

  #packet(bytes: Uint8Array): void {
    const { messages, refusals } = this.#packets.open(bytes);
    for (const { reason, detail } of refusals) this.#turn.refuse(reason, detail);
    for (const message of messages) this.#message(message);
  }

  #message(message: PacketMessage): void {
    switch (message.type) {
      case "ping":
        this.#responder.ping(message);
        return this.#exchanges.pinged(message);
      case "indirectPing":
        return this.#responder.relay(message);
      case "ack":
        return this.#acks.acked(message);
      case "nack":
        return this.#prober.nacked(message);
      case "alive":
        return this.#alive.apply(message);
      case "suspect":
        return this.#failures.suspect(message);
      case "dead":
        return this.#failures.dead(message);
      case "user":
        return this.#user(message);
      default:
        message satisfies never;
    }
  }

  #user(message: User): void {
    try {
      this.#states.receive(decodeStateMessage(message.payload));
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#turn.refuse(error.reason, error.message);
    }
  }

  #changeState(operation: number, state: PeerState, fingerprint: number | undefined): void {
    const turn = this.#turn;
    const error = this.#states.change(state, fingerprint, () => {
      if (this.#waiting.delete(operation)) turn.emit({ type: "done", operation, count: 0 });
    });
    if (error !== undefined) {
      return turn.emit({ type: "failed", operation, cause: "illegalState", error });
    }
    this.#waiting.add(operation);
  }

  // With no peers there is no broadcast to wait for: a joining node gets the state in its first
  // exchange.
  #endWaiting(): void {
    const self = this.#self.leaving ? 0 : 1;
    if (this.#states.view.size > self) return;
    for (const operation of this.#waiting) {
      this.#turn.emit({ type: "done", operation, count: 0 });
    }
    this.#waiting.clear();
    if (this.#self.leaving && !this.#left) this.#endLeave("done");
  }

  #leave(operation: number): void {
    const turn = this.#turn;
    if (this.#left) return turn.emit({ type: "done", operation, count: 0 });
    this.#leaving.push(operation);
    if (this.#self.leaving) return;
    this.#self.leaving = true;
    this.#prober.stop();
    this.#exchanges.stop();
    const { name, incarnation, announcedGeneration } = this.#self;
    this.#leaveTimer = turn.timers.set(turn.now + this.#settings.leaveTimeoutMs, () => {
      this.#endLeave("timeout");
    });
    this.#failures.dead(
      leaveOf(name, incarnation, announcedGeneration),
      () => this.#isLeaveSpread = true,
    );
    this.#confirmation.ask();
  }

  #endLeave(end: "done" | "timeout"): void {
    this.#left = true;
    this.#confirmation.stop();
    this.#turn.timers.cancel(this.#leaveTimer);
    for (const operation of this.#leaving.splice(0)) {
      if (end === "done") this.#turn.emit({ type: "done", operation, count: 0 });
      else {
        this.#turn.emit({
          type: "failed",
          operation,
          cause: "timeout",
          error: `The leave broadcast timed out after ${this.#settings.leaveTimeoutMs} ms`,
        });
      }
    }
  }

  // Timeouts during a process pause are no evidence against peers (Lifeguard's local health).
  #stalled(lateMs: number): void {
    this.#turn.count("lateTimer");
    this.#awareness.apply(1);
    const graceMs = Math.min(lateMs, this.#settings.probeIntervalMs);
    this.#prober.postpone(graceMs);
    this.#failures.postpone(lateMs, graceMs);
    if (lateMs >= this.#settings.probeIntervalMs) this.#exchanges.expeditePushPull();
  }

  // Emit the view before the events, so that a listener finds a new node among the peers.
  #emitView(): void {
    if (this.#shownGeneration !== this.#self.generation) {
      this.#shownGeneration = this.#self.generation;
      this.#states.showGeneration();
    }
    const peers = this.#states.view.take();
    if (peers !== undefined) {
      this.#turn.emit({ type: "peers", peers });
      this.#reconciler.viewChanged();
    }
    for (const event of this.#memberEvents.take()) this.#turn.emit({ type: "event", event });
  }
}

const NOTHING: readonly GossipEffect[] = Object.freeze([]);
