/**
 * Detects peers that place keys differently, although they may have the same view.
 *
 * @module
 */
import { synchronous } from "../../kit/pure/synchronous.ts";
import type { GossipCore } from "../../gossip/strategy.ts";
import { listed } from "../../kit/pure/words.ts";
import type { Peer } from "../../shard/peer.ts";
import type { Algorithm } from "../../shard/placement.ts";
import { sharder } from "../../shard/sharder.ts";
import { selected, type ShardByTags } from "./tag_sharding.ts";

// Nodes of different releases compare fingerprints, so the names, keys and hash never change.
const SAMPLE_NAMES = ["node-0", "node-1", "node-2", "node-3", "node-4"];
const SAMPLE_KEYS = 1_024;

/** FNV-1a of the owners of fixed keys among fixed peers, or `undefined` if the algorithm throws. */
export function fingerprintOf(algorithm: Algorithm): number | undefined {
  const peers = SAMPLE_NAMES.map((name): Peer => ({
    name,
    addr: "",
    self: false,
    state: "participant",
  }));
  try {
    const sample = sharder(algorithm, peers);
    let hash = 0x811c9dc5;
    for (let key = 0; key < SAMPLE_KEYS; key++) {
      const { name } = synchronous(sample.lookup(`key-${key}`, 1), "lookup()")[0]!;
      hash = Math.imul(hash ^ SAMPLE_NAMES.indexOf(name), 0x01000193);
    }
    return hash >>> 0;
  } catch {
    return undefined;
  }
}

/** Cause and remedy for peers with another sharder. */
export function describeMismatches(names: readonly string[]): string {
  return `the sharder of ${
    listed(names, ", ")
  } differs from this node's, so some keys have no owner or two: give all nodes the same algorithm, hash and options`;
}

/** Compares the local fingerprint with those that peers have declared. */
export class SharderCheck {
  readonly #algorithm: Algorithm;
  readonly #byTags: ShardByTags;
  readonly #core: { readonly current: GossipCore };
  #own: { readonly fingerprint: number | undefined } | undefined;

  constructor(
    core: { readonly current: GossipCore },
    algorithm: Algorithm,
    byTags: ShardByTags = {},
  ) {
    this.#core = core;
    this.#algorithm = algorithm;
    this.#byTags = byTags;
  }

  /** It is computed at its first use, so a cluster of viewers never runs the algorithm. */
  get fingerprint(): number | undefined {
    this.#own ??= { fingerprint: fingerprintOf(this.#algorithm) };
    return this.#own.fingerprint;
  }

  /** The names of the peers that own keys in this node's view, and have another fingerprint. */
  get mismatches(): readonly string[] {
    const core = this.#core.current;
    const differing = core.peers.filter(({ name, self, state }) => {
      const declared = self || state === "viewer"
        ? undefined
        : synchronous(core.fingerprintOf?.(name), "fingerprintOf()");
      return declared !== undefined && declared !== (this.fingerprint ?? declared);
    });
    return Object.freeze(selected(differing, this.#byTags).map(({ name }) => name));
  }
}
