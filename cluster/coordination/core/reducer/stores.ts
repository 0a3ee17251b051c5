/**
 * Reducers for the control plane's records of stores.
 *
 * @module
 */
import {
  type BeginStores,
  type ConfigureStore,
  type Outcome,
  outdated,
  tooLarge,
} from "../commands.ts";
import { hasFeature } from "../features.ts";
import type { StateDraft } from "./draft.ts";
import {
  changePersistencePolicy,
  hasVersions,
  isSuperseded,
  MAX_POLICIES,
  OLDEST_DECLARATION,
  policyVersionOf,
  versionsAfter,
  versionsOf,
} from "./policies.ts";
import { isPersistedStore, type State, type StoreRecord } from "../state.ts";

/** Marks partitions as having store data. Skips stale epochs, and fails only if all are stale. */
export function beginStores(draft: StateDraft, epochs: BeginStores["epochs"]): Outcome | undefined {
  const { minReplicas } = draft;
  let any = false;
  for (const [partition, epoch] of epochs) {
    const record = draft.partitions[partition];
    if (record?.leader?.epoch !== epoch) continue;
    any = true;
    if (record.storeGeneration !== undefined) continue;
    draft.setPartition(partition, {
      hasData: true,
      storeGeneration: draft.version,
      ...(draft.before.persistence !== undefined && {
        persistedGeneration: draft.version,
        ...(hasFeature(draft.before, "firstCopyReports") && { unwritten: true }),
      }),
      minInSync: Math.min(minReplicas, record.inSync.length),
    });
  }
  return any ? undefined : outdated;
}

/** Replaces a store's policy. The default policy needs no record. */
export function configureStore(
  draft: StateDraft,
  command: ConfigureStore,
): Outcome | undefined {
  const { stores = [], persistence } = draft.before;
  const { name } = command;
  const before = stores.find((store) => store.name === name);
  const record = configured(draft.before, command, draft.version);
  if (record === before) return undefined;
  const after = stores.filter((store) => store !== before);
  if (record !== undefined) after.push(record);
  if (after.length > MAX_POLICIES) return tooLarge;
  draft.set({ stores: Object.freeze(after) });
  if (persistence !== undefined && isPersistedStore(record) !== isPersistedStore(before)) {
    changePersistencePolicy(draft);
  }
  return undefined;
}

/** A store's record after a command: the same object if nothing changes, and `undefined` for the default. */
export function configured(
  state: State,
  command: ConfigureStore,
  version: number = state.version + 1,
): StoreRecord | undefined {
  const { name, keepsLimits, hasEntries, declaredVersion } = command;
  const before = state.stores?.find((store) => store.name === name);
  if (isSuperseded(state, before, command)) return before;
  const { evict = false, maxBytes } = (keepsLimits ? before : command) ?? {};
  const exists = state.persistence !== undefined && (before !== undefined || hasEntries);
  const wanted = command.persist ?? (exists ? isPersistedStore(before) : before?.persist);
  const isDefault = wanted !== evict && (command.persist ?? before?.persist) === undefined;
  const persist = hasFeature(state, "databasePersistence") && !isDefault ? wanted : undefined;
  const change = {
    declaredVersion,
    isDefault: !evict && maxBytes === undefined && persist === undefined,
    isSame: evict === before?.evict && maxBytes === before.maxBytes && persist === before.persist,
    // A declaration without limits must not outrank the one whose limits were reclaimed.
    version: keepsLimits ? OLDEST_DECLARATION : version,
  };
  const keepsVersions = keepsLimits && declaredVersion !== undefined && policyVersionOf(before) > 0;
  const versions = keepsVersions ? versionsOf(before) : versionsAfter(state, before, change);
  if (change.isDefault && versions.declaredVersion === undefined) return undefined;
  if (change.isSame && hasVersions(before!, versions)) return before;
  return Object.freeze({
    name,
    evict,
    ...(maxBytes !== undefined && { maxBytes }),
    ...(persist !== undefined && { persist }),
    ...versions,
  });
}
