// @ts-nocheck: test code
import { assert, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { InvariantError } from "../../../../kit/pure/assert.ts";
import { Log, randomHistory } from "../_harness.ts";
import { assertTransition } from "./invariants.ts";
import { reduce } from "./reduce.ts";

/** One partition with a store, which a leads and b follows. c has no replica. */
function storeState() {
  const log = new Log().bootstrap(1);
  for (const id of ["a~1", "b~1", "c~1"]) log.join(id, { protocols: [1, 3] });
  log.do({ type: "upgrade", level: 3 });
  const expectedVersion = log.state.partitions[0].version;
  log.do({
    type: "assign",
    atMs: 0,
    changes: [{ partition: 0, expectedVersion, inSync: ["a~1", "b~1"], lead: "a~1" }],
  });
  assert(log.do({ type: "store", partition: 0, epoch: log.state.version }).done);
  return log.state;
}

describe("the reducer's assertions", () => {
  const before = storeState();
  const [record] = before.partitions;
  const { leader, inSync: [a, b] } = record;
  const version = before.version + 1;
  const assign = { type: "assign", changes: [], atMs: 0 };
  const bootstrap = { type: "bootstrap" };
  const restarted = { members: [], rebootstrapped: true };

  it("hold for any commands, however unwise", async () => {
    await fc.assert(fc.property(fc.nat(), (seed) => void randomHistory(seed)), { numRuns: 40 });
  });

  it("blame no command for a state that was stored broken", () => {
    for (
      const damage of [
        { inSync: [b] },
        { leader: { ...leader, session: 1 } },
        { minInSync: 0 },
        { recovering: true },
      ]
    ) {
      const state = { ...before, partitions: [{ ...record, ...damage }] };
      assert(reduce(state, { type: "restore", id: "x", phase: "begin" }, 99).outcome.done);
    }
  });

  for (
    const [invariant, changes, fields = {}, command = assign] of [
      ["the protocol level never falls", {}, { level: 2 }],
      ["versions only skip forward", {}, { baseVersion: 0 }],
      ["leaderships end with their session", {}, {}, { type: "end", session: leader.session }],
      ["voids decisions", { version: record.version }],
      ["a successor is in sync", { nextLeader: "c~1" }],
      ["a leader is in sync", { inSync: [b] }],
      ["a leader's session is open", {}, { members: before.members.slice(1) }],
      ["in recovery has no leader", { recovering: true }],
      ["while old leases may be valid", {}, { rebootstrapped: true }],
      ["a new epoch", { leader: { ...leader } }],
      ["until its release", { leader: undefined }],
      ["until its release", { leader: undefined }, {}, { type: "release", member: "b~1" }],
      ["at least one replica", { minInSync: 0 }],
      ["only by a report", { inSync: [a, b, { member: "c~1" }] }],
      ["keeps an in-sync replica", { inSync: [], leader: undefined }, { members: [] }],
      ["revokes its read lease", { inSync: [a] }],
      [
        "revokes its read lease",
        { inSync: [a] },
        { revocations: [{ session: leader.session, partitions: [0] }] },
      ],
      ["no session survives", {}, {}, bootstrap],
      ["waits for old leases", {}, { members: [] }, bootstrap],
      ["no leader survives", {}, restarted, bootstrap],
      ["replicas are compared", { leader: undefined }, restarted, bootstrap],
    ]
  ) {
    it(`detect a violation of "${invariant}" by ${command.type}`, () => {
      const after = {
        ...before,
        ...fields,
        version,
        partitions: [{ ...record, version, ...changes }],
      };
      assertThrows(() => assertTransition(before, after, command), InvariantError, invariant);
    });
  }
});
