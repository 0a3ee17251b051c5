/**
 * Key routing, stores, objects, queues, channels and locks for programs that are not members: see {@link createClient}.
 *
 * @module
 */
export { createClient } from "./create.ts";
export type { ClusterClient, PendingClient } from "./client.ts";
export type { ClientOptions } from "./options.ts";
export type { Encryption } from "../../kit/secrets.ts";
export type { ClientStore, ClientStoreOptions } from "./data/types.ts";
export { UNCHANGED, type UpdateInstruction, withTtl } from "../store/update_results.ts";
export type { AcquiredLock } from "../services/jobs/lock_handle.ts";
export type { ClientExclusiveOptions } from "../services/jobs/client/types.ts";
export type { ClientObjects } from "../services/objects/client/types.ts";
export type { ClientQueue } from "../services/queues/client/types.ts";
export type {
  AddOptions,
  FailedTask,
  KeyLimits,
  QueueClient,
  QueueControls,
  QueueOptions,
  QueueStats,
  ResultOptions,
  StoredTask,
  TaskFailure,
  TaskInfo,
  TaskOptions,
} from "../services/queues/caller/types.ts";
export { UnrecoverableError } from "../services/queues/worker/unrecoverable_error.ts";
export type { QueueWorker, Task, TaskHandler, WorkOptions } from "../services/queues/api/types.ts";
export type { Channel, SubscribeOptions, Subscription } from "../services/channels/api/types.ts";
export type { Held, HeldLock } from "../coordination/leaderships.ts";
export type { LogFields, Logger } from "../../kit/logger.ts";
export type { RouteOptions } from "./call.ts";
export type { FetchOptions } from "./fetch.ts";
export type { Attempt, MemberCall, TimedOptions } from "./scope.ts";
export {
  type MemberAnswer,
  type MemberFailure,
  type Quorum,
  QuorumError,
  type QuorumOptions,
} from "./quorum.ts";
export { ClusterError, type ClusterFailure } from "../coordination/errors.ts";
export { StoppedError } from "../../kit/stopped_error.ts";
export type { ClusterView, Member, Partition } from "../coordination/view.ts";
export type { PartitionId } from "../coordination/placement/partition_id.ts";
