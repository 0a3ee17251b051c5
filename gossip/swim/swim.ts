import type { GossipContext, GossipCore, GossipStrategy } from "../strategy.ts";
import { SwimCore } from "./core.ts";
import { type SwimOptions, type SwimPreset, swimSettings } from "./options.ts";

/**
 * SWIM with Lifeguard, compatible on the wire with ckit over memberlist 0.5.3. A node rejects input
 * that would crash or corrupt its peers.
 *
 * Random direct and indirect probes detect failures. Updates are gossiped to random peers and along
 * a ring, and piggybacked on probes. Probes also compare views, and push/pull exchanges repair them.
 * A node's identity is its name and generation: a newer generation evicts the older one
 * immediately, at any address.
 *
 * @example Usage
 * ```ts
 * import { swim } from "@ck/cluster/gossip/swim";
 * import { assertEquals } from "@std/assert";
 *
 * const core = swim("fast").create({
 *   name: "a",
 *   address: "10.0.0.1:8080",
 *   clusterName: "prod",
 *   generation: 1,
 *   random: () => 0.5,
 *   now: 0,
 * });
 * const effects = core.step({ type: "changeState", operation: 1, state: "participant" }, 0);
 *
 * assertEquals(core.peers, [
 *   { name: "a", addr: "10.0.0.1:8080", self: true, state: "participant", generation: 1 },
 * ]);
 * assertEquals(effects.filter(({ type }) => type === "done"), [
 *   { type: "done", operation: 1, count: 0 },
 * ]);
 * ```
 *
 * @param options Settings, or the name of a preset.
 * @throws {RangeError} When a setting is outside its range; the message names it.
 */
export function swim(options: SwimOptions | SwimPreset = {}): GossipStrategy {
  const settings = swimSettings(options);
  return Object.freeze({
    name: "swim",
    protocolVersion: 2, // memberlist's default
    exchangeTimeoutMs: settings.streamTimeoutMs,
    authenticatesPeers: settings.keyring !== undefined && settings.verifyIncoming,
    create: (context: GossipContext): GossipCore => new SwimCore(settings, context),
  });
}
