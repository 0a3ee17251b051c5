/**
 * Tags in a node's events, whatever the protocol.
 *
 * @module
 */
import type { StrategyEvent } from "../../gossip/strategy.ts";
import { NO_TAGS, tagsField } from "../../gossip/tags.ts";
import { peerNamed } from "../../gossip/swim/members/peer_view.ts";
import { type Peer, sameTags, type Tags } from "../../shard/peer.ts";
import type { NodeLifeEvent, TagsEvent } from "./events.ts";

const LIFE_EVENTS: ReadonlySet<string> = new Set(["join", "leave", "up", "down", "expired"]);

/** Remembers the tags that listeners last saw of each peer, from its `join` until its `expired`. */
export class TagEvents {
  readonly #seen = new Map<string, { readonly generation: number; tags: Tags }>();

  /** Returns the event, with the peer's last known tags if it is a lifecycle event. */
  withTags(event: StrategyEvent, peers: readonly Peer[]): StrategyEvent {
    if (!LIFE_EVENTS.has(event.type)) return event;
    const { type, id, generation } = event as NodeLifeEvent;
    if (type === "join") {
      const peer = peerNamed(peers, id);
      const tags = (peer?.generation ?? 0) === generation ? peer?.tags : undefined;
      this.#seen.set(id, { generation, tags: tags ?? NO_TAGS });
    }
    const field = tagsField(this.#seen.get(id)?.tags);
    if (type === "expired") this.#seen.delete(id);
    return field.tags === undefined ? event : Object.freeze({ ...event, ...field });
  }

  /** Returns an event for each peer whose tags differ from those last seen. */
  changes(peers: readonly Peer[]): readonly TagsEvent[] {
    const events: TagsEvent[] = [];
    for (const { name: id, generation = 0, tags = NO_TAGS } of peers) {
      const seen = this.#seen.get(id);
      if (seen?.generation !== generation || sameTags(seen.tags, tags)) continue;
      events.push(Object.freeze({ type: "tags", id, generation, tags, previous: seen.tags }));
      seen.tags = tags;
    }
    return events;
  }
}
