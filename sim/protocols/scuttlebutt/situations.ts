import type { ScuttlebuttEvent } from "../../../gossip/scuttlebutt/state/model.ts";
import type { GossipEffect } from "../../../gossip/strategy.ts";
import { COMPACT_KEY } from "../../../gossip/scuttlebutt/state/model.ts";
import type {
  Packet as DecodedPacket,
  StreamMessage,
} from "../../../gossip/scuttlebutt/messages.ts";
import type { Cluster } from "../../cluster.ts";
import type { Message, Packet, ProcessInfo, Watcher } from "../../observation.ts";
import type { SituationCounter } from "../../campaign/situations.ts";
import { coreOf } from "./core_of.ts";
import type { Listener } from "./wiretap.ts";

/** The additional situations that a Scuttlebutt campaign must reach. */
export const SCUTTLEBUTT_SITUATIONS: readonly string[] = Object.freeze([
  "node down, then up again",
  "node removed after its expiry",
  "removed generation returns with a new heartbeat",
  "newer generation replaces an older one",
  "local generation raised",
  "generation raised too often",
  "conflict during a partition",
  "key deleted at another node",
  "compaction",
  "compaction during a partition",
  "live key deleted by a compaction's marker",
  "gap refused",
  "response to an acknowledgement",
  "unknown node requested",
  "page of a digest",
  "node sent in part",
  "entry too large for a packet",
  "sync by stream",
  "leave learnt from a digest",
  "foreign label refused",
  "checksum refused",
]);

/** Counts {@link SCUTTLEBUTT_SITUATIONS}. */
export class ScuttlebuttSituations implements Watcher, Listener {
  readonly #cluster: Cluster;
  readonly #counter: SituationCounter;
  readonly #gone = new WeakMap<ProcessInfo, Map<string, number>>();
  readonly #compactions = new WeakMap<ProcessInfo, number>();

  constructor(cluster: Cluster, counter: SituationCounter) {
    this.#cluster = cluster;
    this.#counter = counter;
  }

  /** See {@link Listener.packet}. */
  packet(decoded: DecodedPacket, { from }: Packet): void {
    const counter = this.#counter;
    if (decoded.type === "fin") counter.hit("response to an acknowledgement");
    if (decoded.type === "reject") return;
    if ("digest" in decoded) {
      const listed = decoded.digest.filter(({ want }) => !want).length;
      if (listed < decoded.known) counter.hit("page of a digest");
      if (listed < decoded.digest.length) counter.hit("unknown node requested");
    } else if ("wants" in decoded && decoded.wants.some(({ want }) => want)) {
      counter.hit("unknown node requested");
    }
    if (!("delta" in decoded)) return;
    for (const { id, more, entries } of decoded.delta) {
      if (more) counter.hit("entry too large for a packet");
      const last = entries.at(-1)?.version;
      if (last !== undefined && last < coreOf(from).node(id)!.version) {
        counter.hit("node sent in part");
      }
    }
  }

  /** See {@link Listener.stream}. */
  stream(decoded: readonly StreamMessage[], _message: Message): void {
    const [first] = decoded;
    if (first?.type === "sync") this.#counter.hit("sync by stream");
  }

  /** See {@link Watcher.stepped}. */
  stepped(proc: ProcessInfo): void {
    const core = coreOf(proc);
    const marker = core.localNode.entries.at(-1);
    if (marker?.key !== COMPACT_KEY || this.#compactions.get(proc) === marker.version) return;
    this.#compactions.set(proc, marker.version);
    this.#counter.hit("compaction");
    if (this.#cluster.network.conditions.isPartitioned) {
      this.#counter.hit("compaction during a partition");
    }
  }

  /** See {@link Watcher.effect}. */
  effect(proc: ProcessInfo, effect: GossipEffect): void {
    const counter = this.#counter;
    if (effect.type === "event") this.#event(proc, effect.event as ScuttlebuttEvent);
    else if (effect.type === "refused") {
      const { reason } = effect.refusal;
      if (reason === "gap") counter.hit("gap refused");
      else if (reason === "label") counter.hit("foreign label refused");
      else if (reason === "crc") counter.hit("checksum refused");
    }
  }

  #event(proc: ProcessInfo, event: ScuttlebuttEvent): void {
    const counter = this.#counter;
    const gone = this.#goneOf(proc);
    switch (event.type) {
      case "join": {
        const before = gone.get(event.id);
        if (before === event.generation) {
          counter.hit("removed generation returns with a new heartbeat");
        } else if (before !== undefined && before < event.generation) {
          counter.hit("newer generation replaces an older one");
        }
        break;
      }
      case "expired":
        gone.set(event.id, event.generation);
        if (coreOf(proc).node(event.id) === undefined) {
          counter.hit("node removed after its expiry");
        }
        break;
      case "up":
        counter.hit("node down, then up again");
        break;
      case "leave": {
        const left = coreOf(proc).node(event.id)?.entries.some(({ key }) =>
          key === "_internal:left"
        );
        if (left === false) counter.hit("leave learnt from a digest");
        break;
      }
      case "deleteKey": {
        counter.hit("key deleted at another node");
        const entry = coreOf(proc).node(event.id)?.entries.find(({ key }) => key === event.key);
        if (entry === undefined) counter.hit("live key deleted by a compaction's marker");
        break;
      }
      case "conflict":
        counter.hit(event.persistent ? "generation raised too often" : "local generation raised");
        if (this.#cluster.network.conditions.isPartitioned) {
          counter.hit("conflict during a partition");
        }
        break;
      case "down":
      case "upsertKey":
    }
  }

  #goneOf(proc: ProcessInfo): Map<string, number> {
    let gone = this.#gone.get(proc);
    if (gone === undefined) this.#gone.set(proc, gone = new Map());
    return gone;
  }
}
