import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import type { PartitionChange } from "../commands.ts";
import { Log } from "../_harness.ts";

/** Three members that hold partition 0, which has entries; `a` leads. */
function stored() {
  const log = new Log().bootstrap(1);
  const sessions = ["a~1", "b~1", "c~1"].map((id) => log.join(id));
  const record = () => log.state.partitions[0]!;
  const change = (what: Omit<PartitionChange, "partition" | "on">) =>
    log.do({ type: "assign", atMs: 0, changes: [{ partition: 0, on: record().number, ...what }] })
      .done;
  change({ synced: ["a~1", "b~1", "c~1"], lead: "a~1" });
  assert(log.do({ type: "store", partition: 0, token: record().leader!.token }).done);
  return { log, sessions, record, change };
}

describe("reduce() with stores", () => {
  it("only the leader initializes a store", () => {
    const { log, record } = stored();
    assertEquals(log.do({ type: "store", partition: 0, token: 1 }).done, false);
    assertEquals([record().data, record().floor], [true, 2]);
  });

  it("demotes an unreachable replica if enough remain, and restores it on the leader's report", () => {
    const { log, record, change } = stored();
    assert(change({ synced: ["a~1", "b~1"], behind: ["c~1"], silent: true }));
    assertEquals(change({ synced: ["a~1"], behind: ["b~1", "c~1"], silent: true }), false);
    const { added } = record().behind[0]!;
    const copied = (on?: number) =>
      log.do({
        type: "copied",
        member: "c~1",
        copies: [[0, added]],
        ...(on !== undefined && { on }),
      }).done;
    assertEquals([copied(), copied(record().number - 1), copied(record().number)], [
      false,
      false,
      true,
    ]);
    assertEquals(record().synced.length, 3);
  });

  it("permits no leader after a re-bootstrap until a lease has passed and recovery is complete", () => {
    const { log, record, change } = stored();
    log.do({ type: "found", cluster: "c0ffee.2", base: 9_000, partitions: 1, hash: "xxh64" });
    assertEquals(log.state.members.some(({ session }) => session !== undefined), false);
    const open = (id: string) => {
      const { name: _, id: __, lastStart, ...profile } = log.state.members.find((one) =>
        one.id === id
      )!;
      return log.do({ type: "open", member: id, start: lastStart!, profile, atMs: 0 }).done;
    };
    assert(open("b~1"));
    const leads = () => change({ lead: "b~1" }) && record().leader?.member;
    assertEquals(leads(), undefined);
    assert(log.do({ type: "assign", atMs: 0, changes: [], calm: true }).done);
    assertEquals(leads(), undefined);
    assert(change({ chosen: true, synced: ["b~1"], behind: ["c~1"] }));
    assertEquals(leads(), "b~1");
    assertEquals(record().floor, 1);
  });

  it("restarts a partition empty if no replica survives", () => {
    const { log, sessions, record, change } = stored();
    assert(change({ synced: [], behind: ["b~1"], gone: true }));
    assertEquals([record().leader, record().synced], [undefined, []]);
    assert(change({ chosen: true, empty: true, lost: true }));
    assertEquals([record().stored, record().data, record().behind.length, record().lost], [
      undefined,
      undefined,
      0,
      log.state.version,
    ]);
    assertEquals(sessions.length, 3);
  });

  it("gives lagging replicas new ids if the in-sync replica was never created", () => {
    const { log, record, change } = stored();
    assert(change({ synced: ["a~1"], behind: ["b~1"], gone: true }));
    assert(change({ chosen: true, empty: true, lost: true }));
    assertEquals(record().behind, [{ member: "b~1", added: log.state.version }]);
  });

  it("writes need no more replicas than there are members", () => {
    const { log, sessions, record } = stored();
    const evict = (member: string, session: number) => {
      log.do({ type: "end", member, session, atMs: 0, leads: [] });
      return log.do({ type: "evict", member, reason: "evicted", atMs: 0 }).done;
    };
    assert(evict("c~1", sessions[2]!));
    assertEquals(record().floor, 2);
    assert(evict("b~1", sessions[1]!));
    assertEquals([record().floor, record().synced.length], [1, 1]);
  });
});
