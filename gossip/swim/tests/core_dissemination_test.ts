// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { dead, messages, ping, solo, suspect } from "./_harness_messages.ts";
import type { Alive } from "../messages.ts";
import { generationOf, generationTag } from "../members/generation.ts";
import { alive, entry, Solo } from "./_harness_solo.ts";

describe("SwimCore leaving", () => {
  /** Answers the latest push/pull with the states of its receiver and of the leaving node. */
  function respond(it, peerState, ownState) {
    const { exchange, to } = it.of("exchange").at(-1);
    const peer = it.state().nodes.find(({ addr }) => to.startsWith(`${addr.join(".")}:`));
    const own = ownState === undefined ? [] : [{ ...it.record("me"), state: ownState }];
    const nodes = [{ ...peer, state: peerState }, ...own];
    const message = { type: "pushPull", join: false, nodes, userState: new Uint8Array() };
    it.input({ type: "response", exchange, bytes: it.streams.seal(message, { label: false }) });
  }

  function leaving(peers) {
    const it = solo(peers, { pushPullIntervalMs: 0 });
    it.input({ type: "leave", operation: 1 });
    return it;
  }

  it("waits for a peer that stays, until its response shows the leave", () => {
    for (const ownState of [3, undefined]) {
      const it = leaving(1);
      it.run(1_500);
      respond(it, 0, 0);
      assertEquals([it.of("done"), it.of("exchange").length], [[], 2]);
      respond(it, 0, ownState);
      it.run(60_000);
      assertEquals([it.of("done").length, it.of("exchange").length], [1, 2]);
    }
  });

  it("takes no confirmation from a peer that is leaving too", () => {
    const it = leaving(2);
    respond(it, 3, 3);
    it.run(4_999);
    assertEquals([it.of("done"), it.of("exchange").length], [[], 2]);
    respond(it, 0, 3);
    assertEquals(it.of("done").length, 1);
  });

  it("asks more peers while one is silent, and fails if all are", () => {
    const it = leaving(3);
    it.run(5_000);
    assertEquals(new Set(it.of("exchange").map(({ to }) => to)).size, 3);
    assertEquals([it.of("exchange").length, it.of("failed")[0].cause], [3, "timeout"]);
  });

  it("does not wait for peers that have ended", () => {
    const it = leaving(2);
    it.refuseExchanges();
    it.run(1_000);
    assertEquals([it.of("done").length, it.of("exchange").length], [1, 6]);
  });

  it("completes after broadcasting for a few rounds", () => {
    const it = solo(1);
    const begin = it.now;
    it.input({ type: "leave", operation: 5 });
    respond(it, 0, 3);
    assertEquals(it.of("done"), []);
    assertEquals([it.names, it.record("me")?.state], [["p1"], 3]);
    const broadcasts = messages(it.drain(), "dead");
    assertEquals(broadcasts, Array(4).fill(dead("me", 1, "me")));
    assertEquals(it.of("done"), [{ type: "done", operation: 5, count: 0 }]);
    assert(it.now - begin <= 900);
  });

  it("completes immediately when alone or repeated", () => {
    const it = new Solo();
    it.input({ type: "leave", operation: 1 });
    it.input({ type: "leave", operation: 2 });
    assertEquals(it.of("done").map(({ operation }) => operation), [1, 2]);
    assertEquals(it.core.peers, []);
  });

  it("completes as soon as all peers have left or died", () => {
    for (const from of ["p2", "p9"]) {
      const it = solo(2);
      it.input({ type: "leave", operation: 1 });
      it.receive(dead("p1", 1, "p1"));
      assertEquals(it.of("done"), []);
      it.receive(dead("p2", 1, from));
      assertEquals(it.of("done"), [{ type: "done", operation: 1, count: 0 }]);
      it.run(60_000);
      assertEquals([it.of("done").length, it.of("failed")], [1, []]);
    }
  });

  it("does not evict the next generation of its name", () => {
    const it = solo(2, { announceGeneration: true, generation: 1000 });
    it.input({ type: "leave", operation: 1 });
    const meta = generationTag(2000);
    for (const state of [0, 1, 2, 3]) {
      it.pushPull([entry("me", "10.0.7.7:80", { meta, state, incarnation: 3 })]);
    }
    assertEquals([it.counted("refutation"), it.record("me")?.state], [0, 3]);
    assertEquals(generationOf(it.record("me")?.meta), 1000);
  });

  it("fails all pending calls after 5 s if the message cannot spread", () => {
    const it = solo(1, { gossipIntervalMs: 60_000 });
    it.input({ type: "leave", operation: 1 });
    it.input({ type: "leave", operation: 2 });
    it.run(4999);
    assertEquals(it.of("failed"), []);
    it.run(1);
    assertEquals(it.of("failed").map(({ operation, cause }) => [operation, cause]), [
      [1, "timeout"],
      [2, "timeout"],
    ]);
  });

  it("accepts dead messages and ignores alive messages about itself", () => {
    const it = solo(2);
    it.input({ type: "leave", operation: 1 });
    it.receive(alive("me", "10.0.0.1:8080", { incarnation: 9 }), suspect("me", 9), dead("me", 9));
    assertEquals([it.counted("refutation"), it.names], [0, ["p1", "p2"]]);
  });

  it("starts no more probes, exchanges or joins", () => {
    const it = solo(2);
    it.input({ type: "leave", operation: 1 });
    respond(it, 0, 3);
    it.drain();
    assertEquals(it.run(200_000), []);
    it.input({ type: "join", operation: 2, addresses: ["10.0.1.1:8080"] });
    assertEquals(it.of("failed").map(({ operation }) => operation), [2]);
    assertEquals(it.of("exchange").filter(({ exchange }) => exchange > 100), []);
  });
});

describe("SwimCore gossip", () => {
  it("piggybacks updates on acks, at most 255 parts per packet", () => {
    const it = solo(0);
    for (let i = 0; i < 300; i++) {
      it.receive(alive(`x${i}`, `10.9.${i >> 8}.${i & 255}:80`));
    }
    const sent = it.receive(ping("me"));
    assertEquals(sent[0]?.message.type, "ack");
    assertEquals(messages(sent, "alive").length, 300);
    assertEquals(it.refusals, []);
  });

  it("keeps packets within maxPacketBytes", () => {
    const it = solo(0, { maxPacketBytes: 1400, compression: false });
    for (let i = 0; i < 300; i++) it.receive(alive(`x${i}`, `10.9.1.${i & 255}:80`));
    it.receive(ping("me"));
    it.run(2000);
    const sizes = it.of("send").map(({ bytes }) => bytes.length);
    assert(Math.max(...sizes) <= 1400, `${Math.max(...sizes)}`);
    assert(Math.max(...sizes) > 1250, "not filled");
  });

  it("scales retransmissions with the cluster size", () => {
    const it = solo(20);
    it.receive(alive("p1", "10.0.1.1:8080", { incarnation: 2 }));
    assertEquals(messages(it.drain(), "alive").length, 8);
  });

  it("gossips a new update immediately, and further ones after gossipGapMs", () => {
    const it = solo(20);
    it.drain();
    it.run(1_000);
    const update = (name: string) =>
      messages(it.receive(alive(name, `10.9.1.${name[1]}:80`)), "alive").length;
    assertEquals(update("x1"), 3, "the first update after an idle period");
    assertEquals(update("x2"), 0);
    const gossiped = it.run(51);
    assertEquals(gossiped.filter(({ message }) => (message as Alive).node === "x2").length, 3);
    assertEquals(messages(it.drain(), "alive").length, 2 * 8 - 3 - 3 - 3);
  });

  it("gossips only in rounds, like memberlist, when the gap equals the interval", () => {
    const it = solo(20, { gossipGapMs: 200 });
    it.drain();
    it.run(1_000);
    const { now } = it;
    assertEquals(it.receive(alive("x1", "10.9.1.1:80")), []);
    const phases = new Set(
      it.drain().filter(({ message }) => message.type === "alive")
        .map(({ at }) => Math.round((at - now) % 200)),
    );
    assertEquals(phases.size, 1);
  });

  it("schedules no rounds while the queues are empty", () => {
    const it = solo(3, { pushPullIntervalMs: 0 });
    it.answering = true;
    const wakes: number[] = [];
    const end = it.now + 60_000;
    while (it.core.deadline <= end) {
      it.now = it.core.deadline;
      wakes.push(it.now);
      it.input({ type: "timeout" });
    }
    assert(wakes.length <= 13, `${wakes.length} wake-ups in a minute`);
  });

  it("step() before the deadline is a no-op that allocates nothing", () => {
    const it = solo(1);
    const first = it.core.step({ type: "timeout" }, it.now);
    assertEquals(first, []);
    assert(Object.is(first, it.core.step({ type: "timeout" }, it.now)));
  });
});
