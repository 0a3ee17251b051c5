// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { generationTag } from "../members/generation.ts";
import { MAX_INCARNATION } from "../members/self.ts";
import { dead, messages } from "./_harness_messages.ts";
import { addressOf, aliveOf, ringNode } from "./_harness_ring.ts";
import { entry } from "./_harness_solo.ts";

const leave = (incarnation, generation) => ({
  ...dead("z", incarnation, "z"),
  ...(generation && { generation }),
});
const entryOf = (generation, fields) =>
  entry("z", addressOf("z"), { meta: generationTag(generation), ...fields });
const restart = (node, incarnation = 1) =>
  node.receive(aliveOf("z", { meta: generationTag(6), incarnation }));

describe("a leave", () => {
  it("names the generation, if the node announces one", () => {
    for (const [announceGeneration, generation] of [[true, 5], [false, undefined]]) {
      const node = ringNode("az", { announceGeneration });
      node.input({ type: "leave", operation: 1 });
      assertEquals(messages(node.sent, "dead")[0].generation, generation);
    }
  });

  it("applies to a restarted node below its former incarnation only if it names that generation", () => {
    const node = ringNode("az");
    restart(node);
    node.receive(leave(1), leave(1, 5), leave(9, 5), leave(1, 7));
    assertEquals(node.names, ["a", "m", "z"]);
    node.receive(leave(1, 6));
    assertEquals(node.names, ["a", "m"]);
    assertEquals(messages(node.run(1000), "dead")[0], leave(1, 6));
  });

  it("also does so in a push/pull", () => {
    const node = ringNode("az");
    restart(node);
    node.pushPull([entryOf(6, { state: 3 })]);
    assertEquals(node.names, ["a", "m"]);
  });

  it("is ignored for a node that could not refute it", () => {
    const node = ringNode("az");
    restart(node, MAX_INCARNATION);
    node.receive(leave(MAX_INCARNATION, 6));
    assertEquals(node.names, ["a", "m", "z"]);
  });
});

describe("the response to a push/pull that lists a reaped member", () => {
  function reported(departure, ...nodes) {
    const node = ringNode("az", { probeIntervalMs: 5000 });
    node.answering = true;
    node.receive(departure);
    node.run(60_000);
    assertEquals(node.record("z"), undefined);
    const request = { type: "pushPull", join: false, nodes, userState: new Uint8Array() };
    return node.reply(node.request(1, request)).nodes.filter(({ name }) => name === "z");
  }

  it("reports its leave, once", () => {
    const expected = [entryOf(5, { state: 3, incarnation: 2 })];
    assertEquals(reported(leave(2), entryOf(5), entryOf(5)), expected);
    assertEquals(reported(leave(2), entryOf(5, { state: 1, incarnation: 2 })), expected);
  });

  it("reports nothing about a crash, another generation, a refutation or a known departure", () => {
    assertEquals(reported(dead("z", 2), entryOf(5)), []);
    const others = [
      entryOf(4),
      entryOf(6),
      entryOf(5, { incarnation: 3 }),
      entryOf(5, { state: 3 }),
    ];
    assertEquals(reported(leave(2), ...others), []);
  });
});

describe("a declaration from before a restart", () => {
  const terminating = { nodeName: "z", newState: 2, time: 50n };

  it("is neither kept nor passed on after the node's leave", () => {
    const node = ringNode("az", { probeIntervalMs: 5000 });
    node.answering = true;
    node.receive(leave(1));
    assertEquals(messages([...node.declare(terminating), ...node.run(60_000)], "user"), []);
    restart(node);
    assertEquals(node.core.peers.at(-1).state, "viewer");
  });

  it("is gossiped again when the name joins, so that the node can correct it", () => {
    for (const [meta, isGossiped] of [[generationTag(6), true], [undefined, false]]) {
      const node = ringNode("a");
      node.declare(terminating);
      node.run(5000);
      assertEquals(messages(node.receive(aliveOf("z", { meta })), "user").length > 0, isGossiped);
    }
  });
});
