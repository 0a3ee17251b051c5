// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import type {
  GossipContext,
  GossipCore,
  GossipEffect,
  GossipInput,
  GossipStrategy,
  MessageReader,
  Peer,
  PeerState,
  StrategyEvent,
} from "../../gossip/mod.ts";
import { keptLog } from "./_harness.ts";
import { addressOf, names, world } from "./_harness_world.ts";
import type { Node } from "../mod.ts";

/** The events of a custom protocol. */
interface Greeted extends StrategyEvent {
  readonly type: "greeted" | "peers";
  readonly from: string;
}

/** A minimal protocol: a node greets each peer that it learns of, and no node ever leaves. */
class Greetings implements GossipCore {
  readonly #context: GossipContext;
  readonly #peers = new Map<string, Peer>();
  readonly #word: Greeted["type"];
  readonly state: PeerState = "viewer";
  deadline: number;
  peers: readonly Peer[] = [];

  constructor(context: GossipContext, word: Greeted["type"]) {
    const { name, address: addr, now } = this.#context = context;
    this.#word = word;
    this.#peers.set(name, { name, addr, self: true, state: "viewer" });
    this.deadline = now;
  }

  get stats(): GossipCore["stats"] {
    const alive = this.#peers.size;
    const none = { lamportTime: 0, healthScore: 0, queuedBroadcasts: 0, suspect: 0, dead: 0 };
    return { ...none, alive, left: 0 };
  }

  step(input: GossipInput, _now: number): readonly GossipEffect[] {
    this.deadline = Infinity;
    const { name, address } = this.#context;
    const bytes = new TextEncoder().encode(JSON.stringify([name, address]));
    const greet = (to: string): GossipEffect => ({ type: "send", to, bytes });
    switch (input.type) {
      case "join":
        return [
          ...input.addresses.map(greet),
          { type: "done", operation: input.operation, count: input.addresses.length },
        ];
      case "leave":
      case "changeState":
        return [{ type: "done", operation: input.operation, count: 0 }];
      case "packet": {
        const [from, addr] = JSON.parse(new TextDecoder().decode(input.bytes)) as [string, string];
        if (this.#peers.has(from)) return [];
        this.#peers.set(from, { name: from, addr, self: false, state: "viewer" });
        const greeted: Greeted = Object.freeze({ type: this.#word, from });
        return [this.#view(), { type: "event", event: greeted }, greet(addr)];
      }
      default:
        return [this.#view()];
    }
  }

  reader(): MessageReader {
    throw new Error("Cannot read a stream as greetings go by packets");
  }

  #view(): GossipEffect {
    this.peers = Object.freeze([...this.#peers.values()].sort((a, b) => a.name < b.name ? -1 : 1));
    return { type: "peers", peers: this.peers };
  }
}

const greetings = (word: Greeted["type"] = "greeted"): GossipStrategy => ({
  name: "greetings",
  create: (context) => new Greetings(context, word),
});

describe("a Node with a custom strategy", () => {
  it("dispatches protocol events, after the view has changed", async () => {
    const w = world(1, greetings());
    const a = w.create("a");
    const greeted: string[] = [];
    a.addEventListener("greeted", (event) => {
      const { from } = (event as CustomEvent<Greeted>).detail;
      greeted.push(`${from} of ${names(a.peers)}`);
    });
    await a.start();
    await w.during(w.create("b").start([addressOf("a")]));
    await w.during(w.create("c").start([addressOf("a")]));
    assert(await w.clock.until(() => a.peers.length === 3, 1_000));
    assertEquals(greeted, ["b of ab", "c of abc"]);
    assert(!(await a.registry.metrics()).includes("cluster_gossip_phi"));
    assertThrows(() => a.keys.nodes(), TypeError, "current value is greetings");
    await w.end();
  });

  it("refuses a reserved event type and keeps running", async () => {
    const w = world(1, greetings("peers"));
    const logger = keptLog();
    const a: Node = w.create("a", { logger });
    a.addEventListener("peers", ({ detail }) => assert(Array.isArray(detail)));
    await a.start();
    await w.during(w.create("b").start([addressOf("a")]));
    assert(await w.clock.until(() => a.peers.length === 2, 1_000));
    const at = logger.lines.indexOf("error the gossip core or the transport failed");
    assertStringIncludes(String(logger.fields[at]!["error"]), "current value is peers");
    await w.end();
  });
});
