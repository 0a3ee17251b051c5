/**
 * The services of a member. It is loaded when the member starts.
 *
 * @module
 */
import type { Service } from "./member/service.ts";
import { bullmq } from "./services/bullmq/service.ts";
import { channels } from "./services/channels/service.ts";
import { collections } from "./services/collections/service.ts";
import { jobs } from "./services/jobs/service.ts";
import { objects } from "./services/objects/service.ts";
import { queues } from "./services/queues/service.ts";

export const SERVICES: readonly Service[] = [
  jobs,
  queues,
  channels,
  objects,
  bullmq,
  collections,
];
