/**
 * The control plane's records of queues.
 *
 * @module
 */
import { type ConfigureQueue, type Outcome, tooLarge } from "../commands.ts";
import { hasFeature } from "../features.ts";
import type { StateDraft } from "./draft.ts";
import { policyNamed, type QueuePolicy, type QueueRecord, type State } from "../state.ts";
import { hasVersions, isSuperseded, MAX_POLICIES, versionsAfter, versionsOf } from "./policies.ts";

/** The part of a policy that the state's level knows. */
function policyAt(state: State, policy: QueuePolicy): QueuePolicy {
  const { ordered: _, ...known } = policy;
  return hasFeature(state, "unorderedQueues") ? policy : known;
}

/** Replaces a queue's policy, or pauses or resumes it. A running queue with the default policy needs no record. */
export function configureQueue(draft: StateDraft, command: ConfigureQueue): Outcome | undefined {
  const { queues = [] } = draft.before;
  const before = policyNamed(draft.before, "queues", command.name);
  const record = configuredQueue(draft.before, command, draft.version);
  if (record === before) return undefined;
  const after = queues.filter((queue) => queue !== before);
  if (record !== undefined) after.push(record);
  if (after.length > MAX_POLICIES) return tooLarge;
  draft.set({ queues: Object.freeze(after) });
  return undefined;
}

/** A queue's record after a command: the same object if nothing changes, and `undefined` if it needs none. */
export function configuredQueue(
  state: State,
  command: ConfigureQueue,
  version: number = state.version + 1,
): QueueRecord | undefined {
  const before = policyNamed(state, "queues", command.name);
  if (isSuperseded(state, before, command)) return before;
  const { name, declaredVersion, paused = before?.paused } = command;
  const policy = normalized(policyAt(state, command.policy ?? before?.policy ?? {}));
  const isDefault = hasPolicy(undefined, policy), isSame = hasPolicy(before, policy);
  const versions = command.policy === undefined
    ? versionsOf(before)
    : versionsAfter(state, before, { declaredVersion, isDefault, isSame, version });
  if (isDefault && !paused && versions.declaredVersion === undefined) return undefined;
  const isUnchanged = before !== undefined && isSame && !paused === !before.paused &&
    hasVersions(before, versions);
  return isUnchanged
    ? before
    : Object.freeze({ name, policy, ...(paused && { paused }), ...versions });
}

/** Whether committing a policy would leave a queue's record as it is. */
export function hasPolicy(record: QueueRecord | undefined, policy: QueuePolicy): boolean {
  return JSON.stringify(record?.policy ?? {}) === JSON.stringify(normalized(policy));
}

/** Validates a policy from a peer or a backup. */
export function isQueuePolicy(value: unknown): value is QueuePolicy {
  if (typeof value !== "object" || value === null) return false;
  const { concurrency = 1, rate, keepResultMs = 1, keepFailedMs = 0, maxBytes = 1 }: QueuePolicy =
    value;
  const positive = [concurrency, keepResultMs, maxBytes];
  if (rate !== undefined) positive.push(rate?.limit, rate?.windowMs);
  return positive.every((number) => Number.isSafeInteger(number) && number > 0) &&
    Number.isSafeInteger(keepFailedMs) && keepFailedMs >= 0 &&
    [undefined, false].includes((value as QueuePolicy).ordered);
}

/** Only the known fields, in a fixed order. */
function normalized(policy: QueuePolicy): QueuePolicy {
  const { concurrency, ordered, rate, keepResultMs, keepFailedMs, maxBytes } = policy;
  return Object.freeze({
    ...(concurrency !== undefined && { concurrency }),
    ...(ordered === false && { ordered }),
    ...(rate && { rate: Object.freeze({ limit: rate.limit, windowMs: rate.windowMs }) }),
    ...(keepResultMs !== undefined && { keepResultMs }),
    ...(keepFailedMs !== undefined && { keepFailedMs }),
    ...(maxBytes !== undefined && { maxBytes }),
  });
}
