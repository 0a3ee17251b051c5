import type { Address } from "../../strategy.ts";
import { DEAD, isPeer, type Member } from "../members/member.ts";
import type { MemberTable } from "../members/member_table.ts";
import type { PacketMessage, StateMessage, User } from "../messages.ts";
import type { SwimSettings } from "../options.ts";
import type { Self } from "../members/self.ts";
import type { Timer } from "../timers.ts";
import type { Turn } from "../turn.ts";
import { encodeStateMessage } from "../wire/ckit.ts";
import { COMPOUND_HEADER_BYTES, COMPOUND_PART_OVERHEAD_BYTES } from "../wire/compound.ts";
import { encodeMessage } from "../wire/messages_codec.ts";
import type { PacketCodec } from "../wire/packet.ts";
import type { Broadcast } from "./broadcast_queue.ts";
import type { Neighbours } from "./neighbours.ts";
import { Updates } from "./updates.ts";

const CRC_BYTES = 5;
/** The first protocol version with CRCs. */
const CRC_PROTOCOL = 5;

/** Dependencies of {@link Dissemination}. */
export interface DisseminationOptions {
  readonly turn: Turn;
  readonly settings: SwimSettings;
  readonly self: Self;
  readonly table: MemberTable;
  readonly neighbours: Neighbours;
  readonly codec: PacketCodec;
}

/**
 * Sends direct messages, and disseminates updates by gossip and piggybacking.
 *
 * Random gossip is fast, but misses a node now and then. So each update also goes once to both
 * {@link Neighbours}, which do the same: if one node of the ring has it, all get it.
 */
export class Dissemination {
  readonly #parts: DisseminationOptions;
  readonly #forRandomPeers: Updates;
  readonly #forNeighbours: Updates;
  readonly #phase: number;
  #timer: Timer | undefined;
  /** Timer for gossiping before the next round. */
  #early: Timer | undefined;
  /** Whether any update has not been gossiped yet. */
  #fresh = false;
  #gossipedAt = -Infinity;

  constructor(options: DisseminationOptions) {
    this.#parts = options;
    const { turn, settings, table } = options;
    this.#forRandomPeers = new Updates(table, settings.retransmitMult);
    this.#forNeighbours = new Updates(table, 0);
    this.#phase = turn.now + turn.random() * settings.gossipIntervalMs;
  }

  /** Broadcasts waiting. */
  get size(): number {
    return this.#forRandomPeers.size;
  }

  /** Queues an update about a member, replacing any older one. */
  broadcast(name: string, update: PacketMessage, finished?: () => void): void {
    this.#enqueue("members", { name, bytes: encodeMessage(update) }, finished);
  }

  /** Returns the bytes by which a state message exceeds an otherwise empty packet; 0 if it fits. */
  excessBytes(state: StateMessage): number {
    const bytes = encodeState(state).length + COMPOUND_PART_OVERHEAD_BYTES;
    return Math.max(0, bytes - this.#freeBytes(CRC_BYTES));
  }

  /** Queues a node's state message. Extensions that would never fit in a packet are left to push/pulls. */
  broadcastState(state: StateMessage, finished?: () => void): void {
    const { fingerprint: _, ...tagged } = state;
    const { tags: __, ...plain } = tagged;
    const bytes = encodeState([state, tagged].find((one) => this.excessBytes(one) === 0) ?? plain);
    this.#enqueue("states", { name: state.nodeName, bytes }, finished);
  }

  /** Drops a removed member's broadcasts, which would accumulate on a node without peers. */
  drop(name: string): void {
    this.#forRandomPeers.members.drop(name);
    this.#forNeighbours.members.drop(name);
    this.dropState(name);
  }

  /** Drops a node's state broadcast. */
  dropState(name: string): void {
    this.#forRandomPeers.states.drop(name);
    this.#forNeighbours.states.drop(name);
  }

  /** Sends a message and piggybacks updates in the remaining space. */
  send(to: Address, message: Exclude<PacketMessage, User>): void {
    if (this.size === 0) {
      const { turn, codec } = this.#parts;
      return turn.emit({ type: "send", to, bytes: codec.sealMessage(message) });
    }
    const bytes = encodeMessage(message);
    this.#seal(to, [bytes, ...this.#forRandomPeers.take(this.#freeBytes(bytes.length))], false);
  }

  /** Sends these messages in one packet, without piggybacking. */
  sendAlone(to: Member, messages: readonly PacketMessage[]): void {
    this.#seal(to.address, messages.map(encodeMessage), checksCrc(to));
  }

  /**
   * Schedules the next gossip round if there are broadcasts and peers.
   *
   * New updates go out early. With a fan-out of 3, the first wave alone (x = 1 − e^(−3x)) reaches
   * 94% of the cluster at network speed, and the ring reaches the rest.
   */
  arm(): void {
    const { table } = this.#parts;
    if (this.#isIdle || table.size < 2) return;
    if (this.#fresh) this.#gossipEarly();
    this.#armRound();
  }

  get #isIdle(): boolean {
    return this.size === 0 && this.#forNeighbours.size === 0;
  }

  #enqueue(layer: "members" | "states", update: Broadcast, finished?: () => void): void {
    this.#forRandomPeers[layer].enqueue({ ...update, ...(finished && { finished }) });
    if (this.#parts.self.announcedGeneration !== undefined) {
      this.#forNeighbours[layer].enqueue(update);
    }
    this.#fresh = true;
  }

  #gossipEarly(): void {
    if (this.#early !== undefined) return;
    const { turn, settings } = this.#parts;
    if (settings.gossipGapMs >= settings.gossipIntervalMs) return;
    const at = this.#gossipedAt + settings.gossipGapMs;
    if (at <= turn.now) return this.#gossip();
    // The next round would send the update first.
    if (at >= this.#nextRound()) return;
    this.#early = turn.timers.set(at, () => {
      this.#early = undefined;
      this.#gossip();
      this.arm();
    });
  }

  #armRound(): void {
    if (this.#timer !== undefined || this.#isIdle) return;
    const { turn } = this.#parts;
    this.#timer = turn.timers.set(this.#nextRound(), () => {
      this.#timer = undefined;
      this.#gossip();
      this.arm();
    });
  }

  /** The time of the next round, whether or not it is scheduled. */
  #nextRound(): number {
    const { turn, settings } = this.#parts;
    // Rounds keep their phase while idle.
    const rounds = Math.floor((turn.now - this.#phase) / settings.gossipIntervalMs) + 1;
    const at = this.#phase + Math.max(0, rounds) * settings.gossipIntervalMs;
    // Rounding may yield the time of the round that just ran.
    return at > turn.now ? at : at + settings.gossipIntervalMs;
  }

  #gossip(): void {
    const { turn, settings, self, table } = this.#parts;
    this.#fresh = false;
    this.#gossipedAt = turn.now;
    this.#sendToNeighbours();
    const since = turn.now - settings.gossipToTheDeadMs;
    const targets = table.pick(settings.gossipNodes, (member) =>
      member.name !== self.name &&
      (isPeer(member.state) || (member.state === DEAD && member.changedAt >= since)));
    for (const target of targets) {
      const crc = checksCrc(target);
      const parts = this.#forRandomPeers.take(this.#freeBytes(crc ? CRC_BYTES : 0));
      if (parts.length === 0) return;
      this.#seal(target.address, parts, crc);
    }
  }

  #sendToNeighbours(): void {
    const { turn, neighbours, codec } = this.#parts;
    const parts = this.#forNeighbours.take(this.#freeBytes(CRC_BYTES));
    if (parts.length === 0) return;
    let packets: readonly Uint8Array[] | undefined;
    for (const { address: to } of neighbours.both) {
      packets ??= codec.seal(parts, { crc: true });
      for (const bytes of packets) turn.emit({ type: "send", to, bytes });
    }
  }

  #freeBytes(usedBytes: number): number {
    const { settings, codec } = this.#parts;
    return settings.maxPacketBytes - usedBytes - COMPOUND_HEADER_BYTES - codec.overheadBytes;
  }

  #seal(to: Address, parts: readonly Uint8Array[], crc: boolean): void {
    const { turn, codec } = this.#parts;
    for (const bytes of codec.seal(parts, { crc })) turn.emit({ type: "send", to, bytes });
  }
}

function encodeState(state: StateMessage): Uint8Array {
  return encodeMessage({ type: "user", payload: encodeStateMessage(state) });
}

function checksCrc(member: Member): boolean {
  return member.vsn[1]! >= CRC_PROTOCOL;
}
