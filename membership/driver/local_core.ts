/**
 * A node's gossip core, whose address and tags may still change before it starts.
 *
 * @module
 */
import { synchronous } from "../../kit/pure/synchronous.ts";
import { ownsKeys } from "../../gossip/keys.ts";
import type { Address, GossipContext, GossipCore } from "../../gossip/strategy.ts";
import { tagsField } from "../../gossip/tags.ts";
import type { Tags } from "../../shard/peer.ts";
import type { ResolvedNodeOptions } from "../options.ts";

/** Holds the core. One that has never stepped is known to no peer, and so can be replaced. */
export class LocalCore {
  readonly #options: ResolvedNodeOptions;
  #identity: Identity;
  #current: GossipCore;

  /**
   * @throws {RangeError} When the protocol rejects the name, the address or the tags.
   * @throws {TypeError} When tags are used, and the protocol carries none.
   */
  constructor(options: ResolvedNodeOptions, address: Address) {
    this.#options = options;
    this.#identity = { address, tags: options.tags };
    this.#current = this.#create(this.#identity);
    if (Object.keys(options.tags).length > 0 || options.shardByTags !== undefined) {
      this.#requireTags("create a node");
    }
  }

  get current(): GossipCore {
    return this.#current;
  }

  get tags(): Tags {
    return this.#identity.tags;
  }

  /** Sets the address. Call it only before the first step. */
  setAddress(address: Address): void {
    this.#replace({ ...this.#identity, address });
  }

  /** Replaces the tags. @throws As the constructor does; nothing changed. */
  setTags(tags: Tags, hasStepped: boolean): void {
    this.#requireTags("set the tags");
    if (!hasStepped) return this.#replace({ ...this.#identity, tags });
    synchronous(this.#current.setTags!(tags), "setTags()");
    this.#identity = { ...this.#identity, tags };
  }

  #replace(identity: Identity): void {
    const [before, after] = [this.#current, this.#create(identity)];
    if (ownsKeys(before) && ownsKeys(after)) {
      for (const { key, value, internal, deleted } of before.localNode.entries) {
        if (!internal && !deleted) after.upsertLocal(key, value, this.#options.clock.now());
      }
    }
    this.#current = after;
    this.#identity = identity;
  }

  #create({ address, tags }: Identity): GossipCore {
    const { gossip, name, clusterName, generation, random, clock } = this.#options;
    const context = { name, address, clusterName, generation, random, now: clock.now() };
    return synchronous(gossip.create({ ...context, ...tagsField(tags) }), "create()");
  }

  #requireTags(action: string): void {
    if (this.#current.setTags !== undefined) return;
    throw new TypeError(
      `Cannot ${action} as the gossip protocol must carry tags, like swim() and scuttlebutt(): current value is ${this.#options.gossip.name}`,
    );
  }
}

type Identity = Required<Pick<GossipContext, "address" | "tags">>;
