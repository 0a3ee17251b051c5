// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { fakeProcess, link } from "../_harness.ts";
import { clogging } from "../faults/clogging.ts";

const COUNT = 1000;

describe("Network without faults", () => {
  it("send() delivers each packet once, within the latency bounds", () => {
    const { simulation, got, send, network } = link(1);
    for (let i = 0; i < COUNT; i++) send(i & 255);
    simulation.run(1e9);
    assertEquals(got.length, COUNT);
    assert(got.every(({ at, packet }) => at >= 1000 && at <= 2000 && !packet.tampered));
    network.send(fakeProcess({ name: "a" }), "nobody", new Uint8Array(1));
    simulation.run(2e9);
    assertEquals(got.length, COUNT);
  });

  it("delivers in-flight packets to the new listener at a reused address", () => {
    const { simulation, network, got, send } = link(1);
    send(1);
    let heir = 0;
    network.listen({ ...fakeProcess({ name: "c", slot: 2, address: "b" }), packet: () => heir++ });
    simulation.run(1e9);
    assertEquals([got.length, heir], [0, 1]);
  });
});

describe("Network with faults", () => {
  it("drops the configured fraction of packets", () => {
    const { simulation, got, send } = link(2, { loss: 0.3 });
    for (let i = 0; i < COUNT; i++) send(1);
    simulation.run(1e9);
    assert(got.length > 640 && got.length < 760, `${got.length}`);
  });

  it("duplicates, delays and reorders", () => {
    const { simulation, got, send } = link(3, {
      duplicates: 0.5,
      delayUs: (random) => random() * 1e6,
    });
    for (let i = 0; i < COUNT; i++) send(i % 256);
    simulation.run(1e9);
    assert(got.length > 1400 && got.length < 1600, `${got.length}`);
    assert(got.some(({ at }) => at > 900_000));
    assert(got.some(({ packet }, i) => i > 0 && packet.bytes[0]! < got[i - 1]!.packet.bytes[0]!));
  });

  it("redelivers packets late and marks all slots as affected until then", () => {
    const { simulation, network, got, send } = link(4, { echoes: 1, echoUs: () => 60_000_000 });
    send(9);
    simulation.run(1e9);
    assertEquals(got.map(({ packet }) => packet.tampered), [false, true]);
    assertEquals(got[1]!.at, 60_000_000);
    network.conditions.clear();
    assertEquals(network.conditions.touchedAt(0), 1e9);
  });

  it("truncates any packet, but alters only those with a checksum", () => {
    for (const [first, changes] of [[12, true], [3, false]] as const) {
      const { simulation, got, send } = link(5, { corrupts: 1 });
      for (let i = 0; i < 200; i++) send(first);
      simulation.run(1e9);
      const whole = got.filter(({ packet }) => packet.bytes.length === 20);
      assertEquals(whole.length > 0, changes);
      assert(whole.every(({ packet }) => packet.bytes.some((byte) => byte !== first)));
      assert(got.some(({ packet }) => packet.bytes.length < 20));
    }
  });

  it("blocks only one direction during a one-way partition", () => {
    const { simulation, network, got, send } = link(6);
    const end = network.conditions.begin({
      cut: true,
      covers: (from, to) => from === 0 && to === 1,
    });
    assert(
      network.conditions.cut(0, 1) && !network.conditions.cut(1, 0) &&
        network.conditions.isPartitioned,
    );
    send(1);
    end();
    send(2);
    simulation.run(1e9);
    assertEquals(got.map(({ packet }) => packet.bytes[0]), [2]);
    assert(network.conditions.isHealthy && !network.conditions.isPartitioned);
  });

  it("queues traffic on a bandwidth-limited link", () => {
    const { simulation, got, send } = link(7, { bytesPerSecond: 1000 });
    for (let i = 0; i < 5; i++) send(i, 100);
    simulation.run(1e9);
    const times = got.map(({ at }) => at);
    assertEquals(got.map(({ packet }) => packet.bytes[0]), [0, 1, 2, 3, 4]);
    assert(times.every((at, i) => at >= (i + 1) * 100_000));
  });

  it("holds traffic on a clogged link, then delivers it at once and in order", () => {
    const { simulation, network, got, send } = link(9);
    const site = { cluster: { network, now: simulation.now }, nodes: 2 };
    const details = { node: 1, other: -1, ways: 2, holdMs: 500, openMs: 100 };
    clogging.begin(site, { forMs: 1000, details });
    for (let i = 0; i < 9; i++) {
      send(i);
      simulation.run((i + 1) * 70_000);
    }
    simulation.run(1e9);
    assertEquals(got.map(({ packet }) => packet.bytes[0]), [0, 1, 2, 3, 4, 5, 6, 7, 8]);
    // The last packet is sent at 560 ms, when the link is open.
    assertEquals(got.map(({ at }) => at).slice(0, 8), Array(8).fill(500_000));
    assert(got[8]!.at > 560_000 && got[8]!.at <= 562_000);
  });

  it("reports a burst once per receiver", () => {
    const { simulation, network, send } = link(10, { heldUntilUs: () => 500_000 });
    for (let i = 0; i < 3; i++) send(i);
    simulation.run(500_000);
    const { conditions } = network;
    assertEquals(
      [conditions.bursts(0), conditions.bursts(1), conditions.bursts(1)],
      [false, true, false],
    );
  });

  it("marks slots as affected until their network fault ends", () => {
    const { simulation, network } = link(8);
    const end = network.conditions.begin({ cut: true, touches: new Set([1]) });
    simulation.run(5000);
    assertEquals(network.conditions.touchedAt(1), 5000);
    end();
    simulation.run(9000);
    assertEquals(
      [network.conditions.touchedAt(0), network.conditions.touchedAt(1)],
      [-Infinity, 5000],
    );
  });
});
