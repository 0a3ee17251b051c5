/**
 * The event history for a node's dashboard.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Node } from "../../membership/node.ts";
import type { Peer } from "../../shard/peer.ts";
import { type EventStatus, MAX_EVENTS } from "../../dashboard/status.ts";

const TEXTS = { join: "joined", leave: "left", down: "is down", up: "is back" } as const;

/** Records a node's events, but never its keys or values. */
export class NodeJournal {
  readonly node: Node;
  readonly clock: Clock;
  readonly events: EventStatus[] = [];
  /** Unreachable peers, kept until the protocol expires them. */
  readonly down: Map<string, Peer> = new Map();
  /** Aborted when the node stops. */
  readonly ended: AbortController = new AbortController();
  /** When the peers changed last. */
  changedMs: number;
  readonly #known: Map<string, Peer>;

  constructor(node: Node, clock: Clock) {
    this.node = node;
    this.clock = clock;
    this.changedMs = clock.now();
    this.#known = new Map(node.peers.map((peer) => [peer.name, peer]));
    node.addEventListener("peers", ({ detail }) => this.#changed(detail));
    for (const type of ["join", "leave", "down", "up"] as const) {
      node.addEventListener(type, ({ detail: { id } }) => {
        this.#add(type, `${id} ${TEXTS[type]}`);
        const peer = this.#known.get(id);
        if (type === "down" && peer !== undefined) this.down.set(id, peer);
        else this.down.delete(id);
      });
    }
    node.addEventListener("expired", ({ detail: { id } }) => {
      this.down.delete(id);
      if (!node.peers.some(({ name }) => name === id)) this.#known.delete(id);
    });
    node.addEventListener("conflict", ({ detail: { name, known, claimed } }) => {
      this.#add("conflict", `two nodes are named ${name}: ${known} and ${claimed}`);
    });
  }

  #changed(peers: readonly Peer[]): void {
    this.changedMs = this.clock.now();
    for (const peer of peers) {
      const { state } = this.#known.get(peer.name) ?? peer;
      if (state !== peer.state) this.#add("peers", `${peer.name} is now ${peer.state}`);
      this.#known.set(peer.name, peer);
      this.down.delete(peer.name);
    }
  }

  #add(type: string, text: string): void {
    if (this.events.at(-1)?.text === text) return;
    if (this.events.push({ atMs: Date.now(), type, text }) > MAX_EVENTS) this.events.shift();
  }
}
