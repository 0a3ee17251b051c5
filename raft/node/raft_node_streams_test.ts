// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Group, line } from "./_harness_nodes.ts";

/** Returns `count` node IDs with a common prefix. */
const many = (letter: string, count: number) =>
  Array.from({ length: count }, (_, i) => `${letter}${String(i).padStart(3, "0")}`);

describe("streams of a large group", () => {
  it("are not opened between learners", async () => {
    const group = new Group();
    const voters = many("v", 3);
    const learners = many("w", 12);
    await group.bootstrap(voters);
    const leader = await group.leader();
    for (const id of learners) await group.start(id);
    await group.time.value(leader.changeMembership(
      learners.map((id) => ({ type: "addLearner", id, address: `${id}:1` } as const)),
    ));
    await group.time.value(leader.propose(line("x")));
    await group.agree(["x"]);
    await group.time.pass(2_000);
    for (const id of learners) {
      const { streamsAccepted } = group.node(id).stats.transport;
      assert(streamsAccepted >= 1 && streamsAccepted <= 6, `${id} holds ${streamsAccepted}`);
    }
    await group.close();
  });

  it("are accepted from all members regardless of maxStreams", async () => {
    const group = new Group();
    const voters = many("v", 9);
    const refusals: string[] = [];
    await group.bootstrap(voters, { transportLimits: { maxStreams: 2 } });
    for (const node of group.nodes) {
      node.events.addEventListener("refused", ({ detail }) => refusals.push(detail.detail));
    }
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    await group.agree(["x"]);
    await group.time.pass(1_000);
    assertEquals(refusals, []);
    const { streamsAccepted } = leader.stats.transport;
    assert(streamsAccepted > 2, `the leader holds ${streamsAccepted}`);
    await group.close();
  });
});
