import { Buffer } from "node:buffer";
import type { Prng } from "../../../kit/pure/prng.ts";
import type { SimDisk } from "../../disk/disk.ts";
import { ROOT, type Volume } from "./volume.ts";

/** Damage that was done to the directory of a stopped member. */
export interface Harm {
  /** For the log. Its first word is counted. */
  readonly text: string;
  /** Whether the Raft log may now look like an intact, older one. */
  readonly mayRewindRaft: boolean;
  /** The same for the data. */
  readonly mayRewindData: boolean;
}

const DAMAGES = ["lost-end", "zeroed-end", "flipped-bit", "missing-file"] as const;
const RAFT_SEGMENT = /\/wal-[^/]*\.log$/;
const DATA_LOG = new RegExp(`^${ROOT}/data/log-(\\d+)$`);
/** The first bytes of a batch of the data journal. */
const BATCH_START = Uint8Array.of(0xff, 0x63, 0x6b, 0x64);

/** Empties a directory, replaces it with one of its earlier copies, or damages one of its files. */
export function harm(volume: Volume, copies: readonly SimDisk[], random: Prng): Harm {
  const draw = random();
  if (draw < 0.25 && copies.length > 0) {
    const at = random() < 0.4 ? 0 : Math.floor(random() * copies.length);
    volume.disk = copies[at]!.fork();
    return { text: `older-copy ${at}`, mayRewindRaft: true, mayRewindData: true };
  }
  if (draw < 0.35) {
    volume.empty();
    return { text: "empty-directory", mayRewindRaft: false, mayRewindData: false };
  }
  return damageFile(volume.disk, drawFile(volume.disk, random), random);
}

function damageFile(disk: SimDisk, path: string, random: Prng): Harm {
  const damage = pick(DAMAGES, random);
  const bytes = disk.read(path)!.slice();
  // Logs are preallocated, and damage to their unused zeros would rarely matter.
  const usedBytes = bytes.findLastIndex(Boolean) + 1;
  const offset = Math.floor(usedBytes * pick([random(), random() ** 3, 1 - random() ** 3], random));
  // A flip before the last batch is followed by a valid one, and must be detected.
  const isInLastBatch = offset >= Buffer.from(bytes).lastIndexOf(BATCH_START);
  const mayRewindData = path === newestDataLog(disk) && (damage !== "flipped-bit" || isInLastBatch);
  if (damage === "missing-file") disk.lose(path);
  else if (damage === "lost-end") disk.plant(path, bytes.subarray(0, offset));
  else if (damage === "zeroed-end") disk.plant(path, bytes.fill(0, offset));
  else {
    bytes[offset]! ^= 1 << Math.floor(8 * random());
    disk.plant(path, bytes);
  }
  return {
    text: `${damage} ${path} at ${offset} of ${usedBytes}`,
    mayRewindRaft: RAFT_SEGMENT.test(path),
    mayRewindData,
  };
}

/** Each kind of file is equally likely, except that the two logs are drawn more often. */
function drawFile(disk: SimDisk, random: Prng): string {
  const paths = disk.names.filter((path) => disk.read(path)!.length > 0);
  const logs = [paths.findLast((path) => RAFT_SEGMENT.test(path)), newestDataLog(disk)]
    .filter((path) => path !== undefined);
  if (logs.length > 0 && random() < 0.5) return pick(logs, random);
  const kinds = Map.groupBy(paths, (path) => path.replace(/[\da-f]*\d[\da-f]*/g, ""));
  return pick(pick([...kinds.values()], random), random);
}

function newestDataLog({ names }: SimDisk): string | undefined {
  const numberOf = (path: string): number => Number(DATA_LOG.exec(path)![1]);
  return names.filter((path) => DATA_LOG.test(path)).sort((a, b) => numberOf(b) - numberOf(a))[0];
}

export function pick<T>(items: readonly T[], random: Prng): T {
  return items[Math.floor(random() * items.length)]!;
}
