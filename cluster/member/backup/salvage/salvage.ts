/**
 * Builds a backup from members' files, without a cluster.
 *
 * @module
 */
import { bytesFromBase64 } from "../../../../kit/base64.ts";
import { NO_STATE } from "../../../coordination/core/state.ts";
import { versionAt, VERSIONS_PER_SECOND } from "../../../coordination/core/versions.ts";
import { type Change, compareMarks, expiresAtMsOf } from "../../../store/core/change.ts";
import { isGrouped, namespaceOf, TOMBSTONES } from "../../../store/core/keys.ts";
import { chunksOf } from "../../../store/core/replica/snapshot.ts";
import type { Deletion } from "../../../store/core/replica/tail_content.ts";
import {
  findFork,
  type OwnHistory,
  settlesChange,
} from "../../../store/core/replication/timelines.ts";
import type { Damage } from "../../../store/wal/read_only.ts";
import type { Service } from "../../service.ts";
import { encodeFrame, writeBackup } from "../format.ts";
import { type StoredFormat, StoredFormats } from "../stored_formats.ts";
import { pagesOf } from "../pages.ts";
import { stateFrames } from "../state_frames.ts";
import { newestState, type SavedState } from "./saved_state.ts";
import { pathOf, type Source } from "./sources.ts";
import { loadReplicas, type StoredReplica } from "./stored_replicas.ts";

/** The data that some sources hold together. */
export interface Salvaged {
  /** The newest replica of each partition, by partition. */
  readonly replicas: readonly StoredReplica[];
  /** Replicas with entries from before their partition started empty, which the newest lacks. */
  readonly earlier: readonly Pick<StoredReplica, "partition" | "source">[];
  /** Replicas whose history has parted from the newest, as when other disks were restored. */
  readonly diverged: readonly Pick<StoredReplica, "partition" | "source">[];
  /** The deletions of tails in stores, lists and sets, which a backup cannot express. */
  readonly deleted: readonly Deletion[];
  readonly damages: readonly Damage[];
  readonly saved: SavedState | undefined;
  /** The highest version of the cluster state in any file. */
  readonly version: number;
}

/**
 * Loads the sources one at a time, and keeps the newest replica of each partition.
 *
 * @param allowsDamage Whether to use what precedes the damage in a source.
 * @throws {Error} When a source is damaged, they are of different clusters, have no data, or only some
 * are tails.
 */
export async function salvage(
  sources: readonly Source[],
  services: readonly Service[],
  allowsDamage: boolean,
): Promise<Salvaged> {
  const newest = new Map<number, StoredReplica>();
  const occupied: Pick<StoredReplica, "partition" | "source" | "storedSince">[] = [];
  const histories: History[] = [];
  const tails = new Map<number, readonly Change[]>();
  const damages: Damage[] = [];
  let first: { readonly source: Source; readonly lineage: string } | undefined;
  let highest = 0;
  for (const source of sources) {
    const { lineage, replicas, version, damage } = await loadReplicas(source);
    if (damage !== undefined) {
      if (!allowsDamage) {
        throw new Error(
          `${damage.path} ${damage.how}: leave its folder out, or add --partial to use what precedes the damage`,
        );
      }
      damages.push(damage);
    }
    if (lineage === "") continue;
    first ??= { source, lineage };
    if (lineage !== first.lineage) {
      throw new Error(
        `${pathOf(first.source)} and ${
          pathOf(source)
        } are of different clusters: salvage each into its own file`,
      );
    }
    highest = Math.max(highest, version);
    for (const one of replicas) {
      const { partition, storedSince, replica } = one;
      const other = newest.values().next().value ?? one;
      if (other.isTail !== one.isTail) {
        throw new Error(
          `${
            pathOf(one.isTail ? source : other.source)
          } has only writes that the cluster continued without: salvage such folders into a file of their own`,
        );
      }
      if (replica.entries.size > 0 && !one.isTail) {
        occupied.push({ partition, source, storedSince });
      }
      if (!one.isTail) {
        histories.push({
          partition,
          source,
          storedSince,
          last: one.last,
          timelines: replica.timelines,
          log: { epochEnds: replica.log.epochEnds },
        });
      }
      if (one.isTail) tails.set(partition, [...tails.get(partition) ?? [], ...one.changes]);
      const best = newest.get(partition);
      if (best === undefined || compareReplicas(one, best) > 0) newest.set(partition, one);
      const unused = newest.get(partition) === one ? best : one;
      if (unused?.isTail) addMissing(newest.get(partition)!, unused);
      // The replicas of a source share objects, so one that is kept may retain the others.
      unused?.replica.clear();
    }
  }
  if (first === undefined || newest.size === 0) {
    const causes = damages.map(({ path, how }) => `; ${path} ${how}`);
    throw new Error(`no folder has a complete replica${causes.join("")}`);
  }
  const saved = await newestState(sources, first.lineage);
  const formats = new StoredFormats(services);
  const deleted = [...tails].flatMap(([partition, changes]) =>
    completeTail(newest.get(partition)!, changes.toSorted(compareMarks), formats)
  );
  return {
    replicas: [...newest.values()].sort((a, b) => a.partition - b.partition),
    earlier: occupied.filter((one) => one.storedSince < newest.get(one.partition)!.storedSince),
    diverged: histories.filter((one) => hasDiverged(one, newest.get(one.partition)!)),
    deleted,
    damages,
    saved,
    version: Math.max(highest, saved?.state.version ?? 0),
  };
}

/** Yields the bytes of a backup, and reports the number of entries in each frame. */
export function backupOf(
  { replicas, saved, version }: Salvaged,
  services: readonly Service[],
  wallMs: number,
  onEntries: (count: number) => void,
): AsyncGenerator<Uint8Array> {
  const formats = new StoredFormats(services);
  return writeBackup(async function* () {
    yield* stateFrames(saved?.state ?? NO_STATE).map(encodeFrame);
    let highest = Math.max(version, versionAt(wallMs));
    for (const { replica } of replicas) {
      for (
        const { frame, entries, isContinued, token } of pagesOf(replica.entries.openView(), formats)
      ) {
        highest = Math.max(highest, token);
        if (entries === 0) continue;
        if (!isContinued) onEntries(entries);
        yield bytesFromBase64(frame);
      }
    }
    // The files lack the tokens of missing partitions and lost changes. As after a re-bootstrap,
    // the time and a margin exceed those.
    yield encodeFrame({ type: "token", content: highest + VERSIONS_PER_SECOND });
  }());
}

/** Tails of one partition have different keys, so the older one adds to the newer. */
function addMissing(
  { replica: { entries }, changes }: StoredReplica,
  older: StoredReplica,
): void {
  const rewritten = keysOf(changes);
  for (const chunk of chunksOf(older.replica, () => 64 * 1024)) {
    for (const [key, text, position, expiresAtMs] of chunk.entries) {
      if (key.startsWith(TOMBSTONES)) continue; // its position says nothing about the newer tail
      if (rewritten.has(key)) continue;
      if (entries.peek(key).text === null) entries.apply(key, text, position, expiresAtMs);
    }
  }
}

/** Rebuilds the entries that are of no use alone, and returns what the tails have deleted. */
function completeTail(
  { replica: { entries }, last }: StoredReplica,
  changes: readonly Change[],
  formats: StoredFormats,
): readonly Deletion[] {
  const deletions: (readonly Deletion[])[] = [];
  const rebuilds = new Set<NonNullable<StoredFormat["fromTails"]>>();
  for (const key of keysOf(changes)) {
    const fromTails = formats.fromTailsOf(key);
    if (fromTails !== undefined) {
      rebuilds.add(fromTails);
      entries.apply(key, null, last.position);
    } else if (!isGrouped(key) && entries.peek(key).text === null) {
      const namespace = namespaceOf(key);
      deletions.push([{ store: namespace.slice(0, -1), key: key.slice(namespace.length) }]);
    }
  }
  for (const fromTails of rebuilds) {
    const { writes, deleted } = fromTails(changes);
    for (const one of writes) entries.apply(one[0], one[1], last.position, expiresAtMsOf(one));
    deletions.push(deleted);
  }
  return deletions.flat();
}

function keysOf(changes: readonly Change[]): ReadonlySet<string> {
  return new Set(changes.flatMap(({ writes }) => writes.map(([key]) => key)));
}

type History = OwnHistory & Pick<StoredReplica, "partition" | "source" | "storedSince" | "last">;

function hasDiverged(one: History, { storedSince, last, replica }: StoredReplica): boolean {
  const fork = findFork(one, { epoch: last.epoch, timelines: replica.timelines });
  return one.storedSince === storedSince && !settlesChange(fork, one.last);
}

/** Positive if `a` is the better one. Logs are compared as in Raft's election restriction (§5.4.1). */
function compareReplicas(a: StoredReplica, b: StoredReplica): number {
  return +b.isFragment - +a.isFragment || a.storedSince - b.storedSince ||
    compareMarks(a.last, b.last) || +b.isDamaged - +a.isDamaged;
}
