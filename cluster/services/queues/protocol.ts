/**
 * The requests that clients and operators send to a member about queues.
 *
 * @module
 */
import type { Declared } from "../../coordination/core/commands.ts";
import type { QueuePolicy } from "../../coordination/core/state.ts";
import type { ServiceRequest } from "../../member/relay/protocol.ts";
import type { RelayRequest } from "./engine/worker_relay.ts";

/** A call of a queue that a member executes. */
export type QueueCall =
  | { readonly method: "pause" | "resume" | "isPaused" }
  /** The result is a `TaskOutcome`, which is `pending` if the task has not ended within `waitMs`. */
  | {
    readonly method: "result";
    readonly id: string;
    readonly key: string | undefined;
    readonly waitMs: number;
  }
  /** Clients of release 0.9.0 send `configureUnordered` for a policy with `ordered: false`. */
  | { readonly method: "configure" | "configureUnordered"; readonly policy: QueuePolicy } & Declared
  /** Keeps a later policy. */
  | { readonly method: "configureIfAbsent"; readonly policy: QueuePolicy } & Declared;

/** The result is JSON, or empty. */
export interface QueueCallRequest extends ServiceRequest {
  readonly type: "queue";
  readonly queue: string;
  readonly call: QueueCall;
}

export interface WorkerRequest extends ServiceRequest {
  readonly type: "worker";
  readonly request: RelayRequest;
}

/** All requests of a client. */
export type QueueClientRequest = QueueCallRequest | WorkerRequest;

/** A command for one queue. */
export type QueueRequest =
  & { readonly queue: string }
  & (
    /** Each result is an {@link EncodedFailedTask}. A last one of `null` says that there are more. */
    | { readonly type: "failedTasks"; readonly limit: number }
    /** As `failedTasks`, but each result is an {@link EncodedTask}. */
    | { readonly type: "tasks"; readonly limit: number }
    /** Each result is an {@link EncodedFailedTask} with this id. */
    | { readonly type: "failedTask"; readonly id: string; readonly key?: string | undefined }
    /** The result is whether there was such a task. */
    | {
      readonly type: "retryTask" | "removeTask";
      readonly id: string;
      readonly key?: string | undefined;
    }
    /** Each result is the number of tasks that one partition has retried. */
    | { readonly type: "retryFailed" }
  );

/** A result of `tasks`. */
export interface EncodedTask extends Pick<EncodedFailedTask, "id" | "key" | "text" | "attempts"> {
  readonly state: string;
  readonly addedMs: number;
  /** Present while it is delayed. */
  readonly dueMs?: number | undefined;
}

/** A result of `failedTasks`. */
export interface EncodedFailedTask {
  readonly id: string;
  readonly key?: string | undefined;
  /** Its data; see `cluster/store/values.ts`. */
  readonly text: string;
  readonly error: string;
  /** The error's stack and causes. */
  readonly trace?: string;
  /** A `TaskFailure`, encoded like `text`. */
  readonly failure?: string;
  readonly attempts: number;
  readonly failedMs: number;
}
