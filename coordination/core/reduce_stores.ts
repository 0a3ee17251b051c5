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
} from "./commands.ts";
import type { StateDraft } from "./draft.ts";

const MAX_STORE_RECORDS = 1_024;

/** Marks partitions as having store data. Skips stale tokens, and fails only if all are stale. */
export function beginStores(draft: StateDraft, tokens: BeginStores["tokens"]): Outcome | undefined {
  const { minReplicas } = draft;
  let any = false;
  for (const [partition, token] of tokens) {
    const record = draft.partitions[partition];
    if (record?.leader?.token !== token) continue;
    any = true;
    if (record.stored !== undefined) continue;
    draft.setPartition(partition, {
      data: true,
      stored: draft.number,
      floor: Math.min(minReplicas, record.synced.length),
    });
  }
  return any ? undefined : outdated;
}

/** Replaces a store's policy. The default policy needs no record. */
export function configureStore(
  draft: StateDraft,
  { name, evict, maxBytes }: ConfigureStore,
): Outcome | undefined {
  const { stores = [] } = draft.before;
  const before = stores.find((store) => store.name === name);
  if (evict === (before?.evict ?? false) && maxBytes === before?.maxBytes) return undefined;
  const after = stores.filter((store) => store !== before);
  if (evict || maxBytes !== undefined) {
    after.push(Object.freeze({ name, evict, ...(maxBytes !== undefined && { maxBytes }) }));
  }
  if (after.length > MAX_STORE_RECORDS) return tooLarge;
  draft.set({ stores: Object.freeze(after) });
  return undefined;
}
