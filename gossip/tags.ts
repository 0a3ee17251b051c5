/**
 * The validation and encoding of a node's tags, which both protocols carry as JSON.
 *
 * @module
 */
import { shown } from "../kit/pure/words.ts";
import type { Tags } from "../shard/peer.ts";
import { utf8Length } from "../kit/pure/utf8_length.ts";

/** Maximum size of a node's tags as JSON, in bytes of UTF-8. Serf has the same limit. */
export const MAX_TAGS_BYTES = 512;

export const NO_TAGS: Tags = /* @__PURE__ */ Object.freeze({});

/** Tags as a caller gives them. A tag whose value is `undefined` is omitted. */
export type TagsInit = Readonly<Record<string, string | undefined>>;

/**
 * Validates tags, and returns a frozen copy whose keys have the same order on every node.
 *
 * @throws {TypeError} When they are not a plain object of strings.
 * @throws {RangeError} When they exceed {@link MAX_TAGS_BYTES}.
 */
export function checkTags(action: string, given: unknown, option = "tags"): Tags {
  const fail = (rule: string, value: string) =>
    `Cannot ${action} as ${rule}: current value is ${value}`;
  if (Object.prototype.toString.call(given) !== "[object Object]") {
    throw new TypeError(fail(`'${option}' must be a plain object`, shown(given)));
  }
  const entries = Object.entries(given as TagsInit).filter(([, value]) => value !== undefined);
  for (const [key, value] of entries) {
    if (typeof value === "string") continue;
    throw new TypeError(fail(`'${option}.${key}' must be a string`, shown(value)));
  }
  const tags = sorted(entries as [string, string][]);
  const bytes = utf8Length(encodeTags(tags));
  if (bytes <= MAX_TAGS_BYTES) return tags;
  throw new RangeError(
    fail(`'${option}' must have at most ${MAX_TAGS_BYTES} bytes as JSON`, `${bytes} bytes`),
  );
}

/** Encodes valid tags. */
export function encodeTags(tags: Tags): string {
  return JSON.stringify(tags);
}

/** Decodes a peer's tags. Returns `undefined` unless {@link checkTags} accepts them. */
export function decodeTags(json: string): Tags | undefined {
  if (json.length > MAX_TAGS_BYTES || utf8Length(json) > MAX_TAGS_BYTES) return undefined;
  try {
    return checkTags("decode tags", JSON.parse(json));
  } catch {
    return undefined;
  }
}

/** The `tags` field of a peer or an event, which is absent if there are none. */
export function tagsField(tags: Tags | undefined): { readonly tags?: Tags } {
  return tags === undefined || Object.keys(tags).length === 0 ? NO_TAGS : { tags };
}

function sorted(entries: [string, string][]): Tags {
  return Object.freeze(Object.fromEntries(entries.sort(([a], [b]) => a < b ? -1 : 1)));
}
