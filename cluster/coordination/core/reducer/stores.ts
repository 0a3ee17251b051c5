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
import { changePersistencePolicy } from "./persistence.ts";
import { isPersistedStore, type State, type StoreRecord } from "../state.ts";

const MAX_STORE_RECORDS = 1_024;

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
  const record = configured(draft.before, command);
  if (record === before) return undefined;
  const after = stores.filter((store) => store !== before);
  if (record !== undefined) after.push(record);
  if (after.length > MAX_STORE_RECORDS) return tooLarge;
  draft.set({ stores: Object.freeze(after) });
  if (persistence !== undefined && isPersistedStore(record) !== isPersistedStore(before)) {
    changePersistencePolicy(draft);
  }
  return undefined;
}

/** A store's record after a command: the same object if nothing changes, and `undefined` for the default. */
export function configured(state: State, command: ConfigureStore): StoreRecord | undefined {
  const { name, keepsLimits, hasEntries } = command;
  const before = state.stores?.find((store) => store.name === name);
  const { evict = false, maxBytes } = (keepsLimits ? before : command) ?? {};
  const exists = state.persistence !== undefined && (before !== undefined || hasEntries);
  const wanted = command.persist ?? (exists ? isPersistedStore(before) : before?.persist);
  const isDefault = wanted !== evict && (command.persist ?? before?.persist) === undefined;
  const persist = hasFeature(state, "databasePersistence") && !isDefault ? wanted : undefined;
  if (!evict && maxBytes === undefined && persist === undefined) return undefined;
  if (evict === before?.evict && maxBytes === before.maxBytes && persist === before.persist) {
    return before;
  }
  return Object.freeze({
    name,
    evict,
    ...(maxBytes !== undefined && { maxBytes }),
    ...(persist !== undefined && { persist }),
  });
}
