/**
 * State versions, from which epochs and fencing tokens start. They follow the wall clock wherever
 * the record of the latest one may be lost.
 *
 * @module
 */
import type { Command } from "./commands.ts";
import type { State } from "./state.ts";

const VERSION_EPOCH_MS = 1_577_836_800_000;
/** More than a cluster commits commands, or a partition issues tokens. */
export const VERSIONS_PER_SECOND = 2 ** 20;
/** The state keeps this many of the latest gaps. */
export const MAX_GAPS = 32;

/** The state version from which a cluster continues if it is bootstrapped or restored at a wall time. */
export function versionAt(wallMs: number): number {
  return secondsOf(wallMs) * VERSIONS_PER_SECOND;
}

/** Whole seconds since 2020. */
export function secondsOf(wallMs: number): number {
  return Math.max(0, Math.floor((wallMs - VERSION_EPOCH_MS) / 1_000));
}

/**
 * How many versions a command skips. A partition counts its tokens up from its epoch, and a database
 * may have lost that count, so the epoch of a load must exceed any count that it can have reached.
 *
 * @param next The command's version if it skips none.
 */
export function skippedVersions(state: State, command: Command, next: number): number {
  if (command.type === "advance") return command.past > next ? command.past - next : 0;
  if (command.type !== "assign") return 0;
  let minimum = next;
  for (const { partition, load } of command.changes) {
    if (load === undefined) continue;
    const latest = Math.max(state.partitions[partition]?.version ?? 0, versionAt(command.atMs));
    minimum = Math.max(minimum, latest + VERSIONS_PER_SECOND);
  }
  // Whole seconds keep the random offset that tells apart the histories of two controllers.
  return Math.ceil((minimum - next) / VERSIONS_PER_SECOND) * VERSIONS_PER_SECOND;
}

/**
 * The log index of the last command that gave a partition its store, or 0 if there is none or a
 * database has the data. Each later restart can raise it by the entries of its election, which have
 * no versions. If gaps may have been dropped since, it is the index before the oldest that is left.
 */
export function storesIndexOf(
  { partitions = [], baseVersion, gaps = [], persistence }: State,
): number {
  const created = partitions.reduce((last, one) => Math.max(last, one.storeGeneration ?? 0), 0);
  if (created === 0 || persistence !== undefined) return 0;
  const version = gaps.length < MAX_GAPS ? created : Math.max(created, gaps[0]![0]);
  const later = gaps.filter(([after]) => after >= version);
  return version - baseVersion + later.reduce((sum, [after, next]) => sum + next - after - 1, 0);
}
