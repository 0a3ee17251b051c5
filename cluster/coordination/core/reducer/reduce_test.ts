// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { Log, profile } from "../_harness.ts";
import type { Command, PartitionChange } from "../commands.ts";
import { memberNamed, memberOf, nameOf, type State } from "../state.ts";

const ids = ({ inSync }: State["partitions"][number]) => inSync.map(({ member }) => member);

/** A cluster of a~1 and b~1, which hold partition 0; a~1 leads it. */
function two(): { readonly log: Log; readonly a: number; readonly b: number } {
  const log = new Log().bootstrap();
  const a = log.join("a~1");
  const b = log.join("b~1");
  const expectedVersion = log.state.partitions[0]!.version;
  log.do({
    type: "assign",
    atMs: 0,
    changes: [{ partition: 0, expectedVersion, inSync: ["a~1", "b~1"], lead: "a~1" }],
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
    log.do({
      type: "bootstrap",
      cluster: "c0ffee.2",
      baseVersion: 5_000,
      partitions: 99,
      hash: "md5",
    });
    assert(log.state.version > before.version);
    assertEquals([log.state.partitions.length, log.state.hash], [8, "xxh64"]);
    assertEquals(
      log.state.members.map(({ id, session }) => [id, session]),
      before.members.map(({ id }) => [id, undefined]),
    );
    assertEquals(
      log.do({
        type: "bootstrap",
        cluster: "c0ffee.3",
        baseVersion: 10,
        partitions: 8,
        hash: "xxh64",
      }).done,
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
    assertEquals(log.do({ ...open, processId: "other" }), { done: false, reason: "nameTaken" });
    assertEquals(log.do({ ...open, processId: "start of a~1" }), { done: true, number: a });
  });

  it("ending a session frees its leaderships and assigns successors", () => {
    const { log, a } = two();
    assertEquals(log.state.partitions[0]!.leader?.session, a);
    log.do({ type: "end", member: "a~1", session: a, atMs: 7, leads: [[0, "b~1"]] });
    const { leader } = log.state.partitions[0]!;
    assertEquals([leader?.member, leader?.epoch], ["b~1", log.state.version]);
    assertEquals(memberOf(log.state, "a~1")!.lastSeenMs, 7);
    assertEquals(
      log.do({ type: "end", member: "a~1", session: a, atMs: 8, leads: [] }).done,
      false,
    );
  });

  it("passes a released leadership to its successor atomically", () => {
    const { log } = two();
    const { version, leader } = log.state.partitions[0]!;
    log.do({
      type: "assign",
      atMs: 0,
      changes: [{ partition: 0, expectedVersion: version, nextLeader: "b~1" }],
    });
    assertEquals(log.state.partitions[0]!.leader, leader);
    const release = { type: "release", member: "a~1", epochs: [[0, leader!.epoch]] } as const;
    assert(log.do(release).done);
    assertEquals(log.state.partitions[0]!.leader!.member, "b~1");
    assertEquals(log.do(release), { done: false, reason: "outdated" }); // a repetition takes nothing from b
  });

  it("nothing but the end of its session takes a leadership away", () => {
    const { log } = two();
    const { version } = log.state.partitions[0]!;
    const change: PartitionChange = {
      partition: 0,
      expectedVersion: version,
      inSync: ["b~1"],
      lead: "b~1",
    };
    assertEquals(log.do({ type: "assign", atMs: 0, changes: [change] }).done, false);
    assertEquals(
      log.do({ type: "evict", member: "a~1", reason: "removed", atMs: 0 }),
      { done: false, reason: "alive" },
    );
    assertEquals(log.state.partitions[0]!.leader!.member, "a~1");
  });

  it("a change that was decided on an older state does nothing", () => {
    const { log } = two();
    const changes = [{ partition: 0, expectedVersion: 1, nextLeader: "b~1" }];
    assertEquals(log.do({ type: "assign", atMs: 0, changes }), { done: false, reason: "outdated" });
  });

  it("marks a replica in sync only on a report for that replica id", () => {
    const log = new Log().bootstrap();
    log.join("a~1", { hasAppData: true });
    const { version } = log.state.partitions[0]!;
    log.do({
      type: "assign",
      atMs: 0,
      changes: [{ partition: 0, expectedVersion: version, lagging: ["a~1"] }],
    });
    const { addedVersion } = log.state.partitions[0]!.lagging[0]!;
    assertEquals(
      log.do({ type: "markInSync", member: "a~1", replicas: [[0, addedVersion - 1]] }).done,
      false,
    );
    assert(log.do({ type: "markInSync", member: "a~1", replicas: [[0, addedVersion]] }).done);
    const { inSync, lagging, hasData } = log.state.partitions[0]!;
    assertEquals([inSync.length, lagging.length, hasData], [1, 0, true]);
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
    log.join("a~1", { hasAppData: true });
    log.join("b~1", { hasAppData: true });
    const expectedVersion = log.state.partitions[0]!.version;
    log.do({
      type: "assign",
      atMs: 0,
      changes: [{ partition: 0, expectedVersion, lagging: ["a~1", "b~1"] }],
    });
    const { addedVersion } = log.state.partitions[0]!.lagging[0]!;
    assert(
      log.do({ type: "markInSync", member: "a~1", replicas: [[0, addedVersion, "begun"]] }).done,
    );
    assertEquals(
      log.do({ type: "markInSync", member: "b~1", replicas: [[0, addedVersion, "begun"]] }).done,
      false,
    );
    assertEquals(ids(log.state.partitions[0]!), ["a~1"]);
    const reassigned = log.state.partitions[0]!.lagging[0]!.addedVersion;
    assert(log.do({ type: "markInSync", member: "b~1", replicas: [[0, reassigned]] }).done);
  });

  it("with data, a replica needs a transfer to be in sync, and the last one stays", () => {
    const log = new Log().bootstrap();
    log.join("a~1", { hasAppData: true });
    log.join("b~1", { hasAppData: true });
    const change = (changes: Partial<PartitionChange>) =>
      log.do({
        type: "assign",
        atMs: 0,
        changes: [{ partition: 0, expectedVersion: log.state.partitions[0]!.version, ...changes }],
      }).done;
    change({ lagging: ["a~1"] });
    const { addedVersion } = log.state.partitions[0]!.lagging[0]!;
    log.do({ type: "markInSync", member: "a~1", replicas: [[0, addedVersion]] });
    assertEquals(change({ inSync: ["a~1", "b~1"] }), false);
    assertEquals(change({ inSync: [] }), false);
    assertEquals(change({ inSync: [], lagging: ["b~1"], lost: true }), true);
  });

  it("a restarted process transfers its replicas again", () => {
    const log = new Log().bootstrap();
    const session = log.join("a~1", { hasAppData: true });
    const { version } = log.state.partitions[0]!;
    log.do({
      type: "assign",
      atMs: 0,
      changes: [{ partition: 0, expectedVersion: version, lagging: ["a~1"] }],
    });
    const { addedVersion } = log.state.partitions[0]!.lagging[0]!;
    log.do({ type: "markInSync", member: "a~1", replicas: [[0, addedVersion]] });
    log.do({ type: "end", member: "a~1", session, atMs: 0, leads: [] });
    const open = (processId: string) =>
      log.do({
        type: "open",
        member: "a~1",
        processId,
        profile: profile("a:1", { hasAppData: true }),
        atMs: 0,
      });
    open("start of a~1"); // it was only unreachable
    assertEquals(log.state.partitions[0]!.inSync.length, 1);
    const again = memberOf(log.state, "a~1")!.session!.number;
    log.do({ type: "end", member: "a~1", session: again, atMs: 0, leads: [] });
    open("another process");
    const { inSync, lagging } = log.state.partitions[0]!;
    assertEquals([inSync.length, lagging.length], [0, 1]);
    assert(lagging[0]!.addedVersion > addedVersion);
  });

  it("keeps its invariants under any sequence of commands", async () => {
    const member = fc.constantFrom("a~1", "a~2", "b~1", "c~1");
    const partition = fc.nat(3);
    const some = fc.uniqueArray(member, { maxLength: 3 });
    const number = fc.integer({ min: 1_000, max: 1_060 });
    const copies = fc.boolean();
    const command: fc.Arbitrary<Command> = fc.oneof(
      fc.record({
        type: fc.constant("join"),
        member,
        profile: copies.map((c) => profile("x:1", { hasAppData: c })),
      }),
      fc.record({
        type: fc.constant("open"),
        member,
        processId: fc.constantFrom("1", "2"),
        profile: copies.map((c) => profile("x:1", { hasAppData: c })),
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
            {
              partition,
              expectedVersion: number,
              inSync: some,
              lagging: some,
              nextLeader: member,
              lead: member,
            },
            { requiredKeys: ["partition", "expectedVersion"] },
          ),
          { maxLength: 3 },
        ),
      }),
      fc.record({
        type: fc.constant("release"),
        member,
        epochs: fc.array(fc.tuple(partition, number), { maxLength: 3 }),
      }),
      fc.record({
        type: fc.constant("markInSync"),
        member,
        replicas: fc.array(fc.tuple(partition, number), { maxLength: 3 }),
      }),
      fc.record({
        type: fc.constant("evict"),
        member,
        reason: fc.constant("evicted"),
        atMs: fc.nat(100),
      }),
    ) as fc.Arbitrary<Command>;
    await fc.assert(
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
                expectedVersion: log.state.partitions[change.partition]!.version,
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
  partitions.forEach(({ inSync, lagging, leader, nextLeader }, partition) => {
    const holders = [...inSync, ...lagging].map(({ member }) => member);
    assert(holders.every((id) => known.has(id)), "a copy on nobody");
    if (nextLeader !== undefined) assert(inSync.some(({ member }) => member === nextLeader));
    if (leader === undefined) return;
    assertEquals(live.get(leader.member), leader.session);
    assert(
      inSync.some(({ member }) => member === leader.member),
      `${nameOf(leader.member)} leads without a copy`,
    );
    assert(leader.epoch >= tokens[partition]!);
    tokens[partition] = leader.epoch;
  });
}
