import type { Peer, PeerState, Tags } from "../../../shard/peer.ts";
import { decodeTags, encodeTags, NO_TAGS, tagsField } from "../../tags.ts";
import type { Dissemination } from "../dissemination/dissemination.ts";
import type { MemberEvents, MemberEventTracker } from "./member_events.ts";
import { LamportClock } from "./lamport.ts";
import { describeInvalidName, isName, LEFT, type Member } from "./member.ts";
import type { MemberTable } from "./member_table.ts";
import type { DeclaredTags, LocalState, StateMessage } from "../messages.ts";
import type { PeerView } from "./peer_view.ts";
import type { Self } from "./self.ts";
import type { Turn } from "../turn.ts";

const NAMES: readonly PeerState[] = Object.freeze(["viewer", "participant", "terminating"]);
/** Maximum states retained for names that are not currently peers. */
const MAX_NON_MEMBERS = 4096;
const MAX_UINT64 = 0xffff_ffff_ffff_ffffn;

/** Dependencies of {@link PeerStates}. */
export interface PeerStatesOptions {
  readonly turn: Turn;
  readonly self: Self;
  readonly table: MemberTable;
  readonly view: PeerView;
  readonly dissemination: Dissemination;
  readonly memberEvents: MemberEventTracker;
}

/**
 * ckit's layer: each node's latest declared state in Lamport order, and the peer view.
 *
 * Tags travel in the same declarations, so a participant is not seen without its weight and zone.
 * The metadata of an alive message cannot carry them: peers read all of it as the generation.
 */
export class PeerStates implements MemberEvents {
  /** Orders declarations. */
  readonly clock: LamportClock = new LamportClock();
  /** The peers. */
  readonly view: PeerView;
  readonly #parts: PeerStatesOptions;
  readonly #states = new Map<string, StateMessage>();
  readonly #nonMembers = new Set<string>();
  #localState = 0;
  /** Absent until the node has had tags, so that its messages equal ckit's. */
  #localTags: Tags | undefined;
  #localFingerprint: number | undefined;
  /** The incarnation at the latest local declaration. */
  #declaredAt = 0;

  constructor(options: PeerStatesOptions) {
    this.#parts = options;
    this.view = options.view;
  }

  /** The local state. */
  get localState(): PeerState {
    return NAMES[this.#localState]!;
  }

  /** A node became a peer. */
  joined(member: Member): void {
    this.#parts.turn.count("eventNodeJoin");
    const wasDeclared = this.#nonMembers.delete(member.name);
    this.#list(member);
    // The declaration may be an earlier generation's. The node corrects it once it receives it.
    if (wasDeclared && member.generation !== undefined) {
      this.#parts.dissemination.broadcastState(this.declaredBy(member.name));
    }
    this.#parts.memberEvents.joined(member);
  }

  /** A peer's metadata changed. */
  updated(member: Member): void {
    this.#parts.turn.count("eventNodeUpdate");
    this.#list(member);
  }

  /** Removes a dead or departed peer and its declared state. */
  left(member: Member): void {
    this.#parts.turn.count("eventNodeLeave");
    this.#forget(member.name);
    this.#parts.memberEvents.departed(member);
  }

  /** A newer generation took the name and has no declared state yet. */
  evicted(member: Member): void {
    if (this.view.named(member.name) !== undefined) this.#parts.turn.count("eventNodeLeave");
    this.#forget(member.name);
    this.#parts.memberEvents.ended(member);
  }

  /** Updates the local generation in the view. */
  showGeneration(): void {
    const { name, generation } = this.#parts.self;
    const local = this.view.named(name);
    if (local !== undefined) this.view.set({ ...local, generation });
  }

  /** A declaration arrived by gossip. */
  receive(message: StateMessage): void {
    if (!isName(message.nodeName)) {
      return this.#parts.turn.refuse(
        "limit",
        `The state of a node is not kept, as its name ${describeInvalidName(message.nodeName)}`,
      );
    }
    this.#parts.turn.count("eventStateMessage");
    if (!this.clock.observe(message.time)) return this.#refuseTime(message.nodeName);
    // A late declaration of a node that has left would be attributed to its next generation.
    const member = this.#parts.table.named(message.nodeName);
    if (member?.state === LEFT && member.generation !== undefined) return;
    const spread = this.#accept(message);
    if (spread === undefined) return;
    this.#parts.turn.count("broadcast");
    this.#parts.dissemination.broadcastState(spread);
  }

  /** Merges a full remote state, skipping names that are not peers. */
  merge(state: LocalState): void {
    this.#parts.turn.count("eventRemoteState");
    if (!this.clock.observe(state.currentTime)) return this.#refuseTime("a remote state");
    const spread: StateMessage[] = [];
    for (const message of state.nodeStates) {
      const local = message.nodeName === this.#parts.self.name;
      // Most entries are stale, and this lookup is cheaper than finding the peer.
      const known = this.#states.get(message.nodeName);
      const isStale = known !== undefined && !supersedes(message, known);
      if (!local && isStale && !isLater(message.tags, known.tags)) continue;
      if (this.view.named(message.nodeName) === undefined) continue;
      // ckit does not observe per-entry times. The local node's entry must be observed, so that its
      // correction has a later time.
      if (!(local ? this.clock.observe(message.time) : this.clock.isSane(message.time))) {
        this.#refuseTime(message.nodeName);
        continue;
      }
      const accepted = this.#accept(message);
      if (accepted !== undefined) spread.push(accepted);
    }
    for (const message of spread) this.#parts.dissemination.broadcastState(message);
  }

  /** Returns a peer's latest declaration. A peer without one is a viewer at time 0. */
  declaredBy(name: string): StateMessage {
    return this.#states.get(name) ?? { nodeName: name, newState: 0, time: 0n };
  }

  /** Returns the peers' states for a push/pull. */
  local(peers: Iterable<Member>): LocalState {
    this.#parts.turn.count("eventLocalState");
    const nodeStates: StateMessage[] = [];
    for (const { name } of peers) nodeStates.push(this.declaredBy(name));
    return { currentTime: this.clock.now, nodeStates };
  }

  /**
   * Changes the local state.
   *
   * @returns An error message if the transition is illegal; nothing changes then. `finished` is called once the update is broadcast or superseded.
   */
  change(to: PeerState, fingerprint: number | undefined, finished: () => void): string | undefined {
    const next = NAMES.indexOf(to);
    if (next !== this.#localState + 1) {
      return `Cannot change the state as only viewer to participant and participant to terminating are allowed: current value is ${this.localState} to ${to}`;
    }
    this.#localState = next;
    this.#localFingerprint = fingerprint;
    this.#parts.dissemination.broadcastState(this.#declare(), finished);
    return undefined;
  }

  /** Replaces and broadcasts the local tags. @throws {RangeError} When they do not fit in a packet. */
  setTags(tags: Tags): void {
    const { self, dissemination } = this.#parts;
    const json = encodeTags(tags);
    if (json === encodeTags(this.#localTags ?? NO_TAGS)) return;
    const excess = dissemination.excessBytes({
      nodeName: self.name,
      newState: this.#localState,
      time: MAX_UINT64,
      tags: { json, time: MAX_UINT64, generation: Number.MAX_SAFE_INTEGER },
    });
    if (excess > 0) {
      throw new RangeError(
        `Cannot set the tags as they must fit in 'maxPacketBytes': current value is ${excess} bytes too long`,
      );
    }
    this.#localTags = tags;
    dissemination.broadcastState(this.#declare());
  }

  /** Declares the tags again after a refutation, as peers forget those of a dead or replaced node. */
  restoreTags(): void {
    const { self, dissemination } = this.#parts;
    if (this.#localTags === undefined || this.#declaredAt === self.incarnation) return;
    dissemination.broadcastState(this.#declare());
  }

  // Applies a declaration unless it is stale, and returns the message to rebroadcast.
  #accept(message: StateMessage): StateMessage | undefined {
    const { nodeName } = message;
    if (nodeName === this.#parts.self.name) return this.#correct(message);
    const known = this.#states.get(nodeName);
    const peer = this.view.named(nodeName);
    const tags = this.#newTags(message, known, peer);
    const latest = known === undefined || supersedes(message, known) ? message : known;
    if (latest === known && tags === undefined) return undefined;
    if (peer === undefined) this.#trackNonMember(nodeName);
    const accepted = withTags(latest, tags ?? known?.tags);
    this.#states.set(nodeName, accepted);
    if (peer !== undefined) this.#show(peer);
    return accepted;
  }

  // Returns a declaration's tags if they are valid, current and later than the known ones.
  #newTags(
    { nodeName, time, tags }: StateMessage,
    known: StateMessage | undefined,
    peer: Peer | undefined,
  ): DeclaredTags | undefined {
    if (tags === undefined || !isLater(tags, known?.tags)) return undefined;
    if (peer !== undefined && peer.generation !== tags.generation) return undefined;
    if (tags.time <= time && decodeTags(tags.json) !== undefined) return tags;
    this.#parts.turn.refuse("tags", `The tags of ${nodeName} are invalid`);
    return undefined;
  }

  // Declares the local state again if a peer's account of it could prevail.
  #correct(
    { nodeName, newState, time, tags, fingerprint }: StateMessage,
  ): StateMessage | undefined {
    const known = this.#states.get(nodeName);
    const hasOtherTags = tags !== undefined && tags.json !== known?.tags?.json &&
      tags.generation === this.#parts.self.announcedGeneration &&
      tags.time <= time && !isLater(known?.tags, tags);
    // An earlier process had tags under the same generation. Only empty ones replace them.
    if (hasOtherTags) this.#localTags ??= NO_TAGS;
    else if (known !== undefined) {
      if (time < known.time) return undefined;
      const isOwn = fingerprint === undefined || fingerprint === known.fingerprint;
      if (time === known.time && newState === known.newState && isOwn) return undefined;
    }
    return this.#declare();
  }

  #declare(): StateMessage {
    const { name, announcedGeneration: generation, incarnation } = this.#parts.self;
    const time = this.clock.tick();
    const tags = this.#localTags && { json: encodeTags(this.#localTags), time, generation };
    const fingerprint = this.#localFingerprint;
    const message = withTags({
      nodeName: name,
      newState: this.#localState,
      time,
      ...(fingerprint !== undefined && { fingerprint }),
    }, tags);
    this.#states.set(name, message);
    this.#declaredAt = incarnation;
    const peer = this.view.named(name);
    if (peer !== undefined) this.#show(peer);
    return message;
  }

  #list(member: Member): void {
    const { name, address: addr } = member;
    const self = name === this.#parts.self.name;
    const generation = self ? this.#parts.self.generation : member.generation;
    const declared = this.#states.get(name);
    if (!self && declared?.tags !== undefined && declared.tags.generation !== generation) {
      this.#states.set(name, withTags(declared, undefined));
    }
    const peer: Peer = { name, addr, self, state: "viewer" };
    this.#show(generation === undefined ? peer : { ...peer, generation });
  }

  // Lists a peer with its declared state and tags.
  #show({ tags: _, ...peer }: Peer): void {
    const { newState, tags } = this.declaredBy(peer.name);
    const field = tagsField(tags && decodeTags(tags.json));
    this.view.set({ ...peer, state: peer.self ? this.localState : nameOf(newState), ...field });
  }

  #forget(name: string): void {
    this.view.delete(name);
    this.#states.delete(name);
    this.#nonMembers.delete(name);
  }

  #trackNonMember(name: string): void {
    this.#nonMembers.add(name);
    const oldest = this.#nonMembers.values().next().value;
    if (this.#nonMembers.size <= MAX_NON_MEMBERS || oldest === undefined) return;
    this.#nonMembers.delete(oldest);
    this.#states.delete(oldest);
    this.#parts.dissemination.dropState(oldest);
  }

  #refuseTime(whose: string): void {
    this.#parts.turn.refuse(
      "lamport",
      `The Lamport time of ${whose} is too far ahead of the local clock`,
    );
  }
}

function nameOf(state: number): PeerState {
  return NAMES[state] ?? "viewer";
}

/** Whether a declaration is later, or is the same one with the fingerprint that a relay had dropped. */
function supersedes(message: StateMessage, known: StateMessage): boolean {
  if (message.time !== known.time) return message.time > known.time;
  return message.newState === known.newState && known.fingerprint === undefined &&
    message.fingerprint !== undefined;
}

function isLater(tags: DeclaredTags | undefined, than: DeclaredTags | undefined): boolean {
  return tags !== undefined && (than === undefined || tags.time > than.time);
}

function withTags(
  { tags: _, ...state }: StateMessage,
  tags: DeclaredTags | undefined,
): StateMessage {
  return tags === undefined ? state : { ...state, tags };
}
