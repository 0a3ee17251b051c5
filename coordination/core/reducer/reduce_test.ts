import { assert, assertEquals } from "@std/assert";
import fc from "fast-check";
import { describe, it } from "node:test";
import { Log, profile } from "../_harness.ts";
import type { Command, PartitionChange } from "../commands.ts";
import { memberNamed, memberOf, nameOf, type State } from "../state.ts";

const ids = ({ synced }: State["partitions"][number]) => synced.map(({ member }) => member);

/** A cluster of a~1 and b~1, which hold partition 0; a~1 leads it. */
function two(): { readonly log: Log; readonly a: number; readonly b: number } {
  const log = new Log().bootstrap();
  const a = log.join("a~1");
  const b = log.join("b~1");
  const on = log.state.partitions[0]!.number;
  log.do({
    type: "assign",
    atMs: 0,
    changes: [{ partition: 0, on, synced: ["a~1", "b~1"], lead: "a~1" }],
  });
  return { log, a, b };
}

describe("reduce()", () => {
  it("does nothing before the bootstrap", () => {
    const log = new Log();
    assertEquals(log.do({ type: "join", member: "a~1", profile: profile("a:1") }), {
      done: false,
      reason: "outdated",
    });
    assertEquals(log.state.members, []);
  });

  it("a re-bootstrap increases numbers, keeps members and ends sessions", () => {
    const { log } = two();
    const before = log.state;
    log.do({ type: "found", cluster: "c0ffee.2", base: 5_000, partitions: 99, hash: "md5" });
    assert(log.state.version > before.version);
    assertEquals([log.state.partitions.length, log.state.hash], [8, "xxh64"]);
    assertEquals(
      log.state.members.map(({ id, session }) => [id, session]),
      before.members.map(({ id }) => [id, undefined]),
    );
    assertEquals(
      log.do({ type: "found", cluster: "c0ffee.3", base: 10, partitions: 8, hash: "xxh64" }).done,
      false,
    );
  });

  it("a new incarnation takes a name only if it has no session, and inherits no replicas", () => {
    const { log, a } = two();
    const join: Command = { type: "join", member: "a~2", profile: profile("a:2") };
    assertEquals(log.do(join), { done: false, reason: "nameTaken" });
    log.do({ type: "end", member: "a~1", session: a, atMs: 10, leads: [] });
    assert(log.do(join).done);
    assertEquals(memberNamed(log.state, "a")!.id, "a~2");
    assertEquals(ids(log.state.partitions[0]!), ["b~1"]);
    assertEquals(
      log.do({ type: "join", member: "a~1", profile: profile("a:1") }),
      { done: false, reason: "outdated" },
    );
  });

  it("a second process of a member gets no session while the first has one", () => {
    const { log, a } = two();
    const open = { type: "open", member: "a~1", profile: profile("a:1"), atMs: 0 } as const;
    assertEquals(log.do({ ...open, start: "other" }), { done: false, reason: "nameTaken" });
    assertEquals(log.do({ ...open, start: "start of a~1" }), { done: true, number: a });
  });

  it("ending a session frees its leaderships and assigns successors", () => {
    const { log, a } = two();
    assertEquals(log.state.partitions[0]!.leader?.session, a);
    log.do({ type: "end", member: "a~1", session: a, atMs: 7, leads: [[0, "b~1"]] });
    const { leader } = log.state.partitions[0]!;
    assertEquals([leader?.member, leader?.token], ["b~1", log.state.version]);
    assertEquals(memberOf(log.state, "a~1")!.lastSeenMs, 7);
    assertEquals(
      log.do({ type: "end", member: "a~1", session: a, atMs: 8, leads: [] }).done,
      false,
    );
  });

  it("passes a released leadership to its successor atomically", () => {
    const { log } = two();
    const { number, leader } = log.state.partitions[0]!;
    log.do({ type: "assign", atMs: 0, changes: [{ partition: 0, on: number, next: "b~1" }] });
    assertEquals(log.state.partitions[0]!.leader, leader);
    const release = { type: "release", member: "a~1", tokens: [[0, leader!.token]] } as const;
    assert(log.do(release).done);
    assertEquals(log.state.partitions[0]!.leader!.member, "b~1");
    assertEquals(log.do(release), { done: false, reason: "outdated" }); // a repetition takes nothing from b
  });

  it("nothing but the end of its session takes a leadership away", () => {
    const { log } = two();
    const { number } = log.state.partitions[0]!;
    const change: PartitionChange = { partition: 0, on: number, synced: ["b~1"], lead: "b~1" };
    assertEquals(log.do({ type: "assign", atMs: 0, changes: [change] }).done, false);
    assertEquals(
      log.do({ type: "evict", member: "a~1", reason: "removed", atMs: 0 }),
      { done: false, reason: "alive" },
    );
    assertEquals(log.state.partitions[0]!.leader!.member, "a~1");
  });

  it("a change that was decided on an older state does nothing", () => {
    const { log } = two();
    const changes = [{ partition: 0, on: 1, next: "b~1" }];
    assertEquals(log.do({ type: "assign", atMs: 0, changes }), { done: false, reason: "outdated" });
  });

  it("marks a replica in sync only on a report for that replica id", () => {
    const log = new Log().bootstrap();
    log.join("a~1", { copies: true });
    const { number } = log.state.partitions[0]!;
    log.do({ type: "assign", atMs: 0, changes: [{ partition: 0, on: number, behind: ["a~1"] }] });
    const { added } = log.state.partitions[0]!.behind[0]!;
    assertEquals(log.do({ type: "copied", member: "a~1", copies: [[0, added - 1]] }).done, false);
    assert(log.do({ type: "copied", member: "a~1", copies: [[0, added]] }).done);
    const { synced, behind, data } = log.state.partitions[0]!;
    assertEquals([synced.length, behind.length, data], [1, 0, true]);
  });

  it("a drained member stays drained across sessions until it restarts", () => {
    const { log, a } = two();
    log.do({ type: "update", name: "a", profile: { weight: 0 } });
    log.do({ type: "end", member: "a~1", session: a, atMs: 0, leads: [] });
    const again = log.join("a~1");
    assertEquals(memberNamed(log.state, "a")!.weight, 0);
    log.do({ type: "end", member: "a~1", session: again, atMs: 0, leads: [] });
    log.join("a~1", {}, "another start");
    assertEquals(memberNamed(log.state, "a")!.weight, 1);
  });

  it("the first of several concurrent initializations of a partition wins", () => {
    const log = new Log().bootstrap();
    log.join("a~1", { copies: true });
    log.join("b~1", { copies: true });
    const on = log.state.partitions[0]!.number;
    log.do({
      type: "assign",
      atMs: 0,
      changes: [{ partition: 0, on, behind: ["a~1", "b~1"] }],
    });
    const { added } = log.state.partitions[0]!.behind[0]!;
    assert(log.do({ type: "copied", member: "a~1", copies: [[0, added, "begun"]] }).done);
    assertEquals(
      log.do({ type: "copied", member: "b~1", copies: [[0, added, "begun"]] }).done,
      false,
    );
    assertEquals(ids(log.state.partitions[0]!), ["a~1"]);
    const anew = log.state.partitions[0]!.behind[0]!.added;
    assert(log.do({ type: "copied", member: "b~1", copies: [[0, anew]] }).done);
  });

  it("with data, a replica needs a transfer to be in sync, and the last one stays", () => {
    const log = new Log().bootstrap();
    log.join("a~1", { copies: true });
    log.join("b~1", { copies: true });
    const change = (changes: Partial<PartitionChange>) =>
      log.do({
        type: "assign",
        atMs: 0,
        changes: [{ partition: 0, on: log.state.partitions[0]!.number, ...changes }],
      }).done;
    change({ behind: ["a~1"] });
    const { added } = log.state.partitions[0]!.behind[0]!;
    log.do({ type: "copied", member: "a~1", copies: [[0, added]] });
    assertEquals(change({ synced: ["a~1", "b~1"] }), false);
    assertEquals(change({ synced: [] }), false);
    assertEquals(change({ synced: [], behind: ["b~1"], lost: true }), true);
  });

  it("a restarted process transfers its replicas again", () => {
    const log = new Log().bootstrap();
    const session = log.join("a~1", { copies: true });
    const { number } = log.state.partitions[0]!;
    log.do({ type: "assign", atMs: 0, changes: [{ partition: 0, on: number, behind: ["a~1"] }] });
    const { added } = log.state.partitions[0]!.behind[0]!;
    log.do({ type: "copied", member: "a~1", copies: [[0, added]] });
    log.do({ type: "end", member: "a~1", session, atMs: 0, leads: [] });
    const open = (start: string) =>
      log.do({
        type: "open",
        member: "a~1",
        start,
        profile: profile("a:1", { copies: true }),
        atMs: 0,
      });
    open("start of a~1"); // it was only unreachable
    assertEquals(log.state.partitions[0]!.synced.length, 1);
    const again = memberOf(log.state, "a~1")!.session!.number;
    log.do({ type: "end", member: "a~1", session: again, atMs: 0, leads: [] });
    open("another process");
    const { synced, behind } = log.state.partitions[0]!;
    assertEquals([synced.length, behind.length], [0, 1]);
    assert(behind[0]!.added > added);
  });

  it("keeps its invariants under any sequence of commands", () => {
    const member = fc.constantFrom("a~1", "a~2", "b~1", "c~1");
    const partition = fc.nat(3);
    const some = fc.uniqueArray(member, { maxLength: 3 });
    const number = fc.integer({ min: 1_000, max: 1_060 });
    const copies = fc.boolean();
    const command: fc.Arbitrary<Command> = fc.oneof(
      fc.record({
        type: fc.constant("join"),
        member,
        profile: copies.map((c) => profile("x:1", { copies: c })),
      }),
      fc.record({
        type: fc.constant("open"),
        member,
        start: fc.constantFrom("1", "2"),
        profile: copies.map((c) => profile("x:1", { copies: c })),
        atMs: fc.nat(100),
      }),
      fc.record({
        type: fc.constant("end"),
        member,
        session: number,
        atMs: fc.nat(100),
        leads: fc.array(fc.tuple(partition, member), { maxLength: 3 }),
      }),
      fc.record({
        type: fc.constant("assign"),
        atMs: fc.nat(100),
        changes: fc.array(
          fc.record(
            { partition, on: number, synced: some, behind: some, next: member, lead: member },
            { requiredKeys: ["partition", "on"] },
          ),
          { maxLength: 3 },
        ),
      }),
      fc.record({
        type: fc.constant("release"),
        member,
        tokens: fc.array(fc.tuple(partition, number), { maxLength: 3 }),
      }),
      fc.record({
        type: fc.constant("copied"),
        member,
        copies: fc.array(fc.tuple(partition, number), { maxLength: 3 }),
      }),
      fc.record({
        type: fc.constant("evict"),
        member,
        reason: fc.constant("evicted"),
        atMs: fc.nat(100),
      }),
    ) as fc.Arbitrary<Command>;
    fc.assert(
      fc.property(fc.array(command, { maxLength: 60 }), (commands) => {
        const log = new Log().bootstrap(4);
        const tokens = [0, 0, 0, 0];
        for (const one of commands) {
          // Decisions on the present state, most of the time.
          const fresh = one.type === "assign"
            ? {
              ...one,
              changes: one.changes.map((change) => ({
                ...change,
                on: log.state.partitions[change.partition]!.number,
              })),
            }
            : one;
          const before = log.state;
          const outcome = log.do(fresh);
          if (!outcome.done) assert(log.state === before);
          check(log.state, tokens);
        }
      }),
      { numRuns: 300 },
    );
  });
});

function check({ members, partitions }: State, tokens: number[]): void {
  assertEquals(new Set(members.map(({ name }) => name)).size, members.length);
  const live = new Map(members.flatMap(({ id, session }) => session ? [[id, session.number]] : []));
  const known = new Set(members.map(({ id }) => id));
  partitions.forEach(({ synced, behind, leader, next }, partition) => {
    const holders = [...synced, ...behind].map(({ member }) => member);
    assert(holders.every((id) => known.has(id)), "a copy on nobody");
    if (next !== undefined) assert(synced.some(({ member }) => member === next));
    if (leader === undefined) return;
    assertEquals(live.get(leader.member), leader.session);
    assert(
      synced.some(({ member }) => member === leader.member),
      `${nameOf(leader.member)} leads without a copy`,
    );
    assert(leader.token >= tokens[partition]!);
    tokens[partition] = leader.token;
  });
}
