// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { nextVoterChange } from "./voters.ts";

/** The final voters, if the first `count` members vote now and the first leads. */
function votersOf(members, count) {
  const peers = members.map((member, i) => ({
    id: `${i}`,
    votes: i < count,
    stays: true,
    ready: true,
    ...member,
  }));
  for (let steps = 0; steps < 20; steps++) {
    const change = nextVoterChange(peers, "0");
    if (change === undefined) return peers.filter(({ votes }) => votes);
    assert(change.promote.length >= change.demote.length && !change.demote.includes("0"));
    for (const id of change.promote) peers[id].votes = true;
    for (const id of change.demote) peers[id].votes = false;
  }
  throw new Error("The votes keep moving");
}

/** Each letter is a zone, in upper case for an established member. */
function zonesOf(letters, count) {
  const members = [...letters].map((letter) => ({
    letter,
    zone: letter.toLowerCase(),
    onProbation: letter > "Z",
  }));
  return votersOf(members, count).map(({ letter }) => letter).join("");
}

describe("the voters", () => {
  it("are as many as ever, with an established majority where one is possible", async () => {
    const member = fc.record({
      onProbation: fc.boolean(),
      zone: fc.constantFrom(undefined, "a", "b", "c"),
    });
    await fc.assert(
      fc.property(
        fc.array(member, { minLength: 3, maxLength: 10 }),
        fc.constantFrom(1, 3, 5),
        (members, before) => {
          const count = members.length < 5 ? 3 : 5;
          const voters = votersOf(members, Math.min(before, count));
          const established = (all) => all.filter(({ onProbation }) => !onProbation).length;
          assertEquals(voters.length, count);
          assert(established(voters) >= Math.min(established(members), (count + 1) / 2));
        },
      ),
      { numRuns: 500, seed: 1 },
    );
  });

  it("spread over zones as far as that majority allows", () => {
    assertEquals(zonesOf("AAAAAbcd", 5), "AAAbc");
    assertEquals(zonesOf("AAbC", 3), "AbC");
    assertEquals(zonesOf("AbaC", 3), "AbC");
    assertEquals(zonesOf("aabc", 3), "abc");
  });

  it("are first chosen among the established members, and not swapped without need", () => {
    assertEquals(zonesOf("AbCD", 1), "ACD");
    assertEquals(zonesOf("AbCD", 3), "AbC");
  });
});

/**
 * The voters after all changes, where the first member leads by default. Each letter is a voter that (s)tays, lags (b)ehind, is
 * (c)losed, (l)eaves, is (d)own, is (g)one or (r)etired by an eviction; in upper case, a learner.
 */
function afterDepartures(letters, leader = "0") {
  const peers = [...letters].map((letter, id) => {
    const is = (kinds) => kinds.includes(letter.toLowerCase());
    return {
      id: `${id}`,
      votes: letter > "Z",
      stays: is("sb"),
      ready: !is("b"),
      leaving: is("clr"),
      keepsVote: is("c"),
      gone: is("gr"),
      onProbation: false,
    };
  });
  for (let steps = 0; steps < 20; steps++) {
    const change = nextVoterChange(peers.filter(({ votes, gone }) => votes || !gone), leader);
    if (change === undefined) {
      return peers.map(({ votes, id }) => votes ? letters[id] : "-").join("");
    }
    for (const id of change.promote) peers[id].votes = true;
    for (const id of change.demote) peers[id].votes = false;
  }
  throw new Error("The votes keep moving");
}

describe("a voter that has closed", () => {
  const check = (vectors) => {
    for (const [before, after] of Object.entries(vectors)) {
      assertEquals(afterDepartures(before), after, before);
    }
  };

  it("keeps its vote until a spare takes it", () =>
    check({ ssc: "ssc", scc: "scc", ssscc: "ssscc", sscS: "ss-S", sccS: "s-cS", sscD: "ssc-" }));

  it("loses it when it is evicted", () =>
    check({
      ssr: "s--",
      ssssr: "sss--",
      sssrc: "sss--",
      ssrS: "ss-S",
      ssg: "ssg",
      sssgg: "sss--",
    }));

  it("loses it if the count is even, or another voter is gone", () =>
    check({ sc: "s-", scg: "s--", ssscg: "sss--", ssdcg: "ss-c-" }));

  it("yields a spare to one that leaves", () => check({ sclS: "sc-S" }));

  it("outlasts another's departure, if those that stay are a majority", () =>
    check({ scl: "s--", ssccl: "ssc--", scccl: "s----", ssl: "s--" }));

  it("waits for a spare that lags, as does one that leaves", () =>
    check({ sscB: "ssc-", sslB: "ssl-" }));

  it("leaves the only vote with the leader", () => {
    assertEquals(["0", "1"].map((leader) => afterDepartures("ssr", leader)), ["s--", "-s-"]);
  });

  it("is not demoted while it leads", () => check({ css: "css", cS: "cS" }));
});
