/**
 * The control plane's records of queues.
 *
 * @module
 */
import { type ConfigureQueue, type Outcome, tooLarge } from "../commands.ts";
import { type Feature, hasFeature } from "../features.ts";
import type { StateDraft } from "./draft.ts";
import { levelOf } from "../levels.ts";
import type { QueuePolicy, QueueRecord } from "../state.ts";

/** Queues that have a policy or are paused. */
export const MAX_QUEUE_RECORDS = 1_024;

/** The latest feature that a queue's record with this policy needs. */
export function featureOfPolicy(policy: QueuePolicy | undefined): Feature {
  return policy?.ordered === false ? "unorderedQueues" : "queuePolicies";
}

/** The part of a policy that all members of a protocol level know, and so reduce alike. */
export function policyAt(level: number, policy: QueuePolicy): QueuePolicy {
  const { ordered, ...known } = policy;
  return ordered === undefined || hasFeature({ level }, "unorderedQueues") ? policy : known;
}

/** Replaces a queue's policy, or pauses or resumes it. A running queue with the default policy needs no record. */
export function configureQueue(draft: StateDraft, command: ConfigureQueue): Outcome | undefined {
  const { queues = [] } = draft.before;
  const before = queues.find(({ name }) => name === command.name);
  const { name, paused = before?.paused } = command;
  const policy = policyAt(levelOf(draft.before), command.policy ?? before?.policy ?? {});
  if (hasPolicy(before, policy) && !paused === !before?.paused) return undefined;
  const after = queues.filter((queue) => queue !== before);
  if (paused || !hasPolicy(undefined, policy)) {
    after.push(Object.freeze({ name, policy: normalized(policy), ...(paused && { paused }) }));
  }
  if (after.length > MAX_QUEUE_RECORDS) return tooLarge;
  draft.set({ queues: Object.freeze(after) });
  return undefined;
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
