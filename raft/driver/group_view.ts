/**
 * The role, leader and configuration last reported by the core.
 *
 * @module
 */
import { isJoint } from "../core/group/config.ts";
import type { RaftEffect } from "../core/contract.ts";
import type { ClusterConfig, Index, NodeId, Term } from "../core/entry.ts";
import type { LeaderHint } from "../errors.ts";
import type { RaftNodeStatus } from "../node/node_status.ts";
import type { RaftStatus } from "../core/status.ts";

/** A node's local view of its group. */
export class GroupView {
  readonly #self: NodeId;
  role: RaftNodeStatus["role"] = "follower";
  term: Term;
  leader: NodeId | undefined;
  /** The active configuration. */
  config: ClusterConfig;
  configIndex: Index;
  configCommitted: boolean;
  addresses: ReadonlyMap<NodeId, string>;
  /** The index of the latest non-joint configuration known to be committed. */
  stableConfigIndex: Index = 0;
  #waiters: { readonly from: Index; readonly resolve: () => void }[] = [];

  constructor(initial: RaftStatus) {
    this.#self = initial.id;
    this.term = initial.term;
    this.config = initial.config;
    this.configIndex = initial.configIndex;
    this.configCommitted = initial.isConfigCommitted;
    this.addresses = new Map(initial.config.addresses);
  }

  /** The leader, if known. It may be this node. */
  get knownLeader(): LeaderHint | undefined {
    const id = this.leader;
    return id === undefined || (id === this.#self && this.role !== "leader")
      ? undefined
      : Object.freeze({ id, address: this.addresses.get(id) });
  }

  /** The leader, if known to be another node. */
  get hint(): LeaderHint | undefined {
    return this.leader === this.#self ? undefined : this.knownLeader;
  }

  /** Records a change of role, term or leader. */
  changeRole({ role, term, leader }: Extract<RaftEffect, { type: "role" }>): void {
    this.role = role;
    this.term = term;
    this.leader = leader;
  }

  /** Records a new or newly committed configuration. */
  changeConfig({ config, index, committed }: Extract<RaftEffect, { type: "config" }>): void {
    this.config = config;
    this.configIndex = index;
    this.configCommitted = committed;
    this.addresses = new Map(config.addresses);
    if (!committed || isJoint(config)) return;
    this.stableConfigIndex = index;
    const waiters = this.#waiters;
    this.#waiters = waiters.filter(({ from }) => index < from);
    for (const { from, resolve } of waiters) if (index >= from) resolve();
  }

  /**
   * Calls back when {@link stableConfigIndex} reaches `from` or the node stops. Returns a cancel
   * function.
   */
  whenConfigStable(from: Index, resolve: () => void): () => void {
    const waiter = { from, resolve };
    this.#waiters.push(waiter);
    return () => {
      this.#waiters = this.#waiters.filter((other) => other !== waiter);
    };
  }

  /** Marks the node as stopped and releases waiters. */
  end(role: "halted" | "closed"): void {
    this.role = role;
    if (role === "halted") this.leader = undefined;
    for (const { resolve } of this.#waiters.splice(0)) resolve();
  }
}
