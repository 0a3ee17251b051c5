/**
 * Messaging between members.
 *
 * @module
 */
export { channel } from "./channel/channel.ts";
export type { Channel, SubscribeOptions, Subscription } from "./channel/types.ts";
export { queue } from "./queue/api/queue.ts";
export type { Queue, QueueWorker, Task, TaskHandler, WorkOptions } from "./queue/api/types.ts";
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
} from "./queue/engine/types.ts";
export { UnrecoverableError } from "./queue/engine/unrecoverable_error.ts";
