import type { State } from "../../coordination/core/state.ts";
import { VERSIONS_PER_SECOND } from "../../coordination/core/versions.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import type { Replicas } from "./replicas.ts";

/**
 * Raises the cluster's version above the epochs that this member's replicas saw in an earlier
 * generation, and ends a leadership that an epoch of another history has fenced. Such a replica could
 * otherwise neither lead nor follow.
 */
export class InheritedEpochs {
  readonly #context: MemberContext;
  readonly #replicas: Replicas;
  /** The cluster and the incarnation for which {@link InheritedEpochs.update} has last looked. */
  #membership = "";
  #highest = 0;
  /** The highest epoch of another history that this member has asked the cluster to pass. */
  #foreign = 0;

  constructor(context: MemberContext, replicas: Replicas) {
    this.#context = context;
    this.#replicas = replicas;
  }

  /** Whether every leader that is appointed after this state outranks them. */
  arePassedIn({ version }: State): boolean {
    return version >= this.#highest;
  }

  /** Applies a state, after the replicas that it does not need have been dropped. */
  update(state: State): void {
    this.#advance(state);
    this.#passForeign(state);
    this.#resignFenced(state);
  }

  /** A restored member may have led this one's replicas with versions that it had skipped to. */
  #passForeign(state: State): void {
    let epoch = 0;
    for (const { replica } of this.#replicas.all.values()) epoch = Math.max(epoch, replica.epoch);
    // An epoch that is only a little ahead is of a state that this member has yet to apply.
    const known = Math.max(state.version + VERSIONS_PER_SECOND, this.#highest, this.#foreign);
    if (epoch <= known) return;
    this.#foreign = epoch;
    this.#context.propose({ type: "advance", past: epoch + VERSIONS_PER_SECOND })
      .catch(() => {/* The member has closed. */});
  }

  /** The state would name the leader of any later epoch that it has issued itself. */
  #resignFenced({ partitions, version }: State): void {
    for (const [partition, { replica: { epoch } }] of this.#replicas.all) {
      const leaderEpoch = partitions[partition]?.leader?.epoch ?? Infinity;
      if (leaderEpoch < epoch && epoch <= version) this.#context.leaderships.resign(partition);
    }
  }

  #advance(state: State): void {
    const membership = `${state.cluster} ${this.#context.local.member}`;
    if (membership === this.#membership) return;
    this.#membership = membership;
    this.#highest = Math.max(0, ...this.#replicas.all.values().map(({ replica }) => replica.epoch));
    if (this.arePassedIn(state)) return;
    // A partition counts its fencing tokens up from its epoch.
    this.#context.propose({ type: "advance", past: this.#highest + VERSIONS_PER_SECOND })
      .catch(() => {/* The member has closed. */});
  }
}
