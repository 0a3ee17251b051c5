/**
 * Turns leaders' responses into the values and errors that users see, on members and in clients.
 *
 * @module
 */
import { ClusterError } from "../../../coordination/errors.ts";
import { shown } from "../../../../kit/pure/words.ts";
import { decodeMutable, decodeValue } from "../../../store/values.ts";
import {
  type AddRefusal,
  type FailedPage,
  type FoundTask,
  LEADER_FAILED,
  MAX_QUEUES,
  type TaskOutcome,
} from "../core/commands.ts";
import { NOT_STORED, parseTaskName } from "../core/records.ts";
import { failureOf, thrownOf } from "./failures.ts";
import type { FailedTask, TaskInfo } from "./types.ts";

/** The error of a command that has thrown in its leader, and so has changed nothing. */
export function leaderFailedError(verb: string, queue: string): ClusterError {
  return new ClusterError(
    LEADER_FAILED,
    `Cannot ${verb} a task of ${
      shown(queue)
    } as its leader failed on the command: see the log of the member that cluster.health names`,
  );
}

export function addErrorOf(refusal: AddRefusal, queue: string, id: string): ClusterError {
  if (refusal === LEADER_FAILED) return leaderFailedError("add", queue);
  const [reason, cause] = ({
    tooMany: [
      "overloaded",
      `${MAX_QUEUES} queues have tasks in its partition: use fewer queues, and 'key' to order tasks`,
    ],
    duplicate: [
      "duplicate",
      `${shown(queue)} has one with the id ${shown(id)}: use another id, or another 'onDuplicate'`,
    ],
    full: [
      "full",
      `${shown(queue)} has reached its 'maxBytes': add workers, remove failed tasks, or raise it`,
    ],
  } as const)[refusal];
  return new ClusterError(reason, `Cannot add a task as ${cause}`);
}

export function failedTaskOf<T>(task: FailedPage["tasks"][number]): FailedTask<T> {
  const { name, data, error, details, attempts, failedMs } = task;
  return Object.freeze({
    ...parseTaskName(name),
    data: decodeValue(data) as T,
    error,
    failure: failureOf(error, details),
    attempts,
    failedAt: new Date(failedMs),
  });
}

export function taskInfoOf<T>(task: FoundTask | undefined): TaskInfo<T> | undefined {
  if (task === undefined) return undefined;
  const identity = parseTaskName(task.name);
  if (task.state === "done") return Object.freeze({ ...identity, state: task.state });
  const { state, data, attempts, maxAttempts, addedMs, error, details } = task;
  return Object.freeze({
    ...identity,
    state,
    data: decodeValue(data) as T,
    attempts,
    maxAttempts,
    addedAt: new Date(addedMs),
    ...(error !== undefined && { error, failure: failureOf(error, details) }),
  });
}

/**
 * Returns the result of a task that has ended.
 *
 * @throws The task's last error, or a `ClusterError` if there is no result.
 */
export function resultOf(outcome: TaskOutcome, queue: string, id: string): unknown {
  const missing = (reason: string, cause: string) =>
    new ClusterError(reason, `Cannot get the result of task ${shown(id)} as ${cause}`);
  switch (outcome[0]) {
    case "done":
      if (!outcome[1].startsWith(NOT_STORED)) return decodeMutable(outcome[1]);
      throw missing(
        "resultNotStored",
        `the task succeeded, but the queue ${JSON.stringify(queue)} did not store its result: ${
          outcome[1].slice(1)
        }`,
      );
    case "failed": {
      const { 1: error, 2: details } = outcome;
      throw thrownOf(error, details);
    }
    case "notKept":
      throw missing(
        "resultsNotKept",
        `${shown(queue)} keeps no results: set 'keepResultMs' in its policy`,
      );
    default:
      throw missing(
        "unknownTask",
        `it is unknown to ${
          shown(queue)
        }, or no longer kept: pass the 'key' that it was added with, or raise 'keepResultMs'`,
      );
  }
}
