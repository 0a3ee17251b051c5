/**
 * Checks a client's operation. Leaders trust members, so nothing else stands between it and the log.
 *
 * @module
 */
import { decodeCommand } from "../../services/queues/core/commands.ts";
import { placementOf } from "../../services/queues/core/records.ts";
import { MAX_TTL_MS } from "../../store/caller/arguments.ts";
import { TASKS } from "../../store/core/keys.ts";
import type { Operation } from "../../store/core/operation.ts";
import { NEEDS_BUDGET } from "../../store/core/procedure.ts";
import { END_CURSOR } from "../../store/table/table.ts";
import { MAX_VALUE_LENGTH } from "../../store/values.ts";

/** It has room for a store's name and key, each escaped as in the id of a named request. */
const MAX_ID_LENGTH = 32 * 1024;
/** The longest name of a store, a separator, and the longest key. */
const MAX_KEY_LENGTH = 200 + 1 + 4_096;
/** A task's data comes with its name and settings. */
const MAX_COMMAND_LENGTH = MAX_VALUE_LENGTH + MAX_ID_LENGTH;
/** An update reserves its key for at most a lease. Other writes of the key wait that long. */
const MAX_RESERVATION_MS = 60_000;
const QUERIES = ["stats", "failed", "find", "get"];

/** What an operation counts as in the member's metrics. */
export interface Subject {
  readonly kind: "reads" | "writes" | "adds" | "other";
  /** The name of the store or queue. */
  readonly name: string;
  readonly count: number;
}

const OTHER: Subject = { kind: "other", name: "", count: 0 };

/** Returns `undefined` for an operation that no client's handle sends to this partition. */
export function subjectOf(
  operation: Operation,
  partition: number,
  partitionOf: (key: string) => number,
): Subject | undefined {
  const { type, key, text, argument, ttlMs, request, stamp } = operation;
  const idLength = Math.max(request?.[0].length ?? 0, stamp?.client.length ?? 0);
  if (key.length > MAX_KEY_LENGTH || idLength > MAX_ID_LENGTH) return;
  if (!Number.isFinite(argument) || !(ttlMs >= 0 && ttlMs <= MAX_TTL_MS)) return;
  if (type === "acknowledge") return OTHER;
  if (type === "call" || type === "query") return queueSubjectOf(operation, partition, partitionOf);
  const nameLength = key.indexOf("\0");
  if (nameLength < 1 || (text?.length ?? 0) > MAX_VALUE_LENGTH || text === "") return;
  if (type === "scan" || type === "clear" || type === "survey") {
    return Number.isInteger(argument) && argument >= 0 && argument < END_CURSOR ? OTHER : undefined;
  }
  if (type === "count" || partitionOf(key.slice(nameLength + 1)) !== partition) return;
  if (type === "claim" || type === "unclaim") {
    return /^"[\w ]+"$/.test(`${text}`) ? OTHER : undefined;
  }
  if (type === "reserve") return argument <= MAX_RESERVATION_MS ? OTHER : undefined;
  if (type === "unreserve" || type === "fill") return OTHER;
  const kind = type === "get" || type === "read" ? "reads" : "writes";
  return { kind, name: key.slice(0, nameLength), count: 1 };
}

function queueSubjectOf(
  { type, key, text, argument }: Operation,
  partition: number,
  partitionOf: (key: string) => number,
): Subject | undefined {
  if (!key.startsWith(TASKS) || text === null || text.length > MAX_COMMAND_LENGTH) return;
  const command = decodeCommand(text);
  if (command === undefined) return;
  if (type === "query") return QUERIES.includes(command.type) ? OTHER : undefined;
  if (command.type === "retry" || command.type === "remove") return OTHER;
  if ((command.type !== "add" && command.type !== "addBatch") || argument !== NEEDS_BUDGET) return;
  const names = command.type === "add" ? [command.name] : command.names;
  if (names.some((name) => partitionOf(placementOf(name)) !== partition)) return;
  return { kind: "adds", name: command.queue, count: names.length };
}
