import { misuse } from "../../../kit/pure/options.ts";

/**
 * A partition number. The type is branded so that other numbers are not mistaken for one: convert a
 * number to a string to use it as a key.
 */
export type PartitionId = number & { readonly "is a partition": true };

/** The maximum partition count. */
export const MAX_PARTITIONS = 4_096;

/**
 * Validates a partition number.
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

/** A partition's display name: `partition-7`. */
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
