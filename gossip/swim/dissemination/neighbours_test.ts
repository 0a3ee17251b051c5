// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import { ping, suspect } from "../tests/_harness_messages.ts";
import { aliveOf, receivers, ringNode } from "../tests/_harness_ring.ts";

/** One transmission to random peers, after those to the neighbours. */
const SPARSE = { gossipNodes: 1, retransmitMult: 1 };
const isDeclaration = ({ type }) => type === "user";
const declare = (node, time = 9n) => node.declare({ nodeName: "a", newState: 1, time });

/** The receivers of a new update, without the one that was drawn at random. */
function neighboursOf(node) {
  node.run(2000);
  return receivers([...declare(node), ...node.run(2000)], isDeclaration).slice(0, -1);
}

describe("an update goes once to each neighbour by name", () => {
  const rings = { "abkpz": "pk", "abc": "ac", "xyz": "xz", "a": "a" };
  for (const [names, expected] of Object.entries(rings)) {
    it(`of m among ${names}`, () => assertEquals(neighboursOf(ringNode(names, SPARSE)), expected));
  }

  it("past Go nodes, suspects and departed nodes", () => {
    const node = ringNode("abkpz", SPARSE);
    node.receive(aliveOf("n", { meta: undefined }), suspect("p", 1));
    node.receive({ type: "dead", node: "k", from: "k", incarnation: 1 });
    assertEquals(neighboursOf(node), "zb");
  });

  it("but not from a node that announces no generation", () => {
    assertEquals(neighboursOf(ringNode("abz", { ...SPARSE, announceGeneration: false })), "");
  });

  it("even if an ack has used up its transmissions before the next round", () => {
    const node = ringNode("abkpz", SPARSE);
    declare(node);
    declare(node, 10n);
    node.receive(ping("m"));
    assertEquals(node.core.stats.queuedBroadcasts, 0);
    assertEquals(receivers(node.run(2000), isDeclaration), "pk");
  });

  it("in packets of the maximum size, over several rounds", () => {
    const node = ringNode("abkpz", { ...SPARSE, maxPacketBytes: 512, compression: false });
    const since = node.sent.length;
    for (let i = 0; i < 60; i++) node.declare({ nodeName: `x${i}`, newState: 1, time: 9n });
    node.run(5000);
    const names = receivers(node.sent.slice(since), isDeclaration);
    assertEquals(names.length, 3 * 60);
    assert(node.of("send").every(({ bytes }) => bytes.length <= 512));
  });
});
