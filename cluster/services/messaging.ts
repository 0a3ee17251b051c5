/**
 * Messaging between members.
 *
 * @module
 */
export { channel } from "./channels/api/channel.ts";
export type { Channel, SubscribeOptions, Subscription } from "./channels/api/types.ts";
export { queue } from "./queues/api/queue.ts";
export type { Queue, QueueWorker, Task, TaskHandler, WorkOptions } from "./queues/api/types.ts";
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
} from "./queues/caller/types.ts";
export { UnrecoverableError } from "./queues/worker/unrecoverable_error.ts";
