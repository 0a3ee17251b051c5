/**
 * The operator's commands, on a stream that has passed the members' handshake. The client sends one request. The
 * member sends any number of results, and then the outcome.
 *
 * @module
 */

/** The name of its protocol. */
export const OPERATOR_PROTOCOL = "operator";

/** The types of data that an operator can delete. */
export const CLEAR_TARGETS = ["store", "queue", "bullmq", "kind"] as const;
export type ClearTarget = typeof CLEAR_TARGETS[number];

export type OperatorRequest =
  | { readonly type: "inventory"; readonly prefix: string; readonly limit: number }
  | {
    readonly type: "objects";
    readonly kind: string;
    readonly prefix: string;
    readonly limit: number;
  }
  | { readonly type: "runJob"; readonly name: string }
  | { readonly type: "get"; readonly store: string; readonly key: string }
  | { readonly type: "keys"; readonly store: string; readonly prefix: string }
  | { readonly type: "clear"; readonly target: ClearTarget; readonly name: string }
  | QueueRequest
  /** An operation of the HTTP API. */
  | { readonly type: "admin"; readonly path: string; readonly body: object };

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

/** The control messages. `result` says that the bytes since the last one are a result, in JSON. */
export type OperatorMessage =
  | OperatorRequest
  | { readonly type: "result" | "end" }
  | { readonly type: "error"; readonly reason: string; readonly message: string };

/** The result of `get` for a key that exists. */
export interface EncodedEntry {
  /** See `cluster/store/values.ts`. */
  readonly text: string;
  readonly expiresAtMs?: number | undefined;
}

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
  /** The error's stack and causes. Members before 0.3.0 send neither this nor `failure`. */
  readonly trace?: string;
  /** A `TaskFailure`, encoded like `text`. */
  readonly failure?: string;
  readonly attempts: number;
  readonly failedMs: number;
}
