import type { ProcedureCheck } from "../../member/relay/operation_checks.ts";
import { implement, type Service } from "../../member/service.ts";
import { COLLECTIONS, isCollectionKey, namespaceOf } from "../../store/core/keys.ts";
import { MAX_LARGE_LENGTH } from "../../store/large_values.ts";
import { COLLECTION_CALLS, CollectionCalls } from "./calls.ts";
import { MAX_NAME_LENGTH } from "./core/commands.ts";
import { withoutId } from "./core/list.ts";
import { isOfSet, keyOfHeader, placementKeyOf } from "./core/records.ts";
import { collectionsInTails } from "./core/tails.ts";
import { serveCollections } from "./engine/serve.ts";
import { clearCollections, listCollections, readCollection } from "./operator.ts";

/** A push of the largest item, with its options. */
const MAX_COMMAND_LENGTH = MAX_LARGE_LENGTH + 64;

/** The leader checks the command itself. */
const checkProcedureCall: ProcedureCheck = ({ type, key, text }, partition, partitionOf) => {
  const userKey = isCollectionKey(key) ? keyOfHeader(key) : undefined;
  if (userKey === undefined || userKey.length > MAX_NAME_LENGTH) return undefined;
  if (partitionOf(userKey) !== partition || (text?.length ?? 0) > MAX_COMMAND_LENGTH) {
    return undefined;
  }
  const kind = type === "query" ? "reads" : "writes";
  return { kind, name: namespaceOf(key).slice(0, -1), count: 1 };
};

/** Lists and sets. */
export const collections: Service = {
  endpoints: [implement(COLLECTION_CALLS, (context) => new CollectionCalls(context))],
  servePeers: serveCollections,
  serveClients: () => ({}),
  checkProcedureCall,
  commands: { collectionKeys: { run: listCollections }, collectionItems: { run: readCollection } },
  clearKeys: {
    lists: (name, ...rest) => clearCollections({ target: "lists", name }, ...rest),
    sets: (name, ...rest) => clearCollections({ target: "sets", name }, ...rest),
  },
  storedFormats: [{
    namespaces: [namespaceOf(COLLECTIONS)],
    placementKeyOf,
    portable: (key, text) =>
      isOfSet(key) || keyOfHeader(key) === undefined ? text : withoutId(text),
    fromTails: collectionsInTails,
  }],
};
