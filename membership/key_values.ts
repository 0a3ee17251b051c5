/**
 * The keys that nodes own, for a node whose gossip protocol carries them.
 *
 * @module
 */
import { ownsKeys } from "../gossip/keys.ts";
import type { KeyOwningCore } from "../gossip/keys.ts";
import type { GossipCore } from "../gossip/strategy.ts";
import type { LocalWrite, NodeMetadata, NodeState } from "../gossip/scuttlebutt/mod.ts";
import type { Clock } from "../kit/clock.ts";
import type { Reports } from "./status/reports.ts";
import { watch, Watchers } from "../kit/watch.ts";
import type { WatchOptions } from "../kit/watch.ts";

/** Dependencies of {@link KeyValues}. */
export interface KeyValuesOptions {
  readonly core: GossipCore;
  /** The name of the protocol, for messages. */
  readonly protocol: string;
  readonly clock: Clock;
  readonly reports: Reports;
}

/** Reads and writes keys, and notifies watchers. */
export class KeyValues {
  readonly #options: KeyValuesOptions;
  readonly #watchers = new Watchers();
  /** The core, if its nodes own keys. */
  readonly core: KeyOwningCore | undefined;

  /** Accepts cores with or without key support. */
  constructor(options: KeyValuesOptions) {
    this.#options = options;
    this.core = ownsKeys(options.core) ? options.core : undefined;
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
