import { readU32, writeU32 } from "../../../kit/pure/little_endian.ts";
import type { Acks } from "../detection/acks.ts";
import { pingFrom } from "../detection/probe.ts";
import { pushPullIntervalMs } from "../formulas.ts";
import type { Member } from "../members/member.ts";
import type { MemberTable } from "../members/member_table.ts";
import type { PeerView } from "../members/peer_view.ts";
import type { Self } from "../members/self.ts";
import type { SwimSettings } from "../options.ts";
import type { Turn } from "../turn.ts";
import type { Dissemination } from "./dissemination.ts";
import type { Neighbours } from "./neighbours.ts";

const CHECKSUM_BYTES = 4;
/** Gossip intervals from a change or a new difference to the next comparison, and its timeout. */
const SETTLE_ROUNDS = 2;
/** Successors that are tried in turn if they do not respond. */
const MAX_SUCCESSORS = 3;
/** Maximum peers that wait for a second comparison. */
const MAX_DIFFERING = 4;
/** Maximum differences that are remembered: those seen last. */
const MAX_DIFFERENCES = 32;
/** Factor by which the pause grows between repairs of the same difference. */
const BACKOFF = 4;
/** Repairs that may start in quick succession. */
const BURST = 4;
/** Repairs per interval of the periodic push/pull, after a burst. */
const REPAIRS_PER_INTERVAL = 10;

/** Dependencies of {@link Reconciler}. */
export interface ReconcilerOptions {
  readonly turn: Turn;
  readonly settings: SwimSettings;
  readonly self: Self;
  readonly table: MemberTable;
  readonly view: PeerView;
  readonly neighbours: Neighbours;
  readonly dissemination: Dissemination;
  readonly acks: Acks;
  /** Starts a push/pull, and returns whether it could. */
  readonly repair: (peer: Member) => boolean;
}

interface Difference {
  /** The peer that showed it last. */
  peer: Member;
  /** The time from which it justifies a push/pull. */
  repairAt: number;
  repairs: number;
}

/**
 * Finds updates that gossip has missed. Each ack carries the checksum of its sender's view, so every
 * probe compares two views. A node whose view has changed also pings its successor.
 *
 * Views differ briefly whenever an update is spreading. The checksum is a sum over the peers, so the
 * difference of two checksums identifies a disagreement, whatever else changes. Only a difference
 * that is seen again leads to a push/pull, and one that survives it is retried ever more rarely.
 */
export class Reconciler {
  readonly #parts: ReconcilerOptions;
  readonly #differences = new Map<number, Difference>();
  readonly #differing = new Set<Member>();
  #hasChanged = false;
  #isArmed = false;
  /** The time at which the allowance of repairs is full again. */
  #refilledAt = -Infinity;

  constructor(options: ReconcilerOptions) {
    this.#parts = options;
  }

  /** Returns the payload of an ack to a node. Those known to have no generation get none, as from Go. */
  checksumFor(name: string): Uint8Array | undefined {
    const { self, table, view } = this.#parts;
    const member = table.named(name);
    if (self.announcedGeneration === undefined) return undefined;
    if (member !== undefined && member.generation === undefined) return undefined;
    const payload = new Uint8Array(CHECKSUM_BYTES);
    writeU32(payload, 0, view.checksum);
    return payload;
  }

  /** Schedules a comparison with the successor, which may have joined too late for the update. */
  viewChanged(): void {
    if (!this.#isEnabled || this.#parts.view.size < 2) return;
    this.#hasChanged = true;
    this.#arm();
  }

  /** Compares the local view with the payload of a peer's ack. */
  compare(peer: Member, payload: Uint8Array | undefined): void {
    if (payload?.length !== CHECKSUM_BYTES || peer.generation === undefined) return;
    if (!this.#isEnabled) return;
    const key = this.#parts.view.checksum - readU32(payload, 0) >>> 0;
    if (key === 0) return this.#agreed(peer);
    const difference = this.#remember(key, peer);
    if (this.#parts.turn.now >= difference.repairAt) this.#repair(difference);
    else if (difference.repairs === 0 && this.#differing.size < MAX_DIFFERING) {
      this.#differing.add(peer);
      this.#arm();
    }
  }

  get #isEnabled(): boolean {
    const { settings, self } = this.#parts;
    return settings.pushPullIntervalMs > 0 && self.announcedGeneration !== undefined &&
      !self.leaving;
  }

  #agreed(peer: Member): void {
    for (const [key, difference] of this.#differences) {
      if (difference.peer === peer) this.#differences.delete(key);
    }
  }

  #remember(key: number, peer: Member): Difference {
    const { turn, settings } = this.#parts;
    const differences = this.#differences;
    const difference = differences.get(key) ??
      { peer, repairAt: turn.now + settings.gossipIntervalMs, repairs: 0 };
    difference.peer = peer;
    differences.delete(key);
    differences.set(key, difference);
    if (differences.size > MAX_DIFFERENCES) differences.delete(differences.keys().next().value!);
    return difference;
  }

  #repair(difference: Difference): void {
    const { turn: { now }, settings, table, repair } = this.#parts;
    const costMs = pushPullIntervalMs(table.size, settings.pushPullIntervalMs) /
      REPAIRS_PER_INTERVAL;
    if (this.#refilledAt - now > (BURST - 1) * costMs || !repair(difference.peer)) return;
    this.#refilledAt = Math.max(this.#refilledAt, now) + costMs;
    difference.repairAt = now + settings.probeIntervalMs * BACKOFF ** difference.repairs++;
  }

  #arm(): void {
    if (this.#isArmed) return;
    const { turn, settings, self } = this.#parts;
    this.#isArmed = true;
    turn.timers.set(turn.now + SETTLE_ROUNDS * settings.gossipIntervalMs, () => {
      if (this.#hasChanged) this.#pingAfter(self.name, MAX_SUCCESSORS);
      for (const peer of this.#differing) this.#ping(peer, () => {});
      this.#differing.clear();
      this.#hasChanged = this.#isArmed = false;
    });
  }

  // A successor that has crashed unnoticed neither passes updates on nor checks the next node.
  #pingAfter(name: string, attempts: number): void {
    const successor = attempts > 0 ? this.#parts.neighbours.beside(name, 1) : undefined;
    if (successor === undefined) return;
    this.#differing.delete(successor);
    this.#ping(successor, () => this.#pingAfter(successor.name, attempts - 1));
  }

  // Unlike a probe, this ping raises no suspicion.
  #ping(peer: Member, timedOut: () => void): void {
    const { turn, settings, self, dissemination, acks } = this.#parts;
    if (!this.#isEnabled || !acks.hasCapacity) return;
    const seqNo = acks.expectWithin(SETTLE_ROUNDS * settings.gossipIntervalMs, {
      turn,
      acked: (payload) => this.compare(peer, payload),
      timedOut,
    });
    dissemination.sendAlone(peer, [pingFrom(self, { seqNo, node: peer.name })]);
  }
}
