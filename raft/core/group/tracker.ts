import { Inflights } from "./inflights.ts";
import { Progress } from "./progress.ts";
import { majorityValue } from "./quorum.ts";
import { isMember, membersOf } from "./config.ts";
import type { ClusterConfig, Index, NodeId } from "../entry.ts";
import type { RaftSettings } from "../options.ts";

/** A progress field over which a quorum is computed. */
export type QuorumField = "match" | "ackedRound" | "contactAt";

/** The leader's progress records for all members, in ID order. */
export class Tracker {
  readonly #self: NodeId;
  readonly #settings: RaftSettings;
  readonly #byId = new Map<NodeId, Progress>();
  #peers: Progress[] = [];
  #incoming: Progress[] = [];
  #outgoing: Progress[] = [];
  #scratch: number[] = [];

  /** The tracker is empty until {@link adopt}. */
  constructor(self: NodeId, settings: RaftSettings) {
    this.#self = self;
    this.#settings = settings;
  }

  /** All other members, including departing ones. */
  get peers(): readonly Progress[] {
    return this.#peers;
  }

  of(id: NodeId): Progress | undefined {
    return this.#byId.get(id);
  }

  /** Whether this node is the only voter. */
  get isSoleVoter(): boolean {
    return this.#incoming.every((p) => p.id === this.#self) &&
      this.#outgoing.every((p) => p.id === this.#self) && this.#incoming.length > 0;
  }

  /**
   * Applies a configuration. Existing members keep their progress. New members are probed at `next`
   * and count as recently active, so CheckQuorum does not depose the leader. Removed members are
   * tracked until `departBy` at most. A re-added member starts over, since its storage may be new.
   */
  adopt(config: ClusterConfig, index: Index, next: Index, now: number, departBy: number): void {
    for (const id of membersOf(config)) {
      const known = this.#byId.get(id);
      if (known !== undefined && known.departedAt === 0) continue;
      const p = new Progress(id, next, now, this.#inflights());
      p.isActive = true;
      this.#byId.set(id, p);
    }
    for (const [id, p] of this.#byId) {
      if (isMember(config, id) || p.departedAt > 0) continue;
      if (id === this.#self) {
        this.#byId.delete(id);
        continue;
      }
      p.departedAt = index;
      p.departBy = departBy;
    }
    this.#order();
    this.#incoming = config.voters.map((id) => this.#byId.get(id)!);
    this.#outgoing = config.votersOutgoing.map((id) => this.#byId.get(id)!);
  }

  /** Resets all progress for a new term. */
  begin(config: ClusterConfig, next: Index, now: number): void {
    this.#byId.clear();
    this.adopt(config, 0, next, now, Infinity);
    for (const p of this.#byId.values()) p.isActive = false;
  }

  /** Stops tracking a removed member. */
  drop(id: NodeId): void {
    this.#byId.delete(id);
    this.#order();
  }

  /** Returns the highest value reached by a majority (of each half while joint). */
  quorum(field: QuorumField): number {
    const incoming = this.#majority(this.#incoming, field);
    if (this.#outgoing.length === 0) return incoming;
    return Math.min(incoming, this.#majority(this.#outgoing, field));
  }

  #majority(half: readonly Progress[], field: QuorumField): number {
    const scratch = this.#scratch;
    for (let i = 0; i < half.length; i++) scratch[i] = half[i]![field];
    return majorityValue(scratch, half.length);
  }

  #order(): void {
    this.#peers = [...this.#byId.values()].filter((p) => p.id !== this.#self)
      .sort((a, b) => a.id < b.id ? -1 : 1);
  }

  #inflights(): Inflights {
    return new Inflights(this.#settings.maxInflightMessages, this.#settings.maxInflightBytes);
  }
}
