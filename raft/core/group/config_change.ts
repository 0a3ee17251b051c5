import { addressProblem, frozenConfig, idProblem, isJoint } from "./config.ts";
import type { ConfigChange, MemberChange } from "../contract.ts";
import type { ClusterConfig, Index, NodeId } from "../entry.ts";

/** The resulting configuration, or the reason the change is invalid. */
export type ConfigResult =
  | { readonly ok: true; readonly config: ClusterConfig }
  | { readonly ok: false; readonly detail: string };

/**
 * Returns the configuration that results from a membership change.
 *
 * - A simple change adds or removes at most one voter. Learners and addresses are unrestricted.
 * - A joint change keeps the old voters as the outgoing half. A demoted voter waits in
 *   `learnersNext`, because no node is both voter and learner.
 * - `leaveJoint` is the only legal change while joint, and is illegal otherwise.
 */
export function changedConfig(config: ClusterConfig, change: ConfigChange): ConfigResult {
  if (change.type === "leaveJoint") {
    return isJoint(config)
      ? { ok: true, config: afterLeaveJoint(config) }
      : illegal("the configuration is not joint");
  }
  if (isJoint(config)) return illegal("the configuration is joint: only leaving it is possible");
  if (change.changes.length === 0) return illegal("the list of changes is empty");
  for (const { id, ...rest } of change.changes) {
    const problem = idProblem(id) ??
      (rest.type === "remove" ? undefined : addressProblem(rest.address));
    if (problem !== undefined) return illegal(problem);
    if (rest.type !== "remove" && rest.address === "") return illegal(`${id} has no address`);
  }
  const joint = change.transition !== "auto";
  const simple = joint ? undefined : changedMembers(config, change.changes, []);
  const moved = simple === undefined ? 0 : difference(config.voters, simple.voters);
  if (simple !== undefined && moved <= 1) {
    return simple.voters.length === 0
      ? illegal("at least one voter is required")
      : { ok: true, config: simple };
  }
  if (config.voters.length === 0) return illegal("there are no voters yet");
  const entered = changedMembers(config, change.changes, config.voters);
  if (entered.voters.length === 0) return illegal("at least one voter is required");
  return {
    ok: true,
    config: frozenConfig({ ...entered, autoLeave: change.transition !== "explicit" }),
  };
}

/** Returns the configuration that results from leaving a joint one. */
export function afterLeaveJoint(config: ClusterConfig): ClusterConfig {
  const learners = [...config.learners, ...config.learnersNext].sort();
  const stays = new Set([...config.voters, ...learners]);
  return frozenConfig({
    voters: config.voters,
    votersOutgoing: [],
    learners,
    learnersNext: [],
    autoLeave: false,
    addresses: config.addresses.filter(([id]) => stays.has(id)),
  });
}

function changedMembers(
  config: ClusterConfig,
  changes: readonly MemberChange[],
  outgoing: readonly NodeId[],
): ClusterConfig {
  const voters = new Set(config.voters);
  const learners = new Set(config.learners);
  const learnersNext = new Set<NodeId>();
  const addresses = new Map(config.addresses);
  const leaving = new Set(outgoing);
  for (const change of changes) {
    const { id } = change;
    voters.delete(id);
    learners.delete(id);
    learnersNext.delete(id);
    if (change.type === "remove") {
      if (!leaving.has(id)) addresses.delete(id);
      continue;
    }
    addresses.set(id, change.address);
    if (change.type === "addVoter") voters.add(id);
    else if (leaving.has(id)) learnersNext.add(id);
    else learners.add(id);
  }
  return frozenConfig({
    voters: [...voters].sort(),
    votersOutgoing: [...outgoing],
    learners: [...learners].sort(),
    learnersNext: [...learnersNext].sort(),
    autoLeave: false,
    addresses: [...addresses].sort(([a], [b]) => a < b ? -1 : a > b ? 1 : 0),
  });
}

function difference(a: readonly NodeId[], b: readonly NodeId[]): number {
  return a.filter((id) => !b.includes(id)).length + b.filter((id) => !a.includes(id)).length;
}

function illegal(detail: string): ConfigResult {
  return { ok: false, detail };
}

/** A configuration and its log index. */
export interface IndexedConfig {
  readonly index: Index;
  readonly config: ClusterConfig;
}

/**
 * The log's configurations in index order, starting with its base configuration. The latest takes
 * effect on append, and truncation restores the previous one (thesis §4.1).
 */
export class ConfigHistory {
  #history: IndexedConfig[];

  /** `base` is the snapshot's configuration, or the empty one. */
  constructor(base: IndexedConfig) {
    this.#history = [base];
  }

  /** The active configuration. */
  get latest(): IndexedConfig {
    return this.#history[this.#history.length - 1]!;
  }

  /** Returns the configuration as of `index`, or the oldest one retained. */
  at(index: Index): IndexedConfig {
    for (let i = this.#history.length - 1; i > 0; i--) {
      if (this.#history[i]!.index <= index) return this.#history[i]!;
    }
    return this.#history[0]!;
  }

  /** Activates a configuration. */
  push(indexed: IndexedConfig): void {
    this.#history.push(indexed);
  }

  /** Rolls back configurations at or after `from`, always keeping the base. */
  truncate(from: Index): void {
    let { length } = this.#history;
    while (length > 1 && this.#history[length - 1]!.index >= from) length--;
    this.#history.length = length;
  }

  /** Drops configurations superseded at or before `through`. */
  compact(through: Index): void {
    while (this.#history.length > 1 && this.#history[1]!.index <= through) this.#history.shift();
  }

  /** Restarts the history from a snapshot. */
  reset(base: IndexedConfig): void {
    this.#history = [base];
  }
}
