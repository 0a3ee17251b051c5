import type { ProcedureCheck } from "../../member/relay/operation_checks.ts";
import { type CommandContext, implement, type Service } from "../../member/service.ts";
import { clearEntries } from "../../store/caller/prefix_calls.ts";
import {
  COLLECTIONS,
  isCollectionKey,
  namespaceOf,
  storeNameOf,
  storeNamespace,
  type StoreType,
} from "../../store/core/keys.ts";
import { assertAvailable, COLLECTION_CALLS, CollectionCalls } from "./calls.ts";
import { MAX_NAME_LENGTH, MAX_TEXT_LENGTH } from "./core/commands.ts";
import { headerKeyOf, keyOfHeader, placementKeyOf } from "./core/records.ts";
import { collectionsInTails } from "./core/tails.ts";
import { serveCollections } from "./engine/serve.ts";

/** The leader checks the command itself. */
const checkProcedureCall: ProcedureCheck = ({ type, key, text }, partition, partitionOf) => {
  const userKey = isCollectionKey(key) ? keyOfHeader(key) : undefined;
  if (userKey === undefined || userKey.length > MAX_NAME_LENGTH) return undefined;
  if (partitionOf(userKey) !== partition || (text?.length ?? 0) > MAX_TEXT_LENGTH) return undefined;
  const kind = type === "query" ? "reads" : "writes";
  return { kind, name: namespaceOf(key).slice(0, -1), count: 1 };
};

/** Only the headers are deleted, so that no collection is ever seen in part. Leaders sweep the items. */
async function clear(
  type: StoreType,
  name: string,
  { runtime, signal }: CommandContext,
): Promise<void> {
  // A NUL in the name would reach into the keys of another name.
  if (name.includes("\0")) throw new TypeError(`The name of ${type} must not contain NUL`);
  assertAvailable(runtime);
  await clearEntries(runtime, headerKeyOf(storeNamespace(storeNameOf(type, name)), ""), signal);
}

/** Lists and sets. */
export const collections: Service = {
  endpoints: [implement(COLLECTION_CALLS, (context) => new CollectionCalls(context))],
  servePeers: serveCollections,
  serveClients: () => ({}),
  checkProcedureCall,
  clear: {
    lists: (name, context) => clear("lists", name, context),
    sets: (name, context) => clear("sets", name, context),
  },
  storedFormats: [{
    namespaces: [namespaceOf(COLLECTIONS)],
    placementKeyOf,
    fromTails: collectionsInTails,
  }],
};
