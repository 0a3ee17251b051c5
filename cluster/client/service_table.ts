/**
 * The services of a client that has the secret.
 *
 * @module
 */
import type { ServiceClient } from "../member/client_service.ts";
import { openBullmq } from "../services/bullmq/client/open.ts";
import { openChannels } from "../services/channels/client/open.ts";
import { openCollections } from "../services/collections/client/open.ts";
import { openLocks } from "../services/jobs/client/open.ts";
import { openObjects } from "../services/objects/client/open.ts";
import { openQueues } from "../services/queues/client/open.ts";
import type { ClusterClient } from "./client.ts";

/** The methods that the services add to a client. */
export type ServiceMethods =
  & Pick<ClusterClient, "queue" | "channel" | "objects">
  & ReturnType<typeof openLocks>;

export function openServices(client: ServiceClient<never>): ServiceMethods {
  openBullmq(client);
  openCollections(client);
  return {
    ...openQueues(client),
    ...openLocks(client),
    ...openChannels(client),
    ...openObjects(client),
  };
}
