import type { ProcedureCheck } from "../../member/relay/operation_checks.ts";
import { implement, type Service } from "../../member/service.ts";
import { COLLECTIONS, isCollectionKey, namespaceOf } from "../../store/core/keys.ts";
import { COLLECTION_CALLS, CollectionCalls } from "./calls.ts";
import { MAX_NAME_LENGTH, MAX_TEXT_LENGTH } from "./core/commands.ts";
import { keyOfHeader, placementKeyOf } from "./core/records.ts";
import { serveCollections } from "./engine/serve.ts";

/** The leader checks the command itself. */
const checkProcedureCall: ProcedureCheck = ({ type, key, text }, partition, partitionOf) => {
  const userKey = isCollectionKey(key) ? keyOfHeader(key) : undefined;
  if (userKey === undefined || userKey.length > MAX_NAME_LENGTH) return undefined;
  if (partitionOf(userKey) !== partition || (text?.length ?? 0) > MAX_TEXT_LENGTH) return undefined;
  const kind = type === "query" ? "reads" : "writes";
  return { kind, name: namespaceOf(key).slice(0, -1), count: 1 };
};

/** Lists and sets. */
export const collections: Service = {
  endpoints: [implement(COLLECTION_CALLS, (context) => new CollectionCalls(context))],
  servePeers: serveCollections,
  serveClients: () => ({}),
  checkProcedureCall,
  storedFormats: [{ namespaces: [namespaceOf(COLLECTIONS)], placementKeyOf }],
};
