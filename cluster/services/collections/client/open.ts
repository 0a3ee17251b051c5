import type { ServiceClient } from "../../../member/client_service.ts";
import { COLLECTION_CALLS, CollectionCalls } from "../calls.ts";

/** The client's half of collections. It adds no method, since `lists()` and `sets()` take a client. */
export function openCollections(client: ServiceClient<never>): void {
  client.provide(COLLECTION_CALLS, new CollectionCalls(client));
}
