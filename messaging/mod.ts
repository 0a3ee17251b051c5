/**
 * Messaging between members.
 *
 * @module
 */
export { channel } from "./channel/channel.ts";
export type { Channel, SubscribeOptions, Subscription } from "./channel/types.ts";
export { queue } from "./queue/queue.ts";
export type { Queue, QueueWorker, Task, TaskHandler, WorkOptions } from "./queue/types.ts";
export type {
  AddOptions,
  FailedTask,
  KeyLimits,
  QueueClient,
  QueueControls,
  QueueOptions,
  QueueStats,
  ResultOptions,
  TaskFailure,
  TaskOptions,
} from "../jobs/queue/types.ts";
