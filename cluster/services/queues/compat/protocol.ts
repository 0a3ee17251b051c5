/**
 * The requests with which clients have a member execute their calls, below protocol level 7.
 *
 * @module
 */
import type { FailedPage } from "../core/commands.ts";

/** `args` are those of a queue's `add`, written by `pack`. */
export interface AddTask {
  readonly type: "addTask";
  readonly queue: string;
  readonly args: readonly string[];
}

export type OlderQueueCall =
  | { readonly method: "stats" }
  | {
    readonly method: "get" | "retry" | "remove";
    readonly id: string;
    readonly key: string | undefined;
  }
  | { readonly method: "failed"; readonly partition: number; readonly cursor: number };

/** The result of `failed`. */
export interface ClientFailedPage extends Pick<FailedPage, "tasks"> {
  /** Absent after the last page of the last partition. */
  readonly next?: { readonly partition: number; readonly cursor: number };
}
