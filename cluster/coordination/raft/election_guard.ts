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
import { type StartStatus, StartWait, TICK_MS } from "../core/bootstrap/start_wait.ts";
import type { Timing } from "../core/timing.ts";

/** Keeps one node out of the elections in which it abstains. */
export class ElectionGuard {
  readonly #core: Abstention;
  readonly #node: RaftNode<Outcome>;
  readonly #clock: Clock;
  readonly #mayElect: () => boolean;
  #cancel: (() => void) | undefined;

  /** @param mayElect Whether the member may take part in any election now. */
  constructor(node: RaftNode<Outcome>, clock: Clock, timing: Timing, mayElect: () => boolean) {
    this.#mayElect = mayElect;
    this.#core = new Abstention(timing);
    this.#node = node;
    this.#clock = clock;
    node.events.addEventListener("role", ({ detail }) => {
      if (detail.leader === undefined) return;
      this.#cancel?.();
      this.listen(0);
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
   * Takes part in no election until the {@link StartWait} ends, when a sole voter campaigns.
   *
   * @param observe Gives what the member's probes show now.
   * @param warn Called if the wait ends although the member's port is still closed.
   */
  start(observe: () => Omit<StartStatus, "isSoleVoter">, warn: () => void): void {
    const wait = new StartWait();
    const tick = (): void => {
      const status = { ...observe(), isSoleVoter: this.#isSoleVoter };
      const mayElect = this.#mayElect();
      if (!wait.tick(status) || !mayElect) {
        return void (this.#cancel = this.#clock.setTimer(TICK_MS, tick));
      }
      if (status.isPortClosed) warn();
      this.listen(0);
      if (status.isSoleVoter && this.#waitMs(0) === 0) this.#node.campaign();
    };
    this.listen(Infinity);
    this.#cancel = this.#clock.setTimer(TICK_MS, tick);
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
    if (!isRequest && message.type !== "voteReply") return true;
    if (!this.#mayElect()) return false;
    if (isRequest && message.transfer) return true;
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
