/**
 * What a member does to its copies when the table, a leader or the controller says so.
 *
 * @module
 */
import type { MemberId, PartitionRecord, Replica } from "../coordination/core/state.ts";
import type { Commits } from "./commits.ts";
import type { Copies } from "./copies.ts";
import type { Answer, Append, Fill, Piece } from "./core/change.ts";
import type { ReplicaQuery, ReplicaReport } from "../coordination/controller/replica_query.ts";
import { copyId } from "./tables.ts";

/** Options of {@link Following}. */
export interface FollowingOptions {
  readonly copies: Copies;
  readonly commits: Commits;
  readonly member: () => MemberId;
  readonly record: (partition: number) => PartitionRecord;
  /** Whether the application has what it keeps itself of a partition. */
  readonly isCarried: (partition: number, added: number) => boolean;
  readonly isFull: () => boolean;
}

/** Keeps the copies of one member as others say. */
export class Following {
  readonly #options: FollowingOptions;

  constructor(options: FollowingOptions) {
    this.#options = options;
  }

  /** Keeps what the table names, and deletes the rest. */
  keep(partition: number): void {
    const { copies } = this.#options;
    const record = this.#options.record(partition);
    const { stored, synced, behind, doubt, leader } = record;
    if (copies.get(partition)?.stored !== stored) copies.apply(["drop", partition]);
    const place = this.#own(synced);
    if (stored !== undefined && doubt === undefined) {
      if (place !== undefined) this.#hold(partition, place, record);
      // Until somebody leads, or fills it anew, an old copy may be the best that is left.
      else if (leader !== undefined && !this.#own(behind)) copies.apply(["drop", partition]);
    }
    const held = copies.get(partition);
    if (held === undefined) return;
    held.isSynced = place !== undefined && copyId(place) === held.id && held.copy.whole;
    held.isMissed = behind.length > 0;
  }

  /** Takes what a leader sends. */
  follow(partition: number, message: Append | Fill | Piece): Answer {
    const { copies, isFull, record } = this.#options;
    if (message.type === "fill") return this.#fill(partition, message);
    const held = copies.get(partition);
    if (held?.id !== message.to) return this.#gone(partition);
    const { copy } = held;
    if (message.type === "piece") return copy.piece(message);
    if (message.synced && !copy.whole) return this.#gone(partition);
    const answer = copy.receive(message);
    copies.forget(held);
    if (answer.type !== "has") return answer;
    const full = isFull();
    if (message.synced) return full ? { ...answer, full } : answer;
    return { ...answer, full, carried: this.#isCarried(partition) ? record(partition).number : 0 };
  }

  /** Says what it has, and refuses all earlier leaders from now on. */
  say({ partitions, reign }: ReplicaQuery): readonly ReplicaReport[] {
    return partitions.flatMap((partition) => {
      const held = this.#options.copies.get(partition);
      held?.copy.fence(reign);
      if (held?.copy.whole !== true) return [];
      const last = held.copy.markAt(held.copy.last);
      const isCarried = this.#isCarried(partition);
      return { partition, copy: held.id, last: [last.reign, last.position], isCarried };
    });
  }

  #hold(partition: number, place: Replica, record: PartitionRecord): void {
    const { copies, commits } = this.#options;
    const { number, stored = 0, chosen = 0, synced } = record;
    const id = copyId(place);
    const held = copies.get(partition);
    if (held?.id === id && held.copy.whole) return;
    if (held?.copy.whole === true && place.added <= chosen) {
      copies.apply(["rename", partition, id]);
    } else if (held === undefined && place.added < stored) {
      // Who held it when its first entry was about to be written has everything: nothing.
      copies.apply(["make", partition, id, stored, true]);
    } else {
      const table = { synced: synced.map(copyId), behind: [] };
      commits.add(partition, { type: "lost", copy: id, number }, table);
    }
  }

  /** Only a leader's filling makes a copy, never a table. */
  #fill(partition: number, fill: Fill): Answer {
    const { copies, record } = this.#options;
    const { stored, behind } = record(partition);
    const held = copies.get(partition);
    if (held !== undefined && (held.id === fill.to || held.copy.reign > fill.reign)) {
      return held.copy.fill(fill);
    }
    const place = this.#own(behind);
    if (stored === undefined || place === undefined || copyId(place) !== fill.to) {
      return this.#gone(partition);
    }
    copies.apply(["make", partition, fill.to, stored, false]);
    return copies.get(partition)!.copy.fill(fill);
  }

  #gone(partition: number): Answer {
    return { type: "gone", number: this.#options.record(partition).number };
  }

  #isCarried(partition: number): boolean {
    const { record, isCarried } = this.#options;
    const { synced, behind } = record(partition);
    return this.#own(synced) !== undefined || isCarried(partition, this.#own(behind)?.added ?? 0);
  }

  #own(replicas: readonly Replica[]): Replica | undefined {
    const own = this.#options.member();
    return replicas.find(({ member }) => member === own);
  }
}
