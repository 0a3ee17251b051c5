import { isMember } from "../../../raft/core/group/config.ts";
import type { ClusterConfig, Index, NodeId } from "../../../raft/core/entry.ts";
import type { RaftStatus } from "../../../raft/core/status.ts";
import type { Environment } from "./process/machine.ts";
import type { RaftProcess } from "./process/raft_process.ts";

/** A change that a leader has appended. */
interface AppendedChange {
  /** The leader. */
  readonly id: NodeId;
  /** Whether any link is partitioned. */
  readonly isPartitioned: boolean;
  readonly before: ClusterConfig;
  readonly after: ClusterConfig;
}

/** Tracks the configurations that one process adopts. */
export class Changes {
  #before: { readonly config: ClusterConfig; readonly index: Index };
  readonly #world: Environment;

  /** Starts from the recovered configuration. */
  constructor({ config, configIndex }: RaftStatus, world: Environment) {
    this.#before = { config, index: configIndex };
    this.#world = world;
  }

  /** Handles a newly active configuration. */
  changed(
    { config, index }: { readonly config: ClusterConfig; readonly index: Index },
    { id, status: { term, role }, machine, issued }: RaftProcess,
  ): void {
    const { storageIds, count, isPartitioned } = this.#world;
    const before = this.#before;
    this.#before = { config, index };
    machine.storages.changed(config, index, storageIds);
    if (role !== "leader") return;
    const change = { id, isPartitioned: isPartitioned(), before: before.config, after: config };
    for (const situation of changeSituations(change)) count(situation);
    const isOlder = (issued.term(before.index) ?? term) < term;
    if (before.config.autoLeave && !config.autoLeave && isOlder) count("auto-leave retried");
  }
}

/** Returns the coverage situations that a configuration change reaches. */
function changeSituations({ id, isPartitioned, before, after }: AppendedChange): string[] {
  const votes = (config: ClusterConfig, node: NodeId): boolean => config.voters.includes(node);
  const gone = before.voters.filter((node) => !votes(after, node));
  const stays = (node: NodeId): boolean =>
    after.learners.includes(node) || after.learnersNext.includes(node);
  const situations: string[] = [];
  if (isPartitioned) situations.push("group changed during a partition");
  for (const node of gone) {
    const who = node === id ? "leader" : "member";
    situations.push(`${who} ${stays(node) ? "demoted" : "removed"}`);
  }
  const isNew = after.voters.some((node) => !isMember(before, node));
  if (isNew && gone.some((node) => !stays(node))) situations.push("member replaced");
  return situations;
}
