// @ts-nocheck: test code
import { assert, assertEquals, assertLessOrEqual } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { Log, settle } from "../_harness.ts";
import { BALANCE_DELAY_MS, Rebalancer } from "./rebalancer.ts";
import type { State } from "../state.ts";

function shares(
  { members, partitions }: State,
): Record<string, readonly [led: number, held: number]> {
  return Object.fromEntries(members.map(({ id, name }) => [name, [
    partitions.filter(({ leader }) => leader?.member === id).length,
    partitions.filter(({ inSync }) => inSync.some(({ member }) => member === id)).length,
  ]]));
}

describe("Rebalancer", () => {
  it("lets a member leave beside a lagging one that is down, if enough stay in sync", () => {
    const isRemoved = (minInSync, command) => {
      const [log, control] = [new Log().bootstrap(1), new Rebalancer()];
      const sessions = ["a~1", "b~1", "c~1", "d~1"].map((id) => log.join(id));
      const change = { inSync: ["a~1", "b~1", "c~1"], lagging: ["d~1"], lead: "a~1" };
      const expectedVersion = log.state.partitions[0].version;
      log.do({ type: "assign", changes: [{ partition: 0, expectedVersion, ...change }], atMs: 0 });
      log.do({ type: "end", member: "d~1", session: sessions[3], atMs: 0, leads: [] });
      log.do(command);
      const state = { ...log.state, partitions: [{ ...log.state.partitions[0], minInSync }] };
      return control.next(state, 0, 0)?.changes[0].inSync.join() === "a~1,b~1";
    };
    const leave = { type: "leave", member: "c~1", returns: false };
    const drain = { type: "update", name: "c", profile: { weight: 0 } };
    assertEquals(
      [isRemoved(2, leave), isRemoved(3, leave), isRemoved(2, drain)],
      [true, false, false],
    );
  });

  it("lets a member leave while the only one that could replace it is down, if enough stay in sync", () => {
    const planAfter = (
      command,
      { minReplicas = 2, inSync = "a,b,c", lagging = "", down = "d" } = {},
    ) => {
      const log = new Log().bootstrap(1);
      const ids = (names) => names.match(/\w/g)?.map((name) => `${name}~1`) ?? [];
      const sessions = new Map(ids("a,b,c,d").map((id) => [id, log.join(id, { minReplicas })]));
      const change = { inSync: ids(inSync), lagging: ids(lagging), lead: "a~1" };
      const expectedVersion = log.state.partitions[0].version;
      log.do({ type: "assign", changes: [{ partition: 0, expectedVersion, ...change }], atMs: 0 });
      for (const member of ids(down)) {
        log.do({ type: "end", member, session: sessions.get(member), atMs: 0, leads: [] });
      }
      log.do(command);
      const { replicas, surplus } = new Rebalancer().planOf(log.state);
      return [replicas[0].toSorted().join(), surplus.map(({ member }) => member).join()];
    };
    const leave = { type: "leave", member: "c~1", returns: false };
    assertEquals(planAfter(leave), ["a,b", "c"]);
    const kept = ["a,b,c", ""];
    assertEquals(planAfter(leave, { minReplicas: 3 }), kept);
    assertEquals(planAfter(leave, { minReplicas: 1, inSync: "a,c" }), kept);
    assertEquals(planAfter(leave, { inSync: "a,c", lagging: "b" }), kept);
    assertEquals(planAfter(leave, { down: "b,d" }), kept);
    assertEquals(planAfter({ ...leave, returns: true }), kept);
    assertEquals(planAfter({ type: "update", name: "c", profile: { weight: 0 } }), kept);
  });

  it("pings a member that awaits its share during the delay, unless it is down", () => {
    const [log, control] = [new Log().bootstrap(8), new Rebalancer()];
    log.join("a~1");
    settle(log, control, 0);
    for (const id of ["b~1", "c~1"]) log.join(id);
    const [a, b, c] = log.state.members;
    const members = [
      a,
      { ...b, awaitsShare: true },
      { ...c, awaitsShare: true, session: undefined },
    ];
    control.next({ ...log.state, members }, 1, 1);
    assertEquals(control.duePings(1), ["b"]);
  });

  it("gives the first member everything at once", () => {
    const log = new Log().bootstrap(8);
    log.join("a~1");
    settle(log, new Rebalancer(), 0);
    assertEquals(shares(log.state), { a: [8, 8] });
  });

  it("keeps a leaving member's replicas during a recovery, in which they may be the only ones", () => {
    for (const other of [{ session: undefined }, {}]) {
      const log = new Log().bootstrap(64); // more than may be transferred at once
      for (const id of ["a~1", "b~1", "c~1"]) log.join(id);
      const [a, b, c] = log.state.members;
      const inSync = [a, b].map(({ id }) => ({ member: id, addedVersion: 1 }));
      const record = {
        version: 2,
        inSync,
        lagging: [],
        hasData: true,
        storeGeneration: 1,
        recovering: true,
      };
      const state = {
        ...log.state,
        members: [{ ...a, ...other, weight: 0 }, { ...b, leaving: "permanently" }, c],
        partitions: log.state.partitions.map(() => record),
      };
      const { changes } = new Rebalancer().next(state, 0, 0);
      assertEquals(changes.filter(({ inSync }) => inSync !== undefined), []);
    }
  });

  it("spreads replicas and leaders evenly, a delay after the last join", () => {
    const log = new Log().bootstrap(12);
    const control = new Rebalancer();
    log.join("a~1", { replicas: 2 });
    settle(log, control, 0);
    for (const id of ["b~1", "c~1", "d~1"]) log.join(id, { replicas: 2 });
    settle(log, control, 10);
    assertEquals(shares(log.state).a, [12, 12]);
    settle(log, control, 10 + BALANCE_DELAY_MS);
    assertEquals(shares(log.state), { a: [3, 6], b: [3, 6], c: [3, 6], d: [3, 6] });
    assert(log.state.rebalance!.durationMs !== undefined);
    assertEquals(log.state.rebalance!.moves.length, 6); // repairs were not delayed
  });

  it("backs off before it takes a partition again from a replica that its leader yielded to", () => {
    const log = new Log().bootstrap(2);
    const control = new Rebalancer();
    for (const id of ["a~1", "b~1"]) log.join(id);
    let nowMs = 0;
    for (; nowMs <= BALANCE_DELAY_MS; nowMs += BALANCE_DELAY_MS) settle(log, control, nowMs);
    const partition = log.state.partitions.findIndex(({ leader }) => leader.member === "b~1");
    const record = () => log.state.partitions[partition];
    const yieldForMs = () => {
      const changes = [{ partition, expectedVersion: record().version, nextLeader: "a~1" }];
      log.do({ type: "assign", changes, atMs: 0 });
      log.do({ type: "release", member: "b~1", epochs: [[partition, record().leader.epoch]] });
      const sinceMs = nowMs;
      for (; nowMs < sinceMs + 60_000; nowMs += 100) {
        settle(log, control, nowMs);
        if (record().leader.member === "b~1") break;
      }
      return nowMs - sinceMs;
    };
    assertEquals(Array.from({ length: 7 }, yieldForMs), [0, 1e3, 2e3, 4e3, 8e3, 16e3, 16e3]);
    log.do({ type: "pause", forMs: 0, atMs: 1 }); // rebalance()
    assertEquals(yieldForMs(), 0);
  });

  it("names new leaders for a session that ends, evenly, in the same command", () => {
    const log = new Log().bootstrap(12);
    const control = new Rebalancer();
    const a = log.join("a~1");
    log.join("b~1");
    log.join("c~1");
    settle(log, control, 0);
    settle(log, control, BALANCE_DELAY_MS);
    const leads = control.successors(log.state, a);
    assertEquals(leads.length, 4);
    log.do({ type: "end", member: "a~1", session: a, atMs: 0, leads });
    assertEquals(shares(log.state), { a: [0, 12], b: [6, 12], c: [6, 12] });
  });

  it("elects a member whose disk fails only if no other replica is live", () => {
    const log = new Log().bootstrap(2);
    const session = log.join("a~1");
    log.join("b~1", { disk: "fails" });
    log.join("c~1");
    const changes = [["a~1", "b~1", "c~1"], ["a~1", "b~1"]].map((inSync, partition) => ({
      partition,
      expectedVersion: log.state.partitions[partition]!.version,
      inSync,
      lead: "a~1",
    }));
    log.do({ type: "assign", changes, atMs: 0 });
    assertEquals(new Rebalancer().successors(log.state, session), [[0, "c~1"], [1, "b~1"]]);
  });

  it("moves everything off a member that leaves, at once", () => {
    const log = new Log().bootstrap(12);
    const control = new Rebalancer();
    for (const id of ["a~1", "b~1", "c~1"]) log.join(id, { replicas: 2 });
    settle(log, control, 0);
    settle(log, control, BALANCE_DELAY_MS);
    log.do({ type: "leave", member: "a~1", returns: false });
    settle(log, control, BALANCE_DELAY_MS + 1);
    assertEquals(shares(log.state).a, [0, 0]);
    settle(log, control, 2 * BALANCE_DELAY_MS + 1);
    assertEquals(shares(log.state), { a: [0, 0], b: [6, 12], c: [6, 12] });
  });

  it("a member that will return keeps its replicas and hands off its leaderships", () => {
    const log = new Log().bootstrap(12);
    const control = new Rebalancer();
    for (const id of ["a~1", "b~1", "c~1"]) log.join(id);
    settle(log, control, 0);
    settle(log, control, BALANCE_DELAY_MS);
    log.do({ type: "leave", member: "a~1", returns: true });
    settle(log, control, BALANCE_DELAY_MS + 1);
    assertEquals(shares(log.state), { a: [0, 12], b: [6, 12], c: [6, 12] });
  });

  it("converges to a balanced table after any joins, departures and crashes", async () => {
    const step = fc.record({
      what: fc.constantFrom("join", "join", "leave", "end", "evict"),
      who: fc.nat(5),
      hasAppData: fc.boolean(),
    });
    await fc.assert(
      fc.property(
        fc.array(step, { maxLength: 14 }),
        fc.integer({ min: 1, max: 3 }),
        (all, replicas) => {
          const log = new Log().bootstrap(6);
          const control = new Rebalancer();
          let now = 0;
          let incarnation = 0;
          for (const { what, who, hasAppData } of all) {
            const name = "abcdef"[who]!;
            const known = log.state.members.find((member) => member.name === name);
            if (what === "join" && known?.session === undefined) {
              log.join(`${name}~${++incarnation}`, { replicas, minReplicas: 1, hasAppData });
            } else if (known?.session !== undefined && what !== "join") {
              const { id, session } = known;
              if (what === "leave") log.do({ type: "leave", member: id, returns: false });
              if (what === "end") {
                const leads = control.successors(log.state, session.number);
                log.do({ type: "end", member: id, session: session.number, atMs: now, leads });
              }
            } else if (known !== undefined) {
              log.do({ type: "evict", member: known.id, reason: "evicted", atMs: now });
            }
            settle(log, control, now += 10);
          }
          for (const { id, session } of log.state.members) {
            if (session === undefined) {
              log.do({
                type: "evict",
                member: id,
                reason: "evicted",
                atMs: 0,
              });
            }
          }
          settle(log, control, now + 10);
          settle(log, control, now + 10 + BALANCE_DELAY_MS);
          const holders = log.state.members.filter(({ leaving }) => leaving === undefined);
          if (holders.length === 0) return;
          const held = Math.min(
            holders.length,
            Math.max(...log.state.members.map((one) => one.replicas)),
          );
          for (const { leader, inSync, lagging } of log.state.partitions) {
            assert(leader !== undefined, "nobody leads");
            assertEquals([inSync.length, lagging.length], [held, 0]);
          }
          const led = holders.map(({ name }) => shares(log.state)[name]![0]);
          assertLessOrEqual(Math.max(...led) - Math.min(...led), 1);
        },
      ),
      { numRuns: 100 },
    );
  });
});
