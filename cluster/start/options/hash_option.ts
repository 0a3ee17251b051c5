import type { PartitionHash } from "../../coordination/placement/partitioner.ts";
import type { HashFamily } from "../../../shard/hash/family.ts";
import { fail } from "./option_checks.ts";

/**
 * The hashes of empty input. They tell the exported families from a seeded or wider one of the same
 * name, and also recognize those of another copy of the package.
 */
const EMPTY_HASHES = [["xxh64", 0xef46db3751d8e999n], ["md5", 0xd41d8cd9n]] as const;

/** Resolves the option `hash` to the name that the cluster stores. */
export function hashNameOf(
  option: PartitionHash | HashFamily | undefined,
): PartitionHash | undefined {
  if (option === undefined || option === "xxh64" || option === "md5") return option;
  for (const [name, value] of EMPTY_HASHES) {
    if (option?.name === name && option.hash?.(new Uint8Array()) === value) return name;
  }
  return fail(
    "hash",
    "must be this package's xxh64 or md5, or its name (the 'sharder' of a Node takes any hash)",
    option?.name ?? option,
  );
}
