/**
 * The findings of `salvage`, for programs and for people.
 *
 * @module
 */
import type { Salvaged } from "../cluster/member/backup/salvage/salvage.ts";
import { isSetAside, pathOf, type Source } from "../cluster/member/backup/salvage/sources.ts";

const MAX_SHOWN_KEYS = 20;

/** Some partitions of one folder. */
interface FolderPartitions {
  readonly folder: string;
  readonly partitions: readonly number[];
}

/** The output of `--json`, beside the file and its size. */
export interface SalvageReport {
  /** The file with the settings and policies. */
  readonly state: string | null;
  /** The number of partitions, which only a state has. */
  readonly partitions: number | null;
  readonly used: readonly FolderPartitions[];
  /** The partitions that no folder had. Without a state, only those below the highest one found. */
  readonly missing: readonly number[];
  /** Those of them in which the state lists data, if it describes the folders' history. */
  readonly missingWithData: readonly number[] | null;
  readonly damaged: readonly { readonly file: string; readonly problem: string }[];
  /** The partitions whose part of a snapshot has the damage. */
  readonly incomplete: readonly number[];
  /** Unused replicas from before their partitions started empty. */
  readonly earlier: readonly FolderPartitions[];
  /** Unused replicas of another history. */
  readonly diverged: readonly FolderPartitions[];
  /** The deletions of tails in stores, lists and sets. */
  readonly deleted: Salvaged["deleted"];
  /** Whether the folders are tails, so that the backup has only the entries that their writes set. */
  readonly tailsOnly: boolean;
  /** Whether all folders were set aside, so that the state is of the cluster that continued without them. */
  readonly setAside: boolean;
  /** Other data in the members' directories. */
  readonly notRead: readonly string[];
}

export function reportOf(
  { replicas, earlier, diverged, deleted, damages, saved }: Salvaged,
  sources: readonly Source[],
  notRead: readonly string[],
): SalvageReport {
  const byFolder = (all: Salvaged["earlier"]) =>
    sources.map((source) => ({
      folder: pathOf(source),
      partitions: all.filter((one) => one.source === source).map(({ partition }) => partition)
        .sort((a, b) => a - b),
    })).filter(({ partitions }) => partitions.length > 0);
  const records = saved?.state.partitions;
  const found = new Set(replicas.map(({ partition }) => partition));
  const missing = Array.from({ length: records?.length ?? replicas.at(-1)!.partition }, (_, i) => i)
    .filter((partition) => !found.has(partition));
  const setAside = sources.every(isSetAside);
  return {
    state: saved?.path ?? null,
    partitions: records?.length ?? null,
    used: byFolder(replicas),
    missing,
    missingWithData: records === undefined || setAside
      ? null
      : missing.filter((partition) => records[partition]!.storeGeneration !== undefined),
    damaged: damages.map(({ path, how }) => ({ file: path, problem: how })),
    incomplete: replicas.filter(({ isFragment }) => isFragment).map(({ partition }) => partition),
    earlier: byFolder(earlier),
    diverged: byFolder(diverged),
    deleted,
    tailsOnly: replicas[0]!.isTail,
    setAside,
    notRead,
  };
}

export function linesOf(report: SalvageReport): readonly string[] {
  const { state, used, damaged, incomplete, earlier, diverged, deleted, notRead } = report;
  return [
    ...used.map(({ folder, partitions }) => `From ${folder}: ${named(partitions)}.`),
    ...report.tailsOnly
      ? [
        "The backup has only the entries and items that these uncommitted writes set, and none of their deletions.",
        ...deleted.slice(0, MAX_SHOWN_KEYS).map(describeDeletion),
        ...deleted.length > MAX_SHOWN_KEYS ? [`--json lists all ${deleted.length} deletions.`] : [],
      ]
      : coverageOf(report),
    state === null
      ? "The backup has no settings and no policies: found no readable state.json or member.json with this cluster's state."
      : report.setAside
      ? `Settings and policies are from ${state}, and may have changed since the files were set aside.`
      : `Settings and policies are from ${state}.`,
    ...damaged.map(({ file, problem }) =>
      `${file} ${problem}: only what precedes the damage was read.`
    ),
    ...incomplete.length > 0 ? [`Entries may be missing from ${named(incomplete)}.`] : [],
    ...earlier.map(({ folder, partitions }) =>
      `${folder} has entries from before ${
        named(partitions)
      } started again. They are not in the backup: to get them, leave out the newer folders.`
    ),
    ...diverged.map(({ folder, partitions }) =>
      `${folder} has another history of ${
        named(partitions)
      }, which may have writes that the backup lacks: to get them, salvage that folder alone.`
    ),
    ...notRead.map((path) => `Not read: ${path}`),
  ];
}

function describeDeletion(
  { store, key, collection, item, isTrimmed }: SalvageReport["deleted"][number],
): string {
  const of = `${collection ?? "store"} ${JSON.stringify(store)}`;
  const subject = `the key ${JSON.stringify(key)} of the ${of}`;
  if (item !== undefined) return `They removed ${JSON.stringify(item)} from ${subject}.`;
  return isTrimmed ? `They removed the oldest items of ${subject}.` : `They deleted ${subject}.`;
}

function coverageOf({ partitions, used, missing, missingWithData }: SalvageReport): string[] {
  if (partitions === null) {
    const highest = Math.max(...used.map(({ partitions }) => partitions.at(-1)!));
    const gaps = missing.length > 0 ? `${named(missing)}, or ` : "";
    return [
      `No folder had ${gaps}a partition above ${highest}. The number of partitions is unknown.`,
    ];
  }
  if (missing.length === 0) return [`Found every partition (${partitions}).`];
  if (missingWithData === null) {
    return [
      `No folder had ${
        named(missing)
      }. If other members have set files aside at the same time, add those folders, but not their directories.`,
    ];
  }
  const withData = new Set(missingWithData);
  const unused = missing.filter((partition) => !withData.has(partition));
  return [
    ...withData.size > 0
      ? [`No folder had ${named(missingWithData)}, which held data: add other members' folders.`]
      : [],
    ...unused.length > 0
      ? [`No folder had ${named(unused)}, in which the saved state lists no data.`]
      : [],
  ];
}

/** Formats sorted numbers, as in "partitions 0-2, 5". */
function named(partitions: readonly number[]): string {
  const ranges: [first: number, last: number][] = [];
  for (const partition of partitions) {
    const range = ranges.at(-1);
    if (range?.[1] === partition - 1) range[1] = partition;
    else ranges.push([partition, partition]);
  }
  const texts = ranges.map(([first, last]) => first === last ? first : `${first}-${last}`);
  return `${partitions.length === 1 ? "partition" : "partitions"} ${texts.join(", ")}`;
}
