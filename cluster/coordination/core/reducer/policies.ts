/**
 * The rules that the policies of stores and queues share, and the reducer that reclaims them.
 *
 * A policy is reclaimed in three steps. A commit marks it, and from then on leaders refuse the writes
 * of its name until another commit has removed the mark. All leaders then report that they have no
 * data of that name. A last commit drops the policy, if it has been marked since before those reports.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import { type Declared, type Outcome, outdated, type ReclaimPolicies } from "../commands.ts";
import { hasFeature } from "../features.ts";
import { isPersistedStore, type PolicyRecord, type PolicyVersions, type State } from "../state.ts";
import type { StateDraft } from "./draft.ts";

/** The number of records of each kind. */
export const MAX_POLICIES = 1_024;
/** As `Declared.declaredVersion`: the declaration is new, and its commit gives it a version. */
export const NEW_DECLARATION = 0;
/** The lowest version of a declaration. It restores a policy only where there is none. */
export const OLDEST_DECLARATION = 1;

/** Whether a record changes nothing about its store or queue, apart from a pause. */
export function hasDefaultPolicy(record: PolicyRecord): boolean {
  return "policy" in record
    ? Object.keys(record.policy).length === 0
    : !record.evict && record.maxBytes === undefined && record.persist === undefined;
}

/** The latest declaration that a record satisfies: 0 for none, and all for that of an earlier release. */
export function policyVersionOf(record: PolicyRecord | undefined): number {
  return record?.declaredVersion ??
    (record === undefined || hasDefaultPolicy(record) ? 0 : Infinity);
}

/** Why a record is never reclaimed, if that is so. */
export function whyKept(record: PolicyRecord): "paused" | "persist" | "earlierRelease" | undefined {
  if ("policy" in record && record.paused) return "paused";
  if ("evict" in record && record.persist !== undefined) return "persist";
  return record.declaredVersion === undefined ? "earlierRelease" : undefined;
}

/** Whether a command repeats a declaration that has been committed before. */
export function isRestoration(command: Declared): boolean {
  return (command.declaredVersion ?? NEW_DECLARATION) !== NEW_DECLARATION;
}

/** Whether a command would restore a policy that the record has, or has replaced. */
export function isSuperseded(
  state: State,
  before: PolicyRecord | undefined,
  command: Declared,
): boolean {
  return hasFeature(state, "reclaimedPolicies") && isRestoration(command) &&
    policyVersionOf(before) >= command.declaredVersion!;
}

/** A record's versions without its mark. */
export function versionsOf({ declaredVersion, isRestored }: PolicyVersions = {}): PolicyVersions {
  return {
    ...declaredVersion !== undefined && { declaredVersion },
    ...isRestored && { isRestored },
  };
}

/** Whether a record has these versions, and no mark. */
export function hasVersions(record: PolicyRecord, versions: PolicyVersions): boolean {
  return record.declaredVersion === versions.declaredVersion &&
    record.isRestored === versions.isRestored && record.markedVersion === undefined;
}

/** What a declaration does to a record's policy. */
export interface PolicyChange extends Declared {
  readonly isDefault: boolean;
  readonly isSame: boolean;
  /** The version of the command. */
  readonly version: number;
}

/** The versions of a record after a declaration. A record that has none is never reclaimed. */
export function versionsAfter(
  state: State,
  before: PolicyRecord | undefined,
  change: PolicyChange,
): PolicyVersions {
  const { declaredVersion, isDefault, isSame, version } = change;
  if (!hasFeature(state, "reclaimedPolicies")) return {};
  if (declaredVersion === undefined) {
    // Without a record, the process that declared the replaced policy would restore it.
    return isDefault && before?.declaredVersion !== undefined ? { declaredVersion: version } : {};
  }
  const previous = policyVersionOf(before);
  // A process of an earlier release may still rely on the record, and cannot restore it.
  if (previous === Infinity && !isDefault) return {};
  if (isRestoration(change)) {
    return { declaredVersion: Math.min(declaredVersion, version), isRestored: true };
  }
  // The default needs a record only to outrank the policy that it replaces, which may have been reclaimed.
  if (isDefault && previous === 0 && !state.hasReclaimed) return {};
  // A restored policy may be older than one that another process has yet to restore.
  return { declaredVersion: isSame && previous > 0 && !before!.isRestored ? previous : version };
}

/**
 * The version that a process keeps for its declaration, and names in its writes. It is 0 if they need no record.
 *
 * @param state Includes the command.
 * @param version That of the command, or of the state if the command would have changed nothing.
 */
export function committedVersion(
  state: State,
  record: PolicyRecord | undefined,
  change: Omit<PolicyChange, "isSame">,
): number {
  const { declaredVersion, isDefault, version } = change;
  if (declaredVersion === undefined || !hasFeature(state, "reclaimedPolicies")) return 0;
  if (isRestoration(change)) return Math.min(declaredVersion, version);
  // The record may have been reclaimed already.
  return Math.min(policyVersionOf(record) || (isDefault ? 0 : version), version);
}

/** Requests name their partition's version, so a new one makes each leader learn of the policy first. */
export function changePersistencePolicy(draft: StateDraft): void {
  draft.set({ persistence: draft.version });
  for (const partition of draft.partitions.keys()) draft.setPartition(partition, {});
}

/** Marks records, removes their marks, or drops them. */
export function reclaimPolicies(draft: StateDraft, command: ReclaimPolicies): Outcome | undefined {
  const { before, version } = draft;
  const { kind, step } = command;
  const names = new Set(command.names);
  const records: readonly PolicyRecord[] = before[kind] ?? [];
  // A restore writes past the leaders' check, and a re-bootstrap can bring back an old mark.
  if (step === "drop" && (before.restore !== undefined || command.cluster !== before.cluster)) {
    return outdated;
  }
  const after = records.flatMap((record) => {
    if (!names.has(record.name)) return record;
    const { markedVersion, ...unmarked } = record;
    if (markedVersion === undefined) {
      const reason = whyKept(record);
      const marks = step === "mark"
        ? reason === undefined
        : step === "force" && reason !== "paused";
      return marks ? Object.freeze({ ...record, markedVersion: version }) : record;
    }
    if (step === "keep") return Object.freeze(unmarked);
    return step === "drop" && markedVersion <= (command.surveyedVersion ?? 0) ? [] : record;
  });
  assert(step === "drop" || after.length === records.length, "only a drop removes a policy");
  if (records.every((record, at) => record === after[at])) return undefined;
  draft.set({ [kind]: Object.freeze(after), ...step === "drop" && { hasReclaimed: true } });
  const excluded = (all: readonly PolicyRecord[]) =>
    all.filter((record) => "evict" in record && !isPersistedStore(record)).length;
  if (before.persistence !== undefined && excluded(after) !== excluded(records)) {
    changePersistencePolicy(draft);
  }
  return undefined;
}
