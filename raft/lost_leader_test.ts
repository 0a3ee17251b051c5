// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { type NodeEventMap } from "../membership/view/events.ts";
import { TypedEventTarget } from "../kit/typed_event_target.ts";
import type { Peer } from "../shard/peer.ts";
import { Group } from "./node/_harness_nodes.ts";
import { forgetLostLeaders } from "./lost_leader.ts";

const abc = ["a", "b", "c"];
const slow = { electionTimeoutMs: 10_000, heartbeatIntervalMs: 1_000 };

/** A fake gossip view. */
class Gossip extends TypedEventTarget<NodeEventMap> {
  peers: readonly Peer[] = [];

  constructor(names: readonly string[]) {
    super();
    this.see(names);
  }

  see(names: readonly string[]): void {
    this.peers = names.map((name) => ({ name, addr: "", self: false, state: "viewer" }));
    this.dispatchEvent(new CustomEvent("peers", { detail: this.peers }));
  }
}

describe("forgetLostLeaders()", () => {
  it("elects a new leader long before the election timeout", async () => {
    const group = new Group();
    await group.bootstrap(abc, slow);
    const gossip = new Gossip(abc);
    let draw = 0;
    const random = () => (draw = (draw + 0.4) % 1);
    for (const raft of group.nodes) forgetLostLeaders({ raft, gossip, clock: group.time, random });
    const { id } = await group.leader();
    await group.stop(id);
    const rest = abc.filter((name) => name !== id);
    const from = group.time.now();
    gossip.see(rest);
    await group.leader(rest);
    const tookMs = group.time.now() - from;
    assert(tookMs < slow.electionTimeoutMs / 4, `it took ${tookMs} ms`);
    await group.close();
  });

  it("keeps a leader that only one member declared dead or that never gossiped", async () => {
    const group = new Group();
    await group.bootstrap(abc, slow);
    const leader = await group.leader();
    const { term } = leader.status;
    const [one, other] = group.others(leader);
    const seen = new Gossip(abc);
    const unseen = new Gossip([one!.id, other!.id]);
    const stop = new AbortController();
    const by = { clock: group.time, random: () => 0.5, signal: stop.signal };
    forgetLostLeaders({ ...by, raft: one!, gossip: seen });
    forgetLostLeaders({ ...by, raft: other!, gossip: unseen });
    seen.see([one!.id]);
    assertEquals(one!.status.leader, undefined);
    unseen.see([other!.id]);
    assertEquals(other!.status.leader?.id, leader.id);
    await group.time.pass(3 * slow.electionTimeoutMs);
    assertEquals([leader.status.role, leader.status.term], ["leader", term]);
    stop.abort();
    seen.see(abc);
    seen.see([one!.id]);
    assertEquals(one!.status.leader?.id, leader.id);
    await group.close();
  });
});
