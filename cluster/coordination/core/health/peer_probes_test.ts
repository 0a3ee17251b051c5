// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { PeerProbes } from "./peer_probes.ts";

const LIVE = [{ id: "b~1", addr: "b:1", session: { number: 1 } }];

describe("PeerProbes", () => {
  const probing = (probes) => (elapsedMs, responds = true) =>
    probes.tick(LIVE, elapsedMs).map((probe) => {
      probes.settled(probe, responds);
      return probe.isLarge ? "large" : "small";
    }).join();

  it("sends large probes at first and after a failure, until one gets a response", () => {
    const probe = probing(new PeerProbes(1_000));
    assertEquals(
      [probe(0), probe(999), probe(1, false), probe(250, false), probe(250), probe(1_000)],
      ["large", "", "small", "large", "large", "small"],
    );
  });

  it("probes a suspect at once, but no faster for further failures", () => {
    const probes = new PeerProbes(1_000);
    const probe = probing(probes);
    probe(0);
    probes.suspect("unknown~1");
    probes.suspect("b~1");
    assertEquals(probe(0, false), "large");
    probes.suspect("b~1");
    assertEquals(probe(0), "");
  });

  it("reports a peer after a lease, but gives a new session 2.5 s for its first response", () => {
    const probes = new PeerProbes(1_000);
    const silentFor = (ms) => (probing(probes)(ms, false), probes.unreachable().join());
    assertEquals([0, 2_499, 1].map(silentFor), ["", "", "b~1"]);
    probing(probes)(250);
    assertEquals([1_000, 999, 1].map(silentFor), ["", "", "b~1"]);
  });

  it("clears no suspicion by a small probe that was in flight", () => {
    const probes = new PeerProbes(1_000);
    probing(probes)(0);
    const [small] = probes.tick(LIVE, 1_000);
    probes.suspect("b~1");
    assertEquals(probes.tick(LIVE, 0), []);
    probes.settled(small, true);
    assertEquals(probing(probes)(250), "large");
  });
});
