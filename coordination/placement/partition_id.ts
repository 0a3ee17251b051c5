import { misuse } from "../../kit/pure/options.ts";

/** The number of a partition. Its own type, so that a number of yours is not taken for one: make a text of it to use it as a key. */
export type PartitionId = number & { readonly "is a partition": true };

/** Most partitions of a cluster. */
export const MAX_PARTITIONS = 4_096;

/**
 * Takes a number for that of a partition.
 *
 * @param partitions How many there are.
 * @throws {RangeError} Unless it is an integer from 0 to `partitions` - 1.
 */
export function partitionAt(number: number, partitions: number): PartitionId {
  if (Number.isInteger(number) && number >= 0 && number < partitions) return number as PartitionId;
  throw new RangeError(
    misuse("find a partition", `its number must be from 0 to ${partitions - 1}`, number),
  );
}

/** A partition as texts name it: `partition-7`. */
export function partitionName(partition: PartitionId): string {
  return `partition-${partition}`;
}

/** Reads `partition-7` or `7`; `undefined` if it is neither, or there is no such partition. */
export function parsePartition(text: string, partitions: number): PartitionId | undefined {
  const digits = /^(?:partition-)?(0|[1-9]\d{0,3})$/.exec(text)?.[1];
  return digits === undefined || Number(digits) >= partitions
    ? undefined
    : Number(digits) as PartitionId;
}
