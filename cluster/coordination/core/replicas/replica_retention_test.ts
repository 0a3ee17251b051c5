// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { ReplicaRetention } from "./replica_retention.ts";

const stateOf = (record = {}, members = {}) => ({
  members: [..."abc"].map((id, i) => ({ id, addr: id, session: { number: i }, ...members[id] })),
  partitions: [{
    version: 9,
    inSync: [..."abc"].map((member) => ({ member, addedVersion: 1 })),
    hasData: true,
    storeGeneration: 1,
    ...record,
  }],
});

/** The replica of c is surplus. */
function pending(initial = stateOf()) {
  const retention = new ReplicaRetention();
  const admits = (state = initial, surplus = "c") =>
    retention.admit(state, new Map([[0, surplus]])).length === 1;
  /** A member that is left out fails, and one with `null` has another replica than the assigned one. */
  const respond = (ends, queries = retention.queries(0)) => {
    for (const query of queries) {
      const last = ends[query.member];
      const report = {
        partition: 0,
        replicaId: `${query.member}#${+!!last}`,
        last: last ?? [5, 7],
        ...(ends.uncompared?.includes(query.member) && { isUncompared: true }),
      };
      retention.settled(query, last === undefined ? undefined : [report], 0);
    }
  };
  admits();
  return { retention, admits, respond };
}

const EQUAL = { a: [5, 7], b: [5, 7], c: [5, 7] };
const DOWN = { session: undefined };

describe("ReplicaRetention", () => {
  for (
    const [expected, when, ends, state] of [
      [true, "all logs are equal", {}],
      [true, "its own log is shorter", { c: [5, 6] }],
      [true, "its member has lost it", { c: null }],
      [true, "its member is down", { c: undefined }, stateOf({}, { c: DOWN })],
      [true, "its disk has failed", { c: [4, 1] }, stateOf({}, { c: { disk: "fails" } })],
      [true, "it is cut off", { c: [4, 1] }, stateOf({}, { c: { quarantine: { cause: "link" } } })],
      [true, "it lags", { a: undefined }, stateOf({ inSync: [{ member: "a", addedVersion: 1 }] })],
      [true, "there is no data", { a: undefined }, stateOf({ hasData: undefined })],
      [
        true,
        "providers respond",
        { a: null, c: undefined },
        stateOf({ storeGeneration: undefined }),
      ],
      [
        false,
        "a provider does not respond",
        { a: undefined },
        stateOf({ storeGeneration: undefined }),
      ],
      [false, "another member does not respond", { b: undefined }],
      [false, "its own log is unknown", { c: undefined }],
      [false, "another member lacks its replica", { b: null }],
      [false, "the other logs are shorter", { c: [5, 8] }],
      [false, "another log ends in an earlier epoch", { b: [4, 9] }],
      [false, "it has not accepted the others' epoch", { a: [6, 8], b: [6, 8] }],
      [true, "two loaded logs agree", { uncompared: "ab" }, stateOf({}, { c: DOWN })],
      [true, "one compared log is left", {}, stateOf({}, { b: DOWN, c: DOWN })],
      [false, "one loaded log is left", { uncompared: "a" }, stateOf({}, { b: DOWN, c: DOWN })],
      [false, "all others are down", {}, stateOf({}, { a: DOWN, b: DOWN })],
      [false, "the partition is in recovery", {}, stateOf({ recovering: true })],
    ]
  ) {
    it(`${expected ? "drops" : "keeps"} a surplus replica if ${when}`, () => {
      const { admits, respond } = pending(state);
      respond({ ...EQUAL, ...ends });
      assertEquals(admits(), expected);
    });
  }

  it("does not chase continuous writes", () => {
    const { admits, respond } = pending();
    respond({ ...EQUAL, a: [5, 9] });
    assertEquals(admits(), false);
    respond({ b: [5, 20] });
    assertEquals(admits(), true);
  });

  it("follows a new epoch, although its log is shorter", () => {
    const { admits, respond } = pending();
    respond({ ...EQUAL, b: [6, 3] });
    respond({ a: [6, 3], c: [6, 3] });
    assertEquals(admits(), true);
  });

  it("ignores responses to queries from before a change", () => {
    for (
      const change of [
        [stateOf({ version: 10 })],
        [stateOf({}, { a: { session: { number: 10 } } })],
        [stateOf(), "b"],
      ]
    ) {
      const { retention, admits, respond } = pending();
      const queries = retention.queries(0);
      admits(...change);
      assertEquals(retention.queries(0), []);
      respond(EQUAL, queries);
      assertEquals(admits(...change), false);
      respond(EQUAL);
      assertEquals(admits(...change), true);
    }
  });

  it("forgets the confirmations of a drain that was undone", () => {
    const { retention, admits, respond } = pending();
    respond(EQUAL);
    assertEquals(retention.isWaiting, true);
    retention.admit(stateOf(), new Map());
    assertEquals([retention.isWaiting, admits()], [false, false]);
  });

  it("pauses between queries to a member that keeps failing", () => {
    const { retention, respond } = pending();
    const counts = [0, 0, 0, 49, 50].map((nowMs) => {
      const queries = retention.queries(nowMs);
      respond({ ...EQUAL, b: undefined }, queries);
      return queries.length;
    });
    assertEquals(counts, [3, 1, 1, 0, 1]);
  });
});
