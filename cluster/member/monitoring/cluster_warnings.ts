/**
 * Logs the conditions of a cluster that an operator must act on, once each time they begin.
 *
 * @module
 */
import { describeShortfall } from "../../coordination/core/health/shortfall.ts";
import { changedPartitions } from "../../coordination/core/replicas/changed_partitions.ts";
import { describeDisplaced } from "../../coordination/core/replicas/displaced.ts";
import { describeRecovery } from "../../coordination/core/replicas/recovery.ts";
import type { State } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { describeUnwritable } from "./health.ts";
import { describeQuarantine } from "./peer_health.ts";

/** A cluster that is starting or restarting has two members for less than this. */
const TWO_MEMBERS_MS = 60_000;

/** Logs a warning when a condition that needs an operator begins. */
export class ClusterWarnings {
  readonly #context: Pick<MemberContext, "clock" | "logger" | "coordination" | "local">;
  #members: State["members"] = [];
  #partitions: State["partitions"] | undefined;
  #conditions: readonly (string | undefined)[] = [];
  #recovery: string | undefined;
  #twoMembers: string | undefined;
  #cancel: (() => void) | undefined;

  constructor(context: Pick<MemberContext, "clock" | "logger" | "coordination" | "local">) {
    this.#context = context;
  }

  update(state: State): void {
    this.#logLosses(state);
    this.#logRecovery(state);
    if (state.members === this.#members) return;
    this.#members = state.members;
    const { clock, logger, coordination, local } = this.#context;
    const own = state.members.find(({ id }) => id === local.member);
    const conditions = [
      describeUnwritable(state),
      describeShortfall(state),
      own && describeQuarantine(own),
    ];
    for (const text of conditions) {
      if (text !== undefined && !this.#conditions.includes(text)) logger.warn(text);
    }
    this.#conditions = conditions;
    const twoMembers = describeTwoMembers(state, coordination.name);
    if (twoMembers === this.#twoMembers) return;
    this.#twoMembers = twoMembers;
    this.#cancel?.();
    if (twoMembers === undefined) return;
    this.#cancel = clock.setTimer(TWO_MEMBERS_MS, () => logger.warn(twoMembers));
  }

  close(): void {
    this.#cancel?.();
  }

  #logRecovery(state: State): void {
    const text = describeDisplaced(state) ?? describeRecovery(state);
    if (text !== undefined && text !== this.#recovery) this.#context.logger.warn(text);
    this.#recovery = text;
  }

  #logLosses({ partitions: after }: State): void {
    const before = this.#partitions ?? after;
    this.#partitions = after;
    const partitions = changedPartitions(before, after).filter((id) =>
      after[id]!.lossVersion !== undefined && after[id]!.lossVersion !== before[id]?.lossVersion
    );
    if (partitions.length === 0) return;
    this.#context.logger.error(
      `${partitions.length} of ${after.length} partitions lost all in-sync replicas, so acknowledged writes may be gone: rebuild their data or restore a backup, and use persistence or more replicas`,
      { partitions },
    );
  }
}

/** Why the cluster would not survive the failure of one member, if that is because it has two. */
export function describeTwoMembers({ members }: State, strategy: string): string | undefined {
  if (strategy === "gossip" || strategy === "memory") return undefined;
  if (strategy === "raft" && members.length === 2) {
    return "this cluster has two members, so raft() cannot tolerate the failure of either: run a third member, or coordinate through postgres() or etcd() with minReplicas: 1";
  }
  const holders = members.filter(({ weight }) => weight > 0);
  return holders.length === 2 && members.some(({ minReplicas }) => minReplicas >= 2)
    ? "two members hold this cluster's data, so writes wait for minReplicas while either is down: run a third member with a weight, or set minReplicas: 1"
    : undefined;
}
