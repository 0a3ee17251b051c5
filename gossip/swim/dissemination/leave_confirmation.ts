import type { Address } from "../../strategy.ts";
import { ALIVE, isPeer, type Member, SUSPECT } from "../members/member.ts";
import type { MemberTable } from "../members/member_table.ts";
import type { Self } from "../members/self.ts";
import type { PushNodeState } from "../messages.ts";
import type { SwimSettings } from "../options.ts";
import type { Timer } from "../timers.ts";
import type { Turn } from "../turn.ts";

/** A peer merges a request after its response, so only the second may show the leave. A third survives a stale connection. */
const MAX_ATTEMPTS = 3;

/** Dependencies of {@link LeaveConfirmation}. */
export interface LeaveConfirmationOptions {
  readonly turn: Turn;
  readonly settings: SwimSettings;
  readonly self: Self;
  readonly table: MemberTable;
  /** Starts a push/pull. `ended` gets the merged entries of the response, or `undefined` after a failure. */
  readonly pushPull: (
    to: Address,
    ended: (nodes: readonly PushNodeState[] | undefined) => void,
  ) => void;
}

/**
 * Makes sure that a peer which stays knows of this node's leave. A packet that was sent proves
 * nothing, and a leaving peer still acknowledges pings. The response to a push/pull shows both what
 * the peer knows and whether it is leaving, in every release and in memberlist.
 */
export class LeaveConfirmation {
  readonly #parts: LeaveConfirmationOptions;
  readonly #attempts = new Map<string, number>();
  readonly #asked = new Set<string>();
  #timer: Timer | undefined;
  #isConfirmed = false;
  #isStopped = false;

  constructor(options: LeaveConfirmationOptions) {
    this.#parts = options;
  }

  /** Whether a peer has confirmed the leave, or each has left or is unreachable. */
  get isOver(): boolean {
    return this.#isConfirmed ||
      !this.#parts.table.list.some((one) => this.#isCandidate(one) || this.#isAwaited(one));
  }

  /** Asks one more peer, and another after each gossip interval without a confirmation. */
  ask(): void {
    const { turn, settings, table, pushPull } = this.#parts;
    if (this.#isStopped) return;
    turn.timers.cancel(this.#timer);
    this.#timer = turn.timers.set(turn.now + settings.gossipIntervalMs, () => this.ask());
    const candidates = table.list.filter((one) => this.#isCandidate(one));
    const alive = candidates.filter(({ state }) => state === ALIVE);
    const best = alive.length > 0 ? alive : candidates;
    const peer = best[Math.floor(turn.random() * best.length)];
    if (peer === undefined) return;
    const { name } = peer;
    this.#asked.add(name);
    this.#attempts.set(name, (this.#attempts.get(name) ?? 0) + 1);
    pushPull(peer.address, (nodes) => {
      this.#asked.delete(name);
      this.#isConfirmed ||= nodes !== undefined && this.#confirms(name, nodes);
      if (this.#isConfirmed) this.stop();
      else this.ask();
    });
  }

  /** Starts no further exchange. */
  stop(): void {
    this.#isStopped = true;
    this.#parts.turn.timers.cancel(this.#timer);
  }

  #confirms(peer: string, nodes: readonly PushNodeState[]): boolean {
    const lists = (name: string) =>
      nodes.some((one) => one.name === name && (one.state === ALIVE || one.state === SUSPECT));
    return lists(peer) && !lists(this.#parts.self.name);
  }

  #isCandidate({ name, state }: Member): boolean {
    return isPeer(state) && name !== this.#parts.self.name && !this.#asked.has(name) &&
      (this.#attempts.get(name) ?? 0) < MAX_ATTEMPTS;
  }

  #isAwaited({ name, state }: Member): boolean {
    return isPeer(state) && this.#asked.has(name);
  }
}
