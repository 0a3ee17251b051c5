/**
 * The checksum of a copied job. The adapter imports it without the code of the leader.
 *
 * @module
 */
import { crc32c } from "../../../../kit/pure/crc32.ts";
import type { JobCopy } from "./copies.ts";

/** Covers the parts of a waiting job that a producer can change. */
export function checksumOf(
  { body, fields, score }: Pick<JobCopy, "body" | "fields" | "score">,
): number {
  return crc32c(
    new TextEncoder().encode(`${fields.timestamp} ${fields.priority || 0} ${score} ${body}`),
  );
}
