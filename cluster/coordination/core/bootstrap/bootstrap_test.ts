// @ts-nocheck: test code
import { assertEquals, assertLessOrEqual } from "@std/assert";
import { describe, it } from "node:test";
import { BootstrapWorld } from "./_harness.ts";
import { Bootstrap } from "./bootstrap.ts";
import type { LocalStatus } from "./contract.ts";
import type { ClusterSummary, Hello } from "./hello.ts";

function failures(seeds: number, kind: ConstructorParameters<typeof BootstrapWorld>[1]): string[] {
  return Array.from({ length: seeds }, (_, seed) => {
    const wrong = new BootstrapWorld(seed, kind).play();
    return wrong === undefined ? [] : [`seed ${seed}: ${wrong}`];
  }).flat();
}

describe("Bootstrap", () => {
  for (const seeds of ["same", "lists"] as const) {
    it(`members that start in any order become one cluster (${seeds})`, () => {
      assertEquals(failures(25, { seeds, disks: false, faults: false }), []);
    });

    it(`crashes, network partitions and restarts leave one cluster, even after total loss (${seeds})`, () => {
      assertEquals(failures(25, { seeds, disks: false, faults: true }), []);
    });
  }

  it("never forms two clusters with persistence", () => {
    const wrong = failures(25, { seeds: "same", disks: true, faults: true });
    // A majority of the disks may be lost, which needs an operator.
    assertEquals(wrong.filter((text) => text.includes("two clusters")), []);
  });

  it("members that start together form a cluster soon after the initial delay", () => {
    const times = Array.from({ length: 40 }, (_, seed) => {
      const world = new BootstrapWorld(seed, { seeds: "same", disks: false, faults: false });
      world.play();
      return world.settledMs;
    });
    assertLessOrEqual(times.toSorted((a, b) => a - b)[20]!, 8_000);
  });

  it("does not bootstrap on the strength of a response that has expired", () => {
    const hello = (name) => ({
      ...{ name, incarnation: 1, processId: name, addr: `${name}:1` },
      ...{ clusterName: "default", minClusterSize: 1, disk: false, seeds: [], probers: [] },
    });
    const one = new Bootstrap({ hello: hello("a"), memberAddrs: new Set(), probesSeeds: true }, 0);
    const cluster = { id: "1.1", voters: [["b~1", "b:1"]], position: [1, 1, 1], hasLeader: true };
    const respond = (round, more, nowMs) =>
      one.step({ type: "answer", round, addr: "b:1", hello: { ...hello("b"), ...more } }, nowMs);
    one.step({ type: "seeds", addrs: ["a:1", "b:1"], partial: false }, 0);
    one.step({ type: "timeout" }, 0);
    respond(1, {}, 10);
    const [{ round }] = one.step({ type: "timeout" }, 1_000);
    assertEquals(respond(round, { cluster }, 1_010).map(({ type }) => type), ["join"]);
    // The join fails, and b responds no more.
    for (let nowMs = 1_501; nowMs < 10_000; nowMs += 501) {
      const types = one.step({ type: "timeout" }, nowMs).map(({ type }) => type);
      assertEquals(types.includes("bootstrap"), false, `at ${nowMs} ms`);
    }
  });

  for (
    const [delayMs, rounds, untilMs] of [
      [0, [1], 2_000],
      [2_500, [1], 7_000],
      [2_500, [1, 5], 7_000],
      [6_000, [1], 6_000],
    ]
  ) {
    it(`keeps a refusal of rounds ${rounds} that arrives at ${delayMs} ms until ${untilMs} ms`, () => {
      const hello = { name: "a", incarnation: 1, processId: "a", addr: "a:1", minClusterSize: 1 };
      const one = new Bootstrap({ hello, memberAddrs: new Set(), probesSeeds: true }, 0);
      one.step({ type: "seeds", addrs: ["a:1", "b:1"], partial: false }, 0);
      one.step({ type: "timeout" }, 0);
      for (let nowMs = 0; nowMs <= untilMs; nowMs += 500) {
        for (const round of nowMs === delayMs ? rounds : []) {
          one.step({ type: "failed", round, addr: "b:1", refused: true }, nowMs);
        }
        one.step({ type: "timeout" }, nowMs);
        assertEquals(one.hasRefused("b:1"), nowMs >= delayMs && nowMs < untilMs, `at ${nowMs} ms`);
      }
    });
  }

  it("counts a probe as failed unless it timed out, or reached a member", () => {
    const hello = { name: "a", incarnation: 1, processId: "a", addr: "a:1", minClusterSize: 1 };
    const hasFailed = (result, nowMs) => {
      const one = new Bootstrap({ hello, memberAddrs: new Set(), probesSeeds: true }, 0);
      one.step({ type: "timeout" }, 0);
      if (result) one.step({ type: "failed", round: 1, addr: "a:1", ...result }, nowMs);
      return one.hasFailed("a:1", nowMs);
    };
    assertEquals(
      [
        hasFailed({ refused: true }, 2_100),
        hasFailed({ refused: false }, 1_999),
        hasFailed({ refused: false }, 2_000),
        hasFailed({ refused: false, why: "this member replays its log" }, 1),
        hasFailed({ type: "answer", hello: { ...hello, seeds: [], probers: [] } }, 1),
        hasFailed(undefined, 1),
      ],
      [true, true, false, false, false, false],
    );
  });

  it("a member that rejoined ignores responses to its previous incarnation", () => {
    const cluster = { id: "1.1", voters: [], position: [1, 1, 1], hasLeader: false } as const;
    const own = (incarnation: number): LocalStatus => ({
      hello: {
        name: "a",
        incarnation,
        processId: "a",
        addr: "a:1",
        clusterName: "default",
        minClusterSize: 1,
        disk: false,
        cluster,
      },
      memberAddrs: new Set(),
      probesSeeds: true,
    });
    const denial = {
      ...own(1).hello,
      name: "b",
      processId: "b",
      addr: "b:1",
      seeds: [],
      probers: [],
      cluster: { ...cluster, hasLeader: true },
      isRequesterMember: false,
    };
    const one = new Bootstrap(own(1), 0);
    one.step({ type: "seeds", addrs: ["b:1", "c:1"], partial: false }, 0);
    one.step({ type: "timeout" }, 0);
    const out = [{ type: "out", cluster: "1.1" } as const];
    const response = { type: "answer", hello: denial } as const;
    assertEquals(one.step({ ...response, round: 1, addr: "b:1" }, 10), out);
    one.step({ type: "own", own: own(2) }, 20);
    assertEquals(one.step({ ...response, round: 1, addr: "c:1" }, 30), []);
    one.step({ type: "timeout" }, 500);
    assertEquals(one.step({ ...response, round: 2, addr: "b:1" }, 510), out);
  });
});

describe("survivors of a lost cluster join one with a quorum", () => {
  const hello = (name: string, incarnation: number, cluster: ClusterSummary): Hello => ({
    name,
    incarnation,
    processId: name,
    addr: `${name}:1`,
    clusterName: "default",
    minClusterSize: 1,
    disk: false,
    seeds: [],
    probers: [],
    cluster,
  });
  const cases = [
    ["though its voter came back with a lower incarnation", "1.1", "2.1", 4],
    ["of the same bootstrap generation", "1.2-x", "1.2-y", 6],
    ["of an earlier bootstrap generation", "1.3", "1.2", 6],
  ] as const;
  for (const [what, lost, working, incarnation] of cases) {
    it(what, () => {
      const position = [1, 1, 1] as const;
      const own = hello("a", 1, { id: lost, voters: [["b~5", "b:1"]], position, hasLeader: false });
      const other = hello("b", incarnation, {
        id: working,
        voters: [[`b~${incarnation}`, "b:1"]],
        position,
        hasLeader: true,
      });
      const one = new Bootstrap({ hello: own, memberAddrs: new Set(), probesSeeds: true }, 0);
      assertEquals(one.step({ type: "hello", hello: other }, 0), [{
        type: "join",
        cluster: working,
        addrs: ["b:1"],
      }]);
    });
  }
});

describe("a member without a leader", () => {
  const voters = [1, 2, 3].map((n) => [`v${n}~1`, `v${n}:1`] as const);
  const helloOf = (name: string) => ({
    name,
    incarnation: 1,
    processId: name,
    addr: `${name}:1`,
    clusterName: "default",
    minClusterSize: 1,
    disk: false,
    cluster: { id: "1.1", voters, position: [1, 1, 1], hasLeader: false } as const,
  });

  /** Whom it probes after its seed has named some others, and the voters have refused or not. */
  function probed(others: number, refused: boolean): readonly string[] {
    const own = { hello: helloOf("a"), memberAddrs: new Set<string>(), probesSeeds: true };
    const bootstrap = new Bootstrap(own, 0);
    bootstrap.step({ type: "seeds", addrs: ["seed:1"], partial: false }, 0);
    bootstrap.step({ type: "timeout" }, 0);
    const probers = Array.from({ length: others }, (_, n) => [`m${n}~1`, `m${n}:1`] as const);
    const hello = { ...helloOf("seed"), seeds: [], probers };
    bootstrap.step({ type: "answer", round: 1, addr: "seed:1", hello }, 1);
    for (const [, addr] of voters) bootstrap.step({ type: "failed", round: 1, addr, refused }, 1);
    return bootstrap.step({ type: "timeout" }, 500)
      .flatMap((effect) => effect.type === "ask" ? effect.addrs : []);
  }

  it("probes only seeds and voters in a large cluster, until that is lost", () => {
    assertEquals(probed(100, false), ["a:1", "seed:1", "v1:1", "v2:1", "v3:1"]);
    assertEquals([probed(100, true).length, probed(10, false).length], [105, 15]);
  });
});
