/**
 * Connects {@link Abstention} to a Raft node.
 *
 * @module
 */
import type { Clock } from "../../../kit/clock.ts";
import type { Message } from "../../../raft/core/message.ts";
import type { RaftNode } from "../../../raft/mod.ts";
import type { Outcome } from "../core/commands.ts";
import {
  Abstention,
  type LogSummary,
  type Peer,
  type Standoff,
} from "../core/bootstrap/abstention.ts";
import { BOOTSTRAP_TIMES } from "../core/bootstrap/contract.ts";
import type { Timing } from "../core/timing.ts";

/** Keeps one node out of the elections in which it abstains. */
export class ElectionGuard {
  readonly #core: Abstention;
  readonly #node: RaftNode<Outcome>;
  readonly #clock: Clock;
  #cancel: (() => void) | undefined;

  constructor(node: RaftNode<Outcome>, clock: Clock, timing: Timing) {
    this.#core = new Abstention(timing);
    this.#node = node;
    this.#clock = clock;
    node.events.addEventListener("role", ({ detail }) => {
      if (detail.leader !== undefined) this.listen(0);
    });
  }

  /** The peers that have sent a hello lately, also those that this log does not know. */
  get peers(): readonly { readonly name: string; readonly addr: string }[] {
    return this.#core.peers(this.#clock.now());
  }

  standoff(own: LogSummary): Standoff | undefined {
    return this.#core.standoff(own, this.#clock.now());
  }

  /** See {@link Abstention.listen}. */
  listen(forMs: number): void {
    this.#core.listen(this.#clock.now() + forMs);
    this.#postpone();
  }

  /**
   * Listens for a second, after which a sole voter campaigns. No other voter can stop that one, so it
   * takes another second if a peer is slow to respond. No restart is exempt: a restored machine has
   * the files and the clock of one that has just closed, and does not know who has joined since.
   *
   * @param hasSlowProbe Whether this member still waits for such a response.
   */
  start(hasSlowProbe: () => boolean): void {
    const { initialDelayMs, responseTtlMs } = BOOTSTRAP_TIMES;
    const end = () => {
      this.listen(0);
      if (this.#waitMs(0) === 0) this.#node.campaign();
    };
    this.listen(this.#isSoleVoter ? responseTtlMs : initialDelayMs);
    if (!this.#isSoleVoter) return;
    this.#cancel = this.#clock.setTimer(initialDelayMs, () => {
      if (hasSlowProbe()) this.#cancel = this.#clock.setTimer(responseTtlMs - initialDelayMs, end);
      else end();
    });
  }

  close(): void {
    this.#cancel?.();
  }

  observe(own: LogSummary, peer: Peer): void {
    const effects = this.#core.observe(own, peer, this.#clock.now());
    this.#postpone();
    if (effects.includes("campaign")) this.#node.campaign();
  }

  forget(name: string): void {
    this.#core.forget(name);
    this.#postpone();
  }

  /** Whether the node may process a message. A leader that hands over has every commit. */
  accepts(message: Message): boolean {
    const isRequest = message.type === "vote";
    if (isRequest ? message.transfer : message.type !== "voteReply") return true;
    return this.#waitMs(isRequest ? message.lastIndex : 0) === 0;
  }

  /**
   * A sole voter elects itself without any message. Other voters postpone only while they listen,
   * since no hello follows when a leader has made up their lag.
   */
  #postpone(): void {
    this.#node.postponeElection(this.#waitMs(this.#isSoleVoter ? 0 : Infinity));
  }

  get #isSoleVoter(): boolean {
    const { id, config: { voters } } = this.#node.status;
    return voters.length === 1 && voters[0] === id;
  }

  /** A member that has the commits leaves it to Raft to reject a candidate that lacks them. */
  #waitMs(candidateIndex: number): number {
    const index = Math.max(candidateIndex, this.#node.status.lastIndex);
    return this.#core.waitMs(index, this.#clock.now());
  }
}
