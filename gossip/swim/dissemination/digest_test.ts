// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { generationTag } from "../members/generation.ts";
import { alive, Solo } from "../tests/_harness_solo.ts";

const addressOf = (index) => `10.0.1.${index}:8080`;
const aliveOf = (index, fields = {}) =>
  alive(`p${index}`, addressOf(index), { meta: generationTag(5), ...fields });

/** Node `index` of a cluster whose members it learns in an order of its own. */
function nodeOf(index, count = 20, fields = {}) {
  const node = new Solo({
    name: `p${index}`,
    address: addressOf(index),
    announceGeneration: true,
    seed: index,
  });
  node.answering = true;
  for (let step = 1; step < count; step++) node.receive(aliveOf((index + step) % count, fields));
  return node;
}

function nextExchange(node) {
  node.run(30_000);
  return node.of("exchange")[0];
}

const typeOf = (node, { bytes }) => node.streams.open(bytes, { label: true }).type;

/** Runs one periodic exchange of `node` against `partner`, and returns the types of its requests. */
function exchange(node, partner) {
  const types = [];
  for (let request = nextExchange(node); request !== undefined && types.length < 5;) {
    types.push(typeOf(node, request));
    const { bytes } = partner.input({ type: "request", exchange: 1, bytes: request.bytes })
      .find(({ type }) => type === "reply");
    request = node.input({ type: "response", exchange: request.exchange, bytes })
      .find(({ type }) => type === "exchange");
  }
  return types;
}

describe("a periodic push/pull", () => {
  it("ends after the digest when both nodes agree", () => {
    assertEquals(exchange(nodeOf(1), nodeOf(2)), ["ping"]);
  });

  it("ignores a departed member that only one node remembers", () => {
    const partner = nodeOf(2);
    partner.receive(aliveOf(50), { type: "dead", node: "p50", incarnation: 1, from: "p50" });
    assertEquals(exchange(nodeOf(1), partner), ["ping"]);
  });

  const updates = {
    "a join": (node) => node.receive(aliveOf(50)),
    "a refutation": (node) => node.receive(aliveOf(7, { incarnation: 2 })),
    "a restart": (node) => node.receive(aliveOf(7, { meta: generationTag(6) })),
    "a suspicion": (node) =>
      node.receive({ type: "suspect", node: "p7", incarnation: 1, from: "p8" }),
    "a departure": (node) => node.receive({ type: "dead", node: "p7", incarnation: 1, from: "p7" }),
    "a state change": (node) => node.declare({ nodeName: "p7", newState: 1, time: 3n }),
  };
  for (const [name, update] of Object.entries(updates)) {
    it(`exchanges the whole state when one node missed ${name}`, () => {
      const partner = nodeOf(2);
      update(partner);
      assertEquals(exchange(nodeOf(1), partner), ["ping", "pushPull"]);
    });
  }

  it("exchanges the whole state with the same peer if that sends no digest", () => {
    const node = nodeOf(1);
    const { exchange, to } = nextExchange(node);
    const bytes = node.streams.seal({ type: "ack", seqNo: 0 }, { label: false });
    node.input({ type: "response", exchange, bytes });
    const second = node.of("exchange")[1];
    assertEquals([second.to, typeOf(node, second)], [to, "pushPull"]);
  });

  it("requests no digest from Go peers, or in a small cluster", () => {
    for (const node of [nodeOf(1, 20, { meta: undefined }), nodeOf(1, 7)]) {
      assertEquals(typeOf(node, nextExchange(node)), "pushPull");
    }
  });
});
