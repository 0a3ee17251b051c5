import { LivingOwners } from "../../kit/lock/living_owners.ts";
import { machineProcesses, type ProcessTable } from "../../kit/lock/process_table.ts";
import type { FileSystem } from "../../kit/files/file_system.ts";
import { nodeFileSystem } from "../../kit/files/node_file_system.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import { assertRange } from "../../kit/pure/arguments.ts";
import { type LogEnvironment, systemLogEnvironment } from "./log_environment.ts";

/** Options of `FileLogStore`. */
export interface FileLogStoreOptions {
  /** A directory exclusive to this node, created if missing. */
  readonly directory: string;
  /** The cluster's name. A directory of another cluster is rejected. */
  readonly cluster: string;
  /** The member's ID. A directory of another member is rejected. */
  readonly nodeId: string;
  /** The segment size, 4 KiB to 1 GiB. Compaction frees whole segments. @default {16777216} */
  readonly segmentBytes?: number;
  /**
   * The size of a reserve file, which is deleted when the disk fills to allow an orderly shutdown.
   * Zero disables it.
   *
   * @default {1048576}
   */
  readonly reserveBytes?: number;
  /**
   * The idle time after which the log records that all batches are durable, so recovery can
   * distinguish corruption from a torn write.
   *
   * @default {1000}
   */
  readonly idleMs?: number;
  /**
   * The mean sync latency, in milliseconds, below which small writes run on the event loop instead
   * of the thread pool. This halves latency and saves CPU for sequential commands. Such writes
   * block the process, so a disk stall blocks it once before the store temporarily returns to the
   * pool. Zero disables inline writes.
   *
   * @default {1}
   */
  readonly inlineSyncBelowMs?: number;
  /** Called after each sync with its duration and the number of batches it made durable. */
  readonly onSync?: (ms: number, batches: number) => void;
  /** A monotonic clock in milliseconds, used to measure disk latency. @default {performance.now} */
  readonly now?: () => number;
  /** The file system. @default {`node:fs`} */
  readonly files?: FileSystem;
  /**
   * Checks whether a lock's owner is still running.
   * @default {a liveness check through the directory; with `files`, the host's process table}
   */
  readonly processes?: ProcessTable;
  /** Timers and randomness, for a simulation in virtual time. @default {those of the process} */
  readonly environment?: LogEnvironment;
}

/** Options with defaults applied. */
export type ResolvedFileLogStoreOptions =
  & Required<Omit<FileLogStoreOptions, "onSync">>
  & Pick<FileLogStoreOptions, "onSync">;

const KNOWN: readonly string[] = [
  "directory",
  "cluster",
  "nodeId",
  "segmentBytes",
  "reserveBytes",
  "idleMs",
  "inlineSyncBelowMs",
  "onSync",
  "now",
  "files",
  "processes",
  "environment",
];

/**
 * Validates options and applies defaults.
 *
 * @throws {RangeError} An option is out of range.
 * @throws {TypeError} An option is missing or unknown.
 */
export function resolveFileLogStoreOptions(
  options: FileLogStoreOptions,
): ResolvedFileLogStoreOptions {
  assertKnown("open a log", options, KNOWN);
  for (const name of ["directory", "cluster", "nodeId"] as const) {
    if (typeof options[name] === "string") continue;
    throw new TypeError(
      `Cannot open a log as '${name}' must be a string: current value is ${options[name]}`,
    );
  }
  const { files = nodeFileSystem } = options;
  const resolved: ResolvedFileLogStoreOptions = {
    now: () => performance.now(),
    ...options,
    files,
    processes: options.processes ??
      (files === nodeFileSystem ? new LivingOwners(options.directory) : machineProcesses),
    environment: options.environment ?? systemLogEnvironment,
    segmentBytes: options.segmentBytes ?? 16 * 2 ** 20,
    reserveBytes: options.reserveBytes ?? 2 ** 20,
    idleMs: options.idleMs ?? 1000,
    inlineSyncBelowMs: options.inlineSyncBelowMs ?? 1,
  };
  const { segmentBytes, inlineSyncBelowMs } = resolved;
  assertRange("open a log", "segmentBytes", segmentBytes, {
    type: "integer",
    min: 4096,
    max: 2 ** 30,
  });
  assertRange("open a log", "inlineSyncBelowMs", inlineSyncBelowMs, { min: 0 });
  return resolved;
}
