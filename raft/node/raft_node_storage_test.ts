// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { abc, Group, initialVoters, line, type MemberOptions } from "./_harness_nodes.ts";
import { ProposalError } from "../errors.ts";
import type { RaftNode } from "./raft_node.ts";

const bootstrapOptions: MemberOptions = { bootstrap: initialVoters(abc) };

/** Collects a node's storage rejections from now on. */
function refusals(node: RaftNode<number>): string[] {
  const rejections: string[] = [];
  node.events.addEventListener("refused", ({ detail }) => {
    if (detail.reason === "storage") rejections.push(detail.detail);
  });
  return rejections;
}

/** Returns a group that committed `x` while one follower was partitioned. */
async function partlyReplicated() {
  const group = new Group();
  await group.bootstrap(abc);
  const leader = await group.leader();
  await group.time.value(leader.propose(line("before")));
  await group.agree(["before"]);
  const [inSync, lagging] = group.others(leader).map(({ id }) => id) as [string, string];
  group.isolate(lagging);
  await group.time.value(leader.propose(line("x")));
  await group.agree(["before", "x"], [leader.id, inSync]);
  return { group, leader, inSync, lagging };
}

describe("a member whose disk was wiped, under its old id", () => {
  it("elects no leader that lacks its acknowledged entries, which survive", async () => {
    const { group, leader, inSync, lagging } = await partlyReplicated();
    await group.stop(leader.id);
    await group.stop(inSync);
    group.wipe(inSync);
    // It re-bootstraps, so its first entry matches the others'.
    const wiped = await group.start(inSync, bootstrapOptions);
    const laggingNode = group.node(lagging);
    group.heal(lagging);
    const rejections = [refusals(wiped), refusals(laggingNode)];
    await group.time.pass(3_000);
    for (const node of [wiped, laggingNode]) {
      assertEquals(node.status.leader, undefined);
      assert(node.status.role !== "leader");
      assert((node.stats.refused["storage"] ?? 0) > 0);
    }
    for (const lines of rejections) {
      assert(lines.some((one) => one.includes(`Member '${inSync}' has storage`)));
      assert(lines.every((one) => one.includes("Remedy: stop it, remove")));
    }
    await group.start(leader.id);
    const next = await group.leader([leader.id, lagging]);
    await group.time.value(next.propose(line("y")));
    await group.agree(["before", "x", "y"], [leader.id, lagging]);
    assertEquals(group.members.get(inSync)!.journal.lines, []);
    await group.close();
  });

  it("does not count toward the leader's quorum, even after the leader restarts", async () => {
    const { group, leader, inSync, lagging } = await partlyReplicated();
    await group.stop(inSync);
    group.wipe(inSync);
    const wiped = await group.start(inSync); // without `bootstrap`
    const late = await group.time.settled(leader.propose(line("?"), { timeoutMs: 2_000 }));
    assertEquals((late.error as ProposalError).outcome, "unknown");
    assert((leader.stats.refused["storage"] ?? 0) > 0);
    assertEquals([wiped.status.leader, wiped.status.term], [undefined, 0], "it receives nothing");
    await group.stop(leader.id);
    await group.start(leader.id);
    await group.time.pass(3_000);
    assertEquals(group.nodes.filter(({ status }) => status.role === "leader"), []);
    group.heal(lagging);
    await group.time.value((await group.leader([leader.id, lagging])).propose(line("y")));
    await group.close();
  });

  it("is also rejected by a peer that missed its removal and re-addition", async () => {
    const group = new Group();
    const ids = [...abc, "d"];
    await group.bootstrap(ids);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("x")));
    await group.agree(["x"]);
    const [offline, twice] = group.others(leader).map(({ id }) => id) as [string, string];
    await group.time.pass(500); // lets all members exchange storage IDs
    await group.stop(offline);
    await group.time.value(leader.remove(twice));
    const again = { type: "addVoter", id: twice, address: `${twice}:1` } as const;
    await group.time.value(leader.changeMembership([again]));
    const node = await group.start(offline);
    await group.time.value(leader.propose(line("y")));
    await group.agree(["x", "y"]);
    await group.stop(twice);
    group.wipe(twice);
    const rejections = refusals(node);
    await group.start(twice, { bootstrap: initialVoters(ids) });
    await group.time.pass(1_000);
    assert(rejections.some((one) => one.includes(`Member '${twice}' has storage`)));
    await group.close();
  });

  it("is admitted after removal and re-addition, even by a restarted peer", async () => {
    const group = new Group();
    await group.bootstrap(abc);
    const leader = await group.leader();
    const [gone, offline] = group.others(leader).map(({ id }) => id) as [string, string];
    await group.time.value(leader.propose(line("x")));
    await group.agree(["x"]);
    await group.stop(gone);
    group.wipe(gone);
    await group.time.value(leader.remove(gone));
    await group.time.value(leader.propose(line("y")));
    const node = await group.start(gone);
    await group.stop(offline);
    await group.start(offline);
    await group.leader();
    const adding = group.nodes.find(({ status }) => status.role === "leader")!;
    await group.time.value(adding.addLearner(gone, `${gone}:1`));
    await group.agree(["x", "y"]);
    await group.time.value(adding.promote(gone));
    assertEquals(node.stats.refused["storage"], undefined);
    // Its vote forms a quorum with the restarted peer.
    await group.stop(leader.id);
    const next = await group.leader([gone, offline]);
    await group.time.value(next.propose(line("z")));
    await group.agree(["x", "y", "z"], [gone, offline]);
    await group.close();
  });
});
