/**
 * The keys that nodes own, for a node whose gossip protocol carries them.
 *
 * @module
 */
import { ownsKeys } from "../gossip/keys.ts";
import type { KeyOwningCore } from "../gossip/keys.ts";
import type { GossipCore } from "../gossip/strategy.ts";
import type { LocalWrite, NodeMetadata, NodeState } from "../gossip/scuttlebutt/mod.ts";
import { liveValue } from "../gossip/scuttlebutt/state/model.ts";
import { shown } from "../kit/pure/words.ts";
import type { Clock } from "../kit/clock.ts";
import type { Reports } from "./status/reports.ts";
import { watch, Watchers } from "../kit/watch.ts";
import type { WatchOptions } from "../kit/watch.ts";

/** Dependencies of {@link KeyValues}. */
export interface KeyValuesOptions {
  readonly core: { readonly current: GossipCore };
  /** The name of the protocol, for messages. */
  readonly protocol: string;
  readonly clock: Clock;
  readonly reports: Reports;
}

/** Reads and writes keys, and notifies watchers. */
export class KeyValues {
  readonly #options: KeyValuesOptions;
  readonly #watchers = new Watchers();

  /** Accepts cores with or without key support. */
  constructor(options: KeyValuesOptions) {
    this.#options = options;
  }

  /** The core, if its nodes own keys. */
  get core(): KeyOwningCore | undefined {
    const { current } = this.#options.core;
    return ownsKeys(current) ? current : undefined;
  }

  get watchers(): number {
    return this.#watchers.size;
  }

  /** The core. @throws {TypeError} When its nodes own no keys. */
  require(action: string): KeyOwningCore {
    const { core } = this;
    if (core !== undefined) return core;
    throw new TypeError(
      `Cannot ${action} as the gossip protocol must be one whose nodes own keys, such as scuttlebutt(): current value is ${this.#options.protocol}`,
    );
  }

  /** See `NodeKeys.set`. */
  upsert(key: string, value: string): LocalWrite {
    const { clock, reports } = this.#options;
    const written = this.require("upsert a key").upsertLocal(key, value, clock.now());
    if (written.large && written.changed) reports.large(key, value);
    return this.#written(written);
  }

  /** See `NodeKeys.delete`. */
  delete(key: string): LocalWrite {
    const now = this.#options.clock.now();
    return this.#written(this.require("delete a key").deleteLocal(key, now));
  }

  /** See `NodeKeys.get`. */
  get(name: string, key: string): string | undefined {
    const core = this.require("read a key");
    if (typeof name !== "string" || typeof key !== "string") {
      throw new TypeError(
        `Cannot read a key as a node's name and a key must be given as strings: current values are ${
          shown(name)
        } and ${shown(key)}`,
      );
    }
    if (core.value !== undefined) return core.value(name, key);
    return liveValue(core.node(name)?.entries.find((entry) => entry.key === key));
  }

  /** See `NodeKeys.nodes`. */
  nodes(): readonly NodeMetadata[] {
    return this.require("list the nodes").nodes();
  }

  /** Schedules one watcher notification for a batch of changes. */
  changed(): void {
    this.#watchers.changedSoon();
  }

  /** See `NodeKeys.watch`. */
  watch(options: WatchOptions): AsyncIterableIterator<readonly NodeState[]> {
    const core = this.require("watch the nodes");
    return watch<readonly NodeState[]>({
      current: () => Object.freeze(core.nodes().map(({ id }) => core.node(id)!)),
      subscribe: (change, end) => this.#watchers.subscribe(change, end),
    }, options);
  }

  /** Ends all watches. */
  end(): void {
    this.#watchers.end();
  }

  #written(written: LocalWrite): LocalWrite {
    if (written.changed) this.changed();
    return written;
  }
}
