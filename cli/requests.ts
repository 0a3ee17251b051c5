import type { OperatorRequest } from "../cluster/member/operator/protocol.ts";
import type { ListCollections, ReadCollection } from "../cluster/services/collections/operator.ts";
import type { RunJob } from "../cluster/services/jobs/operator.ts";
import type { ListObjects } from "../cluster/services/objects/operator.ts";
import type { QueueRequest } from "../cluster/services/queues/protocol.ts";

/** The types of data that an operator can delete. */
export const CLEAR_TARGETS = ["store", "lists", "sets", "queue", "bullmq", "kind"] as const;
export type ClearTarget = typeof CLEAR_TARGETS[number];

/** The types of data that have keys. */
export const KEYED_TYPES = ["store", "lists", "sets"] as const;
export type KeyedType = typeof KEYED_TYPES[number];

/** The types of data that can have a policy. */
export const POLICY_TYPES = ["store", "lists", "sets", "queue"] as const;

/** The commands of the member and of its services. */
export type CommandRequest =
  | OperatorRequest
  | QueueRequest
  | RunJob
  | ListObjects
  | ListCollections
  | ReadCollection;
