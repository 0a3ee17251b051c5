/**
 * Finds the replicas of earlier releases that no leader can match with its history.
 *
 * @module
 */
import type { Timeline } from "../../../cluster/store/core/timelines.ts";
import type { ReplicaModel } from "./journal_model.ts";

/** Compares replicas without timelines with the epochs that their partitions' first timelines list. */
export class ForgottenEpochs {
  /** The listed epochs, by partition and by the id of a first timeline. A failover can make several. */
  readonly #listed = new Map<number, Map<string, readonly number[]>>();
  readonly #unmatched = new Set<string>();

  /** A journal has recorded a timeline. */
  began(partition: number, { id, parent, fork, earlier = [] }: Timeline): void {
    if (parent !== "") return;
    const listed = this.#listed.get(partition) ?? new Map();
    this.#listed.set(partition, listed.set(id, [...earlier, fork].map(({ epoch }) => epoch)));
  }

  /** A member has deleted or emptied a replica. */
  erased(member: string, partition: number, replica: ReplicaModel): void {
    const isForgotten = this.#listed.get(partition)?.values()
      .some((epochs) => !epochs.some((epoch) => replica.epochs.has(epoch)));
    if (isForgotten && !replica.hasTimeline) this.#unmatched.add(`${partition} ${member}`);
  }

  /** Whether a member has erased a replica without timelines, of which a leader knew no epoch. */
  wasUnmatched(member: string, partition: number): boolean {
    return this.#unmatched.has(`${partition} ${member}`);
  }
}
