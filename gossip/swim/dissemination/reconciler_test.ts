// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { generationTag } from "../members/generation.ts";
import { messages, nextPing, ping, suspect } from "../tests/_harness_messages.ts";
import { addressOf, aliveOf, receivers, ringNode } from "../tests/_harness_ring.ts";

const isPing = ({ type }) => type === "ping";
const payloadOf = (node, sourceNode = "a") =>
  messages(node.receive(ping("", { sourceNode })), "ack")[0].payload;
const repairsOf = (node) => node.of("exchange").map(({ to }) => to);
let time = 100n;
const change = (node) => node.declare({ nodeName: "a", newState: Number(time++ % 2n) + 1, time });

/** The node's checksum plus a difference. */
function offBy(node, difference) {
  const payload = payloadOf(node).slice();
  const view = new DataView(payload.buffer);
  view.setUint32(0, view.getUint32(0, true) + difference >>> 0, true);
  return payload;
}

/** Acknowledges the next ping with a checksum that is off, and returns the pinged address. */
function respond(node, difference) {
  const { to, message: { seqNo } } = nextPing(node);
  node.receive({ type: "ack", seqNo, payload: offBy(node, difference) });
  return to;
}

/** Responds to all pings for a while, and returns the times of the push/pulls that follow an ack. */
function respondFor(node, forMs, differenceOf) {
  const times = [];
  for (const end = node.now + forMs; node.now < end;) {
    for (
      const { seqNo } of messages(node.run(Math.max(0, node.core.deadline - node.now)), "ping")
    ) {
      const effects = node.effects.length;
      node.receive({ type: "ack", seqNo, payload: offBy(node, differenceOf()) });
      for (const { type, exchange } of node.effects.slice(effects)) {
        if (type !== "exchange") continue;
        times.push(node.now);
        node.input({ type: "exchangeFailed", exchange, reason: "reset" });
      }
    }
  }
  return times;
}

describe("the checksum in an ack", () => {
  it("is the same on nodes with the same view, whatever came before", () => {
    const other = ringNode("zm", { name: "a", address: addressOf("a") });
    other.receive(aliveOf("q"), suspect("z", 1), aliveOf("m", { incarnation: 2 }));
    other.declare({ nodeName: "q", newState: 1, time: 3n });
    other.receive({ type: "dead", node: "q", from: "q", incarnation: 1 });
    assertEquals(payloadOf(other), payloadOf(ringNode("az")));
  });

  it("never changes between releases", () => {
    assertEquals([...payloadOf(ringNode("az"))], [53, 24, 20, 240]);
  });

  const tags = { json: '{"zone":"b"}', time: 3n, generation: 5 };
  const updates = {
    "a join": (node) => node.receive(aliveOf("q")),
    "a leave": (node) => node.receive({ type: "dead", node: "z", from: "z", incarnation: 1 }),
    "a restart": (node) => node.receive(aliveOf("z", { meta: generationTag(6) })),
    "a state": (node) => node.declare({ nodeName: "z", newState: 1, time: 3n }),
    "tags": (node) => node.declare({ nodeName: "z", newState: 0, time: 3n, tags }),
  };
  for (const [name, update] of Object.entries(updates)) {
    it(`changes with ${name}`, () => {
      const node = ringNode("az");
      const before = payloadOf(node);
      update(node);
      assertNotEquals(payloadOf(node), before);
    });
  }

  it("goes to unknown nodes, but not to or from one without a generation", () => {
    const node = ringNode("az");
    node.receive(aliveOf("g", { meta: undefined }));
    assertEquals(payloadOf(node, "stranger").length, 4);
    assertEquals(payloadOf(node, "g"), undefined);
    assertEquals(payloadOf(ringNode("az", { announceGeneration: false })), undefined);
  });
});

describe("after its view has changed, a node", () => {
  it("pings its successor once, two gossip intervals later", () => {
    const node = ringNode("akpz");
    node.answering = true;
    change(node);
    assertEquals(receivers(node.run(200), isPing), "");
    change(node);
    assertEquals(receivers(node.run(199), isPing), "");
    assertEquals(receivers(node.run(1), isPing), "p");
    change(node);
    assertEquals(receivers(node.run(399), isPing), "");
    assertEquals(receivers(node.run(1), isPing), "p");
    assertEquals(receivers(node.run(60_000), isPing), "");
  });

  it("tries three successors if they do not respond, and suspects none", () => {
    const node = ringNode("abkpz");
    change(node);
    assertEquals(receivers(node.run(60_000), isPing), "pza");
    assertEquals(node.core.stats.suspect, 0);
  });

  it("stops where the ring returns to it", () => {
    const node = ringNode("az");
    change(node);
    assertEquals(receivers(node.run(60_000), isPing), "za");
  });

  it("pings no one if it leaves, or has push/pulls disabled", () => {
    const [leaving, disabled] = [ringNode("az"), ringNode("az", { pushPullIntervalMs: 0 })];
    change(leaving);
    change(disabled);
    leaving.input({ type: "leave", operation: 1 });
    assertEquals(receivers([...leaving.run(5000), ...disabled.run(5000)], isPing), "");
  });
});

describe("a difference between two views", () => {
  it("is repaired if a second ping shows it too, even though other peers have changed", () => {
    const node = ringNode("akpz");
    change(node);
    respond(node, 7);
    assertEquals(repairsOf(node), []);
    change(node);
    assertEquals([respond(node, 7)], repairsOf(node));
    node.answering = true;
    assertEquals(receivers(node.run(60_000), isPing), "");
  });

  it("is repaired within a second if a probe shows it", () => {
    const node = ringNode("akpz", { probeIntervalMs: 5000 });
    const to = respond(node, 7);
    const since = node.now;
    assertEquals([respond(node, 7), node.now - since], [to, 400]);
    assertEquals(repairsOf(node), [to]);
  });

  it("is left to gossip while it changes, and forgotten when it ends", () => {
    const node = ringNode("akpz");
    change(node);
    for (const difference of [7, 8, 9, 0]) respond(node, difference);
    assertEquals(receivers(node.run(60_000), isPing), "");
    change(node);
    respond(node, 7);
    assertEquals(repairsOf(node), []);
  });

  it("is left to gossip for one gossip interval, however often it is seen", () => {
    const node = ringNode("akpz", {
      probeIntervalMs: 10,
      probeTimeoutMs: 5,
      pushPullIntervalMs: 1e9,
    });
    respond(node, 7);
    const since = node.now;
    const [first] = respondFor(node, 300, () => 7);
    assert(first - since >= 199 && first - since <= 210, `${first - since}`);
  });

  it("is retried ever more rarely if it lasts", () => {
    const node = ringNode("akpz", { probeIntervalMs: 5000, pushPullIntervalMs: 30_000 });
    const times = respondFor(node, 600_000, () => 7);
    const pauses = times.slice(1).map((at, i) => Math.floor((at - times[i]) / 5000));
    assertEquals(pauses, [1, 4, 16, 64]);
  });

  it("is not mistaken for repaired when another peer agrees", () => {
    const node = ringNode("akpz", { probeIntervalMs: 5000, pushPullIntervalMs: 30_000 });
    const isOdd = () => node.sent.findLast(({ message }) => isPing(message)).to === addressOf("k");
    const { length } = respondFor(node, 600_000, () => isOdd() ? 7 : 0);
    assert(length >= 4 && length <= 5, `${length}`);
  });

  it("causes four push/pulls at once, and then ten per interval of the periodic one", () => {
    const node = ringNode("akpz", {
      preset: "fast",
      probeIntervalMs: 300,
      pushPullIntervalMs: 300_000,
    });
    const since = node.now;
    const times = respondFor(node, 100_000, () => 1 + Math.floor(node.now / 1000));
    assertEquals(times.map((at) => Math.floor((at - since) / 10_000)), [0, 0, 0, 0, 3, 6, 9]);
  });

  it("is checked again with four peers at most", () => {
    const node = ringNode("abcdefgh", { probeIntervalMs: 30, probeTimeoutMs: 5 });
    respond(node, 1);
    const dueAt = node.now + 400;
    let difference = 1;
    respondFor(node, 400, () => ++difference);
    assertEquals(receivers(node.sent.filter(({ at }) => at === dueAt), isPing).length, 4);
  });

  it("waits for the last repair to end or time out", () => {
    const node = ringNode("akpz");
    for (const [difference, waitMs, repairs] of [[7, 0, 1], [8, 0, 1], [9, 2000, 2]]) {
      node.run(waitMs);
      change(node);
      respond(node, difference);
      respond(node, difference);
      assertEquals(repairsOf(node).length, repairs);
    }
  });

  it("is forgotten after 32 others", () => {
    for (const [others, repairs] of [[31, 1], [32, 0]]) {
      const node = ringNode("akpz");
      change(node);
      for (let difference = 1; difference <= 1 + others; difference++) respond(node, difference);
      respond(node, 1);
      assertEquals(repairsOf(node).length, repairs);
    }
  });

  it("is not read from a payload of another length, or from a Go node", () => {
    for (const [length, meta] of [[0, 5], [3, 5], [8, 5], [4, undefined]]) {
      const node = ringNode("", { probeIntervalMs: 5000 });
      node.receive(aliveOf("a", { meta: meta && generationTag(meta) }));
      for (let probes = 0; probes < 5; probes++) {
        const { seqNo } = nextPing(node).message;
        node.receive({ type: "ack", seqNo, payload: new Uint8Array(length) });
      }
      assertEquals(repairsOf(node), []);
    }
  });
});
