/**
 * Sharding by the tags of peers.
 *
 * @module
 */
import { synchronous } from "../../kit/pure/synchronous.ts";
import { checkTags } from "../../gossip/tags.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import { listed, shown } from "../../kit/pure/words.ts";
import type { NodeSpec } from "../../shard/node.ts";
import type { Peer, Tags } from "../../shard/peer.ts";
import type { Algorithm } from "../../shard/placement.ts";

/**
 * The tags that decide which peers own keys, and how many. All nodes that look up owners need the
 * same settings.
 *
 * @example Usage
 * ```ts
 * import { Node } from "@ck/cluster/membership";
 * import { memoryNetwork } from "@ck/cluster/transport";
 * import { assertEquals } from "@std/assert";
 *
 * await using node = new Node({
 *   name: "a",
 *   advertiseAddr: "10.0.0.1:8080",
 *   clusterName: "example",
 *   transport: memoryNetwork().transport("10.0.0.1:8080"),
 *   tags: { role: "querier" },
 *   shardByTags: { select: { role: "ingester" }, weight: "cores", zone: "zone" },
 * });
 * await node.changeState("participant");
 * assertEquals(node.sharder.peers, []);
 *
 * node.setTags({ role: "ingester", cores: "4", zone: "eu-1a" });
 * assertEquals(node.sharder.lookup("user:42", 1)[0]!.tags?.zone, "eu-1a");
 * ```
 */
export interface ShardByTags {
  /** Only peers that have all these tags own keys. @default {{}} all peers */
  readonly select?: Tags;
  /**
   * The name of the tag that holds a peer's weight: a decimal number above 0 and at most 1,000. A
   * peer without a valid one has weight 1. @default {undefined} all have weight 1
   */
  readonly weight?: string;
  /** The name of the tag that holds a peer's zone, for lookups with `spreadZones`. @default {undefined} no zones */
  readonly zone?: string;
}

/**
 * Validates the option, and returns a frozen copy.
 *
 * @throws {TypeError} When it is malformed, or asks for weights that the algorithm does not support.
 */
export function checkShardByTags(given: ShardByTags, algorithm: Algorithm): ShardByTags {
  const action = "create a node";
  const fail = (rule: string, value: unknown, options?: ErrorOptions) =>
    new TypeError(`Cannot ${action} as ${rule}: current value is ${shown(value)}`, options);
  if (typeof given !== "object" || given === null || Array.isArray(given)) {
    throw fail("'shardByTags' must be an object", given);
  }
  assertKnown(action, given, ["select", "weight", "zone"], "shardByTags.");
  for (const field of ["weight", "zone"] as const) {
    if (given[field] === undefined || typeof given[field] === "string") continue;
    throw fail(`'shardByTags.${field}' must be the name of a tag`, given[field]);
  }
  const { select: wanted = {} } = given;
  const select = checkTags(action, wanted, "shardByTags.select");
  // Omitting such a tag, as for an unset variable, would silently select every peer.
  const unset = Object.keys(wanted).find((key) => !Object.hasOwn(select, key));
  if (unset !== undefined) throw fail(`'shardByTags.select.${unset}' must be a string`, undefined);
  try {
    if (given.weight !== undefined) {
      synchronous(algorithm.place([{ name: "a", weight: 2 }]), "place()");
    }
  } catch (cause) {
    const rule =
      "'shardByTags.weight' needs a sharder with weights, such as ring() or rendezvous()";
    throw fail(rule, algorithm.name, { cause });
  }
  return Object.freeze({ ...given, select });
}

/** @throws {RangeError} When the local tags hold an invalid weight. */
export function checkLocalWeight(action: string, tags: Tags, by: ShardByTags = {}): void {
  if (weightOf(tags, by) !== undefined) return;
  throw new RangeError(
    `Cannot ${action} as the tag '${by.weight}' must be ${WEIGHT}: current value is ${
      shown(tags[by.weight!])
    }`,
  );
}

/** Returns the peers that may own keys. */
export function selected(peers: readonly Peer[], { select = {} }: ShardByTags): readonly Peer[] {
  const wanted = Object.entries(select);
  return peers.filter(({ tags }) => wanted.every(([key, value]) => tags?.[key] === value));
}

/** Returns a peer's weight and zone. */
export function described({ tags }: Peer, by: ShardByTags): Omit<NodeSpec, "name"> {
  const [weight = 1, zone] = [weightOf(tags, by), valueOf(tags, by.zone)];
  return zone === undefined ? { weight } : { weight, zone };
}

/** Names the peers whose weight is invalid, if any. */
export function weightWarning(peers: readonly Peer[], by: ShardByTags): string | undefined {
  const names = peers.filter(({ tags }) => weightOf(tags, by) === undefined).map(({ name }) =>
    name
  );
  if (names.length === 0) return undefined;
  return `the tag '${by.weight}' of ${listed(names, ", ")} is not ${WEIGHT}, and counts as 1`;
}

const WEIGHT = "a decimal number above 0 and at most 1000";

/** Returns 1 without the tag, and `undefined` if it is invalid. */
function weightOf(tags: Tags | undefined, by: ShardByTags): number | undefined {
  const text = valueOf(tags, by.weight) ?? "1";
  const weight = /^\d*\.?\d+$/.test(text) ? Number(text) : 0;
  return weight > 0 && weight <= 1_000 ? weight : undefined;
}

function valueOf(tags: Tags | undefined, key: string | undefined): string | undefined {
  return tags !== undefined && key !== undefined && Object.hasOwn(tags, key)
    ? tags[key]
    : undefined;
}
