/**
 * Generations of a cluster. Each bootstrap starts one, which has its own cluster id. Epochs and
 * versions are ordered only within a generation: members that `recover()` gave up can resume theirs,
 * and then issue higher ones than its successor.
 *
 * @module
 */
import { crc32 } from "../../../kit/pure/crc32.ts";

/** The end of a Raft log. */
export interface LogEnd {
  readonly term: number;
  readonly index: number;
}

/** The end of the survivors' newest log at the time of a `recover()`. */
export interface Fork extends LogEnd {
  /** The tag of the generation that was given up. */
  readonly parentTag: number;
}

const FORK = /\.\d+-\w+-([0-9a-z]+)-([0-9a-z]+)-([0-9a-z]+)$/;

/** Shortens a cluster id to 30 bits, which every engine holds as a small integer. */
export function generationTag(cluster: string): number {
  return crc32(new TextEncoder().encode(cluster)) >>> 2;
}

/**
 * The suffix that records a fork in the successor's id. There it is saved atomically with the
 * recovery.
 */
export function forkSuffix(parent: string, { term, index }: LogEnd): string {
  return [generationTag(parent), term, index].map((part) => `-${part.toString(36)}`).join("");
}

/** The fork that an id records. Automatic re-bootstraps, and releases up to 0.6.0, record none. */
export function forkOf(cluster: string): Fork | undefined {
  const parts = FORK.exec(cluster)?.slice(1).map((part) => Number.parseInt(part, 36));
  return parts && { parentTag: parts[0]!, term: parts[1]!, index: parts[2]! };
}
