import type { GossipContext, GossipStrategy } from "../strategy.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import { ScuttlebuttCore } from "./core.ts";
import { type ScuttlebuttOptions, scuttlebuttSettings } from "./options.ts";

/** A {@link GossipStrategy} whose nodes own keys. */
export interface ScuttlebuttStrategy extends GossipStrategy {
  /** `scuttlebutt`. */
  readonly name: "scuttlebutt";
  /** Nine random characters of `[0-9a-z]`, as Kite's: one in 10^14 names. */
  newName(random: Prng): string;
  /** See {@link GossipStrategy.create}. */
  create(context: GossipContext): ScuttlebuttCore;
}

/**
 * Scuttlebutt (van Renesse, Dumitriu, Gough, Thomas 2008): every node owns keys, which are
 * replicated to all others. A φ accrual detector finds failures, and watchers receive changes. It
 * offers Kite's features on the same routes as SWIM.
 *
 * In each round a node compares digests with one peer, and both fetch missing entries. A write
 * reaches 10, 100 and 1000 nodes in 2.3, 4.5 and 6.3 rounds on average. A node's identity is its
 * name and generation: a newer generation replaces the older one immediately.
 *
 * @example Usage
 * ```ts
 * import { scuttlebutt } from "@ck/cluster/gossip/scuttlebutt";
 * import { assertEquals } from "@std/assert";
 *
 * const core = scuttlebutt().create({
 *   name: "a",
 *   address: "10.0.0.1:7000",
 *   clusterName: "prod",
 *   generation: 1,
 *   random: () => 0.5,
 *   now: 0,
 * });
 * core.upsertLocal("version", "1.4.2", 0);
 *
 * assertEquals(core.localNode.entries, [
 *   { key: "version", value: "1.4.2", version: 1, internal: false, deleted: false },
 * ]);
 * ```
 *
 * @param options Settings; the defaults are Kite's.
 * @throws {RangeError} When a setting is outside its range; the message names it.
 * @throws {TypeError} When there is no such setting.
 */
export function scuttlebutt(options: ScuttlebuttOptions = {}): ScuttlebuttStrategy {
  const settings = scuttlebuttSettings(options);
  return Object.freeze({
    name: "scuttlebutt",
    protocolVersion: 1,
    exchangeTimeoutMs: settings.streamTimeoutMs,
    newName,
    create: (context: GossipContext): ScuttlebuttCore => new ScuttlebuttCore(settings, context),
  });
}

const NAME_LENGTH = 9;

/** Draws each character independently, which avoids modulo bias. */
function newName(random: Prng): string {
  let name = "";
  while (name.length < NAME_LENGTH) name += Math.floor(random() * 36).toString(36);
  return name;
}
