// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { ack, dead, messages, nextPing, ping, solo, suspect } from "./_harness_messages.ts";
import { alive } from "./_harness_solo.ts";
import type { Ping } from "../messages.ts";

describe("SwimCore inbound probes", () => {
  it("acks a ping to its source address with its sequence number", () => {
    const it = solo(1);
    for (const node of ["me", ""]) {
      assertEquals(it.receive(ping(node)), [{
        at: it.now,
        to: "10.0.1.1:8080",
        message: ack(41),
      }]);
    }
  });

  it("ignores a ping for another name", () => {
    const it = solo(1);
    assertEquals(it.receive(ping("other")), []);
    assertEquals(it.refusals, ["name"]);
  });

  it("ignores a ping without a source address", () => {
    const it = solo(1);
    assertEquals(it.receive(ping("me", { sourceAddr: new Uint8Array() })), []);
    assertEquals(it.receive(ping("me", { sourcePort: 0 })), []);
    assertEquals(it.refusals, ["source", "source"]);
  });

  const request = {
    type: "indirectPing",
    seqNo: 300,
    target: Uint8Array.of(10, 0, 9, 9),
    port: 99,
    node: "far",
    nack: true,
    sourceAddr: Uint8Array.of(10, 0, 1, 1),
    sourcePort: 8080,
    sourceNode: "p1",
  } as const;

  it("relays a probe with a new sequence number, and forwards the ack without a nack", () => {
    const it = solo(0);
    const [relayed] = it.receive(request);
    assertEquals(relayed?.to, "10.0.9.9:99");
    const { message } = relayed as { message: Ping };
    assertEquals([message.node, message.sourceNode, message.sourcePort], ["far", "me", 8080]);
    assert(message.seqNo !== 300);
    assertEquals(it.receive(ack(message.seqNo)), [
      { at: it.now, to: "10.0.1.1:8080", message: ack(300) },
    ]);
    assertEquals(it.run(10_000).filter(({ message }) => message.type !== "alive"), []);
  });

  it("sends a nack after 2 s without an ack, if requested", () => {
    const it = solo(0);
    it.receive(request);
    assertEquals(it.run(1999), []);
    assertEquals(it.run(1), [
      { at: it.now, to: "10.0.1.1:8080", message: { type: "nack", seqNo: 300 } },
    ]);
    const [late] = messages(it.receive({ ...request, nack: false }), "ping");
    assertEquals(it.run(5000), []);
    assertEquals(it.receive(ack(late!.seqNo)), []);
  });

  it("bounds the number of pending relays", () => {
    const it = solo(0);
    for (let i = 0; i < 2100; i++) it.receive({ ...request, seqNo: i });
    assertEquals(it.refusals.filter((reason) => reason === "limit").length, 2100 - 2048);
    it.run(3000);
    assertEquals(it.receive(request).length, 1);
  });
});

describe("SwimCore outbound probes", () => {
  it("carry the source address, and end with the ack", () => {
    const it = solo(1);
    const { to, message } = nextPing(it);
    assertEquals(
      [to, message.node, message.sourceNode, message.sourcePort],
      ["10.0.1.1:8080", "p1", "me", 8080],
    );
    assertEquals([...message.sourceAddr], [10, 0, 0, 1]);
    it.receive(ack(message.seqNo));
    it.run(4000);
    assertEquals([it.counted("probeFailed"), it.core.stats.healthScore], [0, 0]);
    assertEquals(messages(it.sent, "indirectPing"), []);
  });

  it("use 3 relays after 2 s with the same sequence number, and suspect after 5 s", () => {
    const it = solo(5);
    const { at, message } = nextPing(it);
    const asked = it.run(4998).filter((sent) => sent.message.type === "indirectPing");
    assertEquals(new Set(asked.map(({ to }) => to)).size, 3);
    for (const request of asked) {
      assertEquals(Math.round(request.at - at), 2000);
      assert(request.message.type === "indirectPing");
      const { seqNo, node, nack, sourceNode, target, port } = request.message;
      assertEquals([seqNo, node, nack, sourceNode], [message.seqNo, message.node, true, "me"]);
      assertEquals(
        [`${target.join(".")}:${port}`, request.to === `${target.join(".")}:${port}`],
        [it.core.peers.find(({ name }) => name === message.node)!.addr, false],
      );
    }
    assertEquals(it.core.stats.suspect, 0);
    it.run(3);
    assertEquals([it.core.stats.suspect, it.counted("suspicion")], [1, 1]);
    assertEquals(it.record(message.node)?.state, 1);
  });

  it("succeed with a relayed or late ack", () => {
    const it = solo(5);
    const { message } = nextPing(it);
    it.run(4900);
    it.receive(ack(message.seqNo));
    it.run(99);
    assertEquals([it.core.stats.suspect, it.core.stats.healthScore], [0, 0]);
  });

  it("worsen local health by the number of missing nacks", () => {
    for (const [nacks, score] of [[0, 3], [1, 2], [3, 0], [5, 0]] as const) {
      const it = solo(5);
      const { message } = nextPing(it);
      it.run(2100);
      for (let i = 0; i < nacks; i++) it.receive({ type: "nack", seqNo: message.seqNo });
      it.run(2900);
      assertEquals([it.counted("probeFailed"), it.core.stats.healthScore], [1, score]);
      assertEquals(it.counted("nack"), Math.min(nacks, 3));
    }
  });

  it("worsen local health by 1 without relays, which lengthens later probes", () => {
    const it = solo(1);
    nextPing(it);
    const sent = it.run(5001);
    assertEquals([it.core.stats.healthScore, it.counted("probeFailed")], [1, 1]);
    // A tick that selects the local node sends no probe.
    const { at } = sent.find(({ message }) => message.type === "ping") ?? nextPing(it);
    const begun = it.counted("probe");
    while (it.counted("probeFailed") < 2) it.run(10);
    assert(it.now - at >= 10_000 && it.now - at < 10_020, `${it.now - at}`);
    assertEquals(it.counted("probe"), begun + 1);
  });

  it("send a suspect only the ping and its suspicion", () => {
    const it = solo(1);
    it.receive(suspect("p1", 1));
    it.drain();
    it.receive(alive("p2", "10.0.1.2:8080"));
    for (let i = 0; i < 1000; i++) {
      const sent = it.run(50);
      const probe = sent.find(({ to, message }) =>
        to === "10.0.1.1:8080" && message.type === "ping"
      );
      if (probe === undefined) continue;
      const packet = sent.filter(({ at, to }) => at === probe.at && to === probe.to);
      assertEquals(packet.map(({ message }) => message.type), ["ping", "suspect"]);
      assertEquals(packet[1]?.message, suspect("p1", 1, "me"));
      return;
    }
    throw new Error("The suspect was not probed");
  });

  it("visit every live peer before repeating, skipping self, dead and departed members", () => {
    const it = solo(6);
    it.receive(dead("p5", 1), dead("p6", 1, "p6"));
    const probed: string[] = [];
    while (probed.length < 40) {
      const { message } = nextPing(it);
      probed.push(message.node);
      it.receive(ack(message.seqNo));
    }
    for (let i = 0; i + 4 <= 40; i += 4) {
      assertEquals(probed.slice(i, i + 4).sort(), ["p1", "p2", "p3", "p4"]);
    }
  });
});
