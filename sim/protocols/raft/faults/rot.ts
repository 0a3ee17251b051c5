import { castagnoli, ieee } from "../../../../raft/wal/core/checksum.ts";
import { openSegment } from "../../../../raft/wal/core/open_segment.ts";
import { recoverWal, type WalRecovery } from "../../../../raft/wal/core/recover.ts";
import { parseSegmentName } from "../../../../raft/wal/core/segment.ts";
import type { WalOptions } from "../../../../raft/wal/core/wal_contract.ts";
import { WalCorruptError } from "../../../../raft/storage_error.ts";
import type { Prng } from "../../../../kit/pure/prng.ts";
import type { SimDisk } from "../../../disk/disk.ts";
import { between, oneOf } from "../../../draw.ts";
import { ViolationError } from "../../../violation.ts";
import type { Machine } from "../process/machine.ts";
import { walOptionsOf } from "../process/process_disk.ts";

const CHECKSUMS = [ieee, castagnoli];
/** Maximum bit flips to try. Most of a segment is unused, and flips there have no effect. */
const TRIES = 40;

/**
 * Flips one bit in the synced log of a stopped machine. Undetectable flips are reverted: damage to
 * trailing batches that no later batch marks as durable is indistinguishable from a torn write.
 *
 * @returns Whether the log is now corrupt. Otherwise it is unchanged.
 * @throws {ViolationError} When the log opens with altered or missing data.
 */
export function rot(machine: Machine, segmentBytes: number, random: Prng): boolean {
  const { disk, id } = machine;
  const options = walOptionsOf(machine, segmentBytes);
  const names = disk.names.filter((name) => parseSegmentName(name) !== undefined);
  if (names.length === 0) return false;
  const whole = recovered(disk, machine, options);
  if (whole === undefined) return false;
  const claimed = lastClaimed(disk, names, { options, through: whole.state.batchSeq });
  for (let tries = 0; tries < TRIES; tries++) {
    const name = oneOf(random, names);
    const before = disk.read(name)!.slice();
    const bytes = before.slice();
    const at = between(random, 0, bytes.length - 1);
    bytes[at] = bytes[at]! ^ (1 << between(random, 0, 7));
    disk.plant(name, bytes);
    const rotten = recovered(disk, machine, options);
    if (rotten === undefined) return true;
    const { batchSeq } = rotten.state;
    if (
      batchSeq >= whole.state.batchSeq ? contentOf(rotten) !== contentOf(whole) : batchSeq < claimed
    ) {
      throw new ViolationError(
        "rot-refused",
        `${id} starts with a changed bit at ${at} of ${name}: batch ${batchSeq} of ${whole.state.batchSeq}, durable ${claimed}`,
      );
    }
    disk.plant(name, before);
  }
  return false;
}

/** Returns the recovered state, or `undefined` if the log refuses to open. */
function recovered(
  disk: SimDisk,
  { snapshots }: Machine,
  options: WalOptions,
): WalRecovery | undefined {
  const found = { expected: true, snapshots: snapshots.map(({ meta }) => meta) };
  try {
    return recoverWal({ ...found, files: disk.files(), spareBytes: 0 }, options, CHECKSUMS);
  } catch (error) {
    if (error instanceof WalCorruptError) return undefined;
    throw error;
  }
}

/** Returns the last batch that a later batch marks as durable. */
function lastClaimed(
  disk: SimDisk,
  names: readonly string[],
  { options, through }: { readonly options: WalOptions; readonly through: number },
): number {
  let claimed = 0;
  for (const name of names) {
    const { reader } = openSegment(name, disk.files(), options, CHECKSUMS);
    for (const { header } of reader.headersFrom(0)) {
      if (header.seq <= through) claimed = Math.max(claimed, header.durableSeq);
    }
  }
  return claimed;
}

function contentOf({ opened: { hardState, entries } }: WalRecovery): string {
  const all = entries.map(({ index, term, kind, data }) => [index, term, kind, [...data]]);
  return JSON.stringify([hardState, all]);
}
