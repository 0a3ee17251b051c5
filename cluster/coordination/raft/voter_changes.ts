import type { Clock } from "../../../kit/clock.ts";
import type { Logger } from "../../../kit/logger.ts";
import type { RaftNode } from "../../../raft/mod.ts";
import type { Evict, Outcome } from "../core/commands.ts";
import { hasClosed } from "../core/bootstrap/kept_votes.ts";
import { nextVoterChange, type RaftPeer, type VoterChange } from "../core/bootstrap/voters.ts";
import { type MemberId, memberOf, type State } from "../core/state.ts";
import { memberOfRaftId, raftId } from "./raft_id.ts";

/** What {@link VoterReconciler} needs. */
export interface VoterReconcilerOptions {
  readonly node: RaftNode<Outcome>;
  readonly state: () => State;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A learner that lags by at most this many entries can be promoted. */
const MAX_LAG_ENTRIES = 64;

/** Reconciles the Raft configuration with the cluster's members, one change at a time. */
export class VoterReconciler {
  readonly #options: VoterReconcilerOptions;
  /** Pending admissions. */
  #waiting: {
    readonly id: string;
    readonly addr: string;
    readonly done: (in_: boolean) => void;
  }[] = [];
  #changing = false;
  /** The member list that last needed no change. Reset when the configuration changes. */
  #settled: State["members"] | undefined;
  /**
   * The voters that had closed when their eviction was proposed. A successor that does not know them
   * removes them when the next voter closes.
   */
  readonly #retired = new Set<string>();

  constructor(options: VoterReconcilerOptions) {
    this.#options = options;
    options.node.events.addEventListener("config", ({ detail: { config } }) => {
      this.#settled = undefined;
      for (const id of this.#retired) if (!config.voters.includes(id)) this.#retired.delete(id);
    });
  }

  /** Whether a member that has left is still a learner, which a coming change removes. */
  get hasDepartedLearner(): boolean {
    const { node, state } = this.#options;
    return node.status.config.learners.some((id) => !memberOf(state(), memberOfRaftId(id)));
  }

  /** Adds a learner. Concurrent admissions share one configuration change. */
  async admit(member: MemberId, addr: string): Promise<boolean> {
    const { node, state } = this.#options;
    const id = raftId(member, state().cluster);
    const { config } = node.status;
    const known = config.addresses.find(([one]) => one === id);
    if (known?.[1] === addr) return true;
    return await new Promise((done) => {
      this.#waiting.push({ id, addr, done });
      this.tick();
    });
  }

  /** Precedes an eviction, after which a member that had closed counts as one that has left. */
  evicting(member: MemberId): void {
    const { node, state } = this.#options;
    const id = node.status.config.voters.find((id) => memberOfRaftId(id) === member);
    if (id !== undefined && hasClosed(memberOf(state(), member))) this.#retired.add(id);
  }

  /** Whether a member must stay for its vote, since an evicted member deletes its log. */
  async keeps({ member, reason }: Evict): Promise<boolean> {
    if (reason !== "left") return reason === "removed" && await this.#needs(member);
    // No member took over its vote, and with persistence a lost quorum needs manual recovery.
    const { node, state } = this.#options;
    return memberOf(state(), member)?.disk !== undefined &&
      node.status.config.voters.some((id) => memberOfRaftId(id) === member);
  }

  /**
   * Whether the responding quorum depends on a member that is down, which means that it is
   * returning.
   */
  async #needs(member: MemberId): Promise<boolean> {
    const { node, state } = this.#options;
    const { lastIndex } = node.status;
    await node.barrier();
    const record = memberOf(state(), member);
    if (record === undefined || record.session !== undefined) return false;
    const { config: { voters }, peers, id: own } = node.status;
    const others = [own, ...peers.filter(({ match }) => match > lastIndex).map(({ id }) => id)]
      .filter((id) => voters.includes(id)).map(memberOfRaftId)
      .filter((one) => one !== member && memberOf(state(), one) !== undefined);
    return new Set(others).size <= voters.length / 2;
  }

  /** Makes the next change, if there is one to make. */
  tick(): void {
    const isSettled = this.#waiting.length === 0 && this.#settled === this.#options.state().members;
    if (!this.#changing && !isSettled) void this.#change();
  }

  async #change(): Promise<void> {
    const { node, logger } = this.#options;
    this.#changing = true;
    const admitted = this.#waiting;
    this.#waiting = [];
    try {
      if (admitted.length > 0) {
        await node.changeMembership(
          admitted.map(({ id, addr }) => ({ type: "addLearner", id, address: addr })),
        );
        for (const { done } of admitted) done(true);
      } else await this.#reconcile();
    } catch (error) {
      logger.debug("the Raft configuration change failed", { error });
      for (const { done } of admitted) done(false);
    } finally {
      this.#changing = false;
    }
    if (this.#waiting.length > 0) this.tick();
  }

  async #reconcile(): Promise<void> {
    const { node } = this.#options;
    const { status } = node;
    if (status.role !== "leader") return;
    const raftPeers = this.#raftPeers();
    const own = raftPeers.find(({ id }) => id === status.id);
    const others = raftPeers.filter(({ id, votes, stays }) => id !== status.id && votes && stays)
      .sort((a, b) => +a.onProbation - +b.onProbation);
    // Only to a member that stays: leaving members would pass leadership around forever.
    const successor = others.find(({ ready }) => ready) ?? others[0];
    if (own?.leaving && successor !== undefined) return await node.transferLeadership(successor.id);
    const unreached = [...this.#moved(), ...this.#missing()];
    if (unreached.length > 0) return void await node.changeMembership(unreached);
    const change = nextVoterChange(raftPeers, status.id);
    if (change === undefined) {
      if (raftPeers.every(({ ready }) => ready)) this.#settled = this.#options.state().members;
      return;
    }
    const changes = changesOf(change, raftPeers, new Map(status.config.addresses));
    if (changes.length > 0) {
      await node.changeMembership(changes, { expectedConfigIndex: status.configIndex });
    }
  }

  /** Members whose address differs from the configuration. */
  #moved(): Parameters<RaftNode["changeMembership"]>[0] {
    const { config } = this.#options.node.status;
    return config.addresses.flatMap(([id, address]) => {
      const record = memberOf(this.#options.state(), memberOfRaftId(id));
      if (record?.session === undefined || record.addr === address) return [];
      const type = config.voters.includes(id) ? "addVoter" : "addLearner";
      return [{ type, id, address: record.addr } as const];
    });
  }

  /** Members that returned while they were being removed from the group. */
  #missing(): Parameters<RaftNode["changeMembership"]>[0] {
    const { cluster, members } = this.#options.state();
    const known = new Set(
      this.#options.node.status.config.addresses.map(([id]) => memberOfRaftId(id)),
    );
    return members.filter(({ id, session }) => session !== undefined && !known.has(id))
      .map(({ id, addr }) => ({ type: "addLearner", id: raftId(id, cluster), address: addr }));
  }

  #raftPeers(): readonly RaftPeer[] {
    const { node, state } = this.#options;
    const { config, commitIndex, peers, id: own } = node.status;
    const matches = new Map(peers.map(({ id, match }) => [id, match]));
    return [...config.voters, ...config.learners].map((id) => {
      const record = memberOf(state(), memberOfRaftId(id));
      const heard = record?.session !== undefined;
      return {
        id,
        votes: config.voters.includes(id),
        stays: heard && record.leaving === undefined,
        ready: id === own || (matches.get(id) ?? 0) + MAX_LAG_ENTRIES >= commitIndex,
        leaving: record === undefined ? this.#retired.has(id) : record.leaving !== undefined,
        keepsVote: record?.keepsVote === true,
        gone: record === undefined,
        zone: record?.zone,
        onProbation: record?.onProbation === true,
      };
    });
  }
}

function changesOf(
  { promote, demote, remove }: VoterChange,
  raftPeers: readonly RaftPeer[],
  addrs: ReadonlyMap<string, string>,
): Parameters<RaftNode["changeMembership"]>[0] {
  const isGone = (id: string) => raftPeers.find((peer) => peer.id === id)?.gone === true;
  return [
    ...promote.map((id) => ({ type: "addVoter", id, address: addrs.get(id)! }) as const),
    ...demote.map((id) =>
      isGone(id)
        ? { type: "remove", id } as const
        : { type: "addLearner", id, address: addrs.get(id)! } as const
    ),
    ...remove.map((id) => ({ type: "remove", id }) as const),
  ];
}
