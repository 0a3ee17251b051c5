import { maxTombstones, type ScuttlebuttSettings } from "../options.ts";
import { COMPACT_KEY, type Entry, INTERNAL_PREFIX } from "./model.ts";
import type { NodeRecord } from "./record.ts";

/**
 * Detects an entry that a correct owner never sends. Later entries must be dropped too, or they
 * would leave a gap.
 */
export function entryFault(
  record: NodeRecord,
  entry: Entry,
  settings: ScuttlebuttSettings,
): readonly [reason: string, detail: string] | undefined {
  const { key, value, internal, deleted, version } = entry;
  if (internal !== key.startsWith(INTERNAL_PREFIX)) {
    return [
      "decode",
      `${record.id} wrongly marks key ${key} as ${internal ? "" : "not "}internal`,
    ];
  }
  if (key === COMPACT_KEY && !deleted) {
    const number = Number(value);
    if (!/^(0|[1-9]\d{0,15})$/.test(value) || number >= version) {
      return [
        "decode",
        `${record.id} has the invalid compaction marker ${value} at version ${version}`,
      ];
    }
  }
  // Allow twice the owner's limit: until the compaction marker arrives, a replica has both old
  // and new entries.
  const { maxKeys, maxNodeBytes } = settings;
  const others = maxTombstones(settings) + 64;
  const max = 2 * (maxKeys + others);
  const maxBytes = 2 * maxNodeBytes + others * 512;
  if (record.size >= max || record.bytes + value.length > maxBytes) {
    return ["limit", `${record.id} exceeds maxKeys or maxNodeBytes`];
  }
  return undefined;
}
