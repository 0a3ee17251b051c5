// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import type { PartitionChange } from "../commands.ts";
import { Log } from "../_harness.ts";

/** Three members that hold partition 0, which has entries; `a` leads. */
function stored() {
  const log = new Log().bootstrap(1);
  const sessions = ["a~1", "b~1", "c~1"].map((id) => log.join(id));
  const record = () => log.state.partitions[0]!;
  const change = (what: Omit<PartitionChange, "partition" | "expectedVersion">) =>
    log.do({
      type: "assign",
      atMs: 0,
      changes: [{ partition: 0, expectedVersion: record().version, ...what }],
    })
      .done;
  change({ inSync: ["a~1", "b~1", "c~1"], lead: "a~1" });
  assert(log.do({ type: "store", partition: 0, epoch: record().leader!.epoch }).done);
  return { log, sessions, record, change };
}

describe("reduce() with stores", () => {
  it("only the leader initializes a store", () => {
    const { log, record } = stored();
    assertEquals(log.do({ type: "store", partition: 0, epoch: 1 }).done, false);
    assertEquals([record().hasData, record().minInSync], [true, 2]);
  });

  it("demotes an unreachable replica if enough remain, and restores it on the leader's report", () => {
    const { log, record, change } = stored();
    assert(change({ inSync: ["a~1", "b~1"], lagging: ["c~1"], unreachable: true }));
    assertEquals(change({ inSync: ["a~1"], lagging: ["b~1", "c~1"], unreachable: true }), false);
    const { addedVersion } = record().lagging[0]!;
    const copied = (expectedVersion?: number) =>
      log.do({
        type: "markInSync",
        member: "c~1",
        replicas: [[0, addedVersion]],
        ...(expectedVersion !== undefined && { expectedVersion }),
      }).done;
    assertEquals(
      [copied(), copied(record().version - 1), copied(record().version)],
      [false, false, true],
    );
    assertEquals(record().inSync.length, 3);
  });

  it("permits no leader after a re-bootstrap until a lease has passed and recovery is complete", () => {
    const { log, record, change } = stored();
    log.do({
      type: "bootstrap",
      cluster: "c0ffee.2",
      baseVersion: 9_000,
      partitions: 1,
      hash: "xxh64",
    });
    assertEquals(log.state.members.some(({ session }) => session !== undefined), false);
    const open = (id: string) => {
      const { name: _, id: __, lastProcessId, ...profile } = log.state.members.find((one) =>
        one.id === id
      )!;
      return log.do({ type: "open", member: id, processId: lastProcessId!, profile, atMs: 0 }).done;
    };
    assert(open("b~1"));
    const leads = () => change({ lead: "b~1" }) && record().leader?.member;
    assertEquals(leads(), undefined);
    assert(log.do({ type: "assign", atMs: 0, changes: [], allowsLeaders: true }).done);
    assertEquals(leads(), undefined);
    assert(change({ recovered: true, inSync: ["b~1"], lagging: ["c~1"] }));
    assertEquals(leads(), "b~1");
    assertEquals(record().minInSync, 1);
  });

  it("restarts a partition empty if no replica survives", () => {
    const { log, sessions, record, change } = stored();
    assert(change({ inSync: [], lagging: ["b~1"], replicaLost: true }));
    assertEquals([record().leader, record().inSync], [undefined, []]);
    assert(change({ recovered: true, empty: true, lost: true }));
    assertEquals([
      record().storeGeneration,
      record().hasData,
      record().lagging.length,
      record().lossVersion,
    ], [
      undefined,
      undefined,
      0,
      log.state.version,
    ]);
    assertEquals(sessions.length, 3);
  });

  it("gives lagging replicas new ids if the in-sync replica was never created", () => {
    const { log, record, change } = stored();
    assert(change({ inSync: ["a~1"], lagging: ["b~1"], replicaLost: true }));
    assert(change({ recovered: true, empty: true, lost: true }));
    assertEquals(record().lagging, [{ member: "b~1", addedVersion: log.state.version }]);
  });

  it("writes need no more replicas than there are members", () => {
    const { log, sessions, record } = stored();
    const evict = (member: string, session: number) => {
      log.do({ type: "end", member, session, atMs: 0, leads: [] });
      return log.do({ type: "evict", member, reason: "evicted", atMs: 0 }).done;
    };
    assert(evict("c~1", sessions[2]!));
    assertEquals(record().minInSync, 2);
    assert(evict("b~1", sessions[1]!));
    assertEquals([record().minInSync, record().inSync.length], [1, 1]);
  });
});
