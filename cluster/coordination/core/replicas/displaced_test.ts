// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { confirmHeld } from "../../controller/damage_confirmation.ts";
import { recoverReplicas } from "../../controller/replica_recovery.ts";
import { Log, profile } from "../_harness.ts";
import { departureOf, memberOf } from "../state.ts";
import {
  dependsOn,
  describeDisplaced,
  displacedIds,
  liveHoldersBeside,
  replacementObstacle,
} from "./displaced.ts";
import { planOf } from "./planning.ts";
import { describeWaitingDrain, refusesFirstWrite } from "./stand_ins.ts";

const DISK = { disk: "works", durable: true, protocols: [1, 8] };
const EMPTY = { ...DISK, durable: false };

/** One partition with data, in sync on all members. Those that are `down` have no session. */
function stored(names, down, level = 8) {
  const log = new Log().bootstrap(1);
  const ids = [...names].map((name) => `${name}~1`);
  for (const id of ids) log.join(id, DISK);
  log.do({ type: "upgrade", level });
  const change = { partition: 0, expectedVersion: record(log).version, inSync: ids, lead: ids[0] };
  log.do({ type: "assign", changes: [change], atMs: 0 });
  log.do({ type: "store", partition: 0, epoch: record(log).leader.epoch });
  for (const name of down) stop(log, `${name}~1`);
  return log;
}
const record = (log) => log.state.partitions[0];
const stop = (log, member) =>
  log.do({
    type: "end",
    member,
    session: memberOf(log.state, member).session.number,
    atMs: 0,
    leads: [],
  });
const holders = (log) =>
  [record(log).inSync, record(log).displaced ?? []].map((all) => all.map(({ member }) => member));
const remove = (log, member) => log.do({ type: "evict", member, reason: "removed", atMs: 0 });
const report = ({ member, addedVersion }) => [
  { partition: 0, replicaId: `${member}#${addedVersion}`, last: [1, 1], hasAppData: true },
];

describe("a new incarnation", () => {
  it("replaces a member whose data a live one has", () => {
    const log = stored("ab", "b");
    log.join("b~2", EMPTY);
    assertEquals([holders(log), describeDisplaced(log.state)], [[["a~1"], []], undefined]);
  });

  it("displaces the only replicas, whose partition is then neither lost nor repaired", async () => {
    const log = stored("ab", "ab");
    for (const id of ["a~2", "b~2"]) log.join(id, EMPTY);
    const { repairs, moves, lost } = planOf(log.state);
    assertEquals([holders(log), repairs, moves, lost], [[[], ["a~1", "b~1"]], [], [], []]);
    assertEquals(await recoverReplicas(log.state, () => Promise.resolve([])), []);
    assertMatch(describeDisplaced(log.state), /1 of 1 .* "a", "b", .*its directory, or remove/);
  });

  it("takes back the replicas of its own directory, and a leader ends the wait for others", () => {
    const log = stored("ab", "ab");
    const { addedVersion } = record(log).inSync[0];
    for (const id of ["a~2", "b~2"]) log.join(id, EMPTY);
    stop(log, "a~2");
    log.join("a~3", { ...DISK, origin: 1 });
    assertEquals(
      [record(log).inSync, holders(log)[1]],
      [[{ member: "a~3", addedVersion }], ["b~1"]],
    );
    const change = { partition: 0, expectedVersion: record(log).version, lead: "a~3" };
    log.do({ type: "assign", changes: [change], atMs: 0 });
    assertEquals(holders(log), [["a~3"], []]);
  });

  it("inherits from its predecessor in the same directory, but not in another", () => {
    for (const [origin, expected] of [[1, ["a~1", "b~2"]], [7, ["a~1"]]]) {
      const log = stored("ab", "b");
      log.join("b~2", { ...DISK, origin });
      assertEquals(holders(log), [expected, []]);
    }
  });

  it("inherits nothing once its directory has shown up without data", async () => {
    const log = stored("a", "a");
    const [replica] = record(log).inSync;
    log.join("a~2", { ...EMPTY, origin: 1 });
    stop(log, "a~2");
    log.join("a~3", { ...DISK, origin: 1 });
    assertEquals(holders(log), [[], ["a~1"]]);
    const changes = await recoverReplicas(log.state, () => Promise.resolve(report(replica)));
    log.do({ type: "assign", changes, atMs: 0 });
    assertEquals([holders(log), record(log).lossVersion], [[["a~3"], []], undefined]);
  });

  it("displaces nothing that the database has", () => {
    const log = stored("a", "");
    log.do({ type: "persisted", epochs: [[0, record(log).leader.epoch]] });
    stop(log, "a~1");
    log.join("a~2", EMPTY);
    assertEquals(holders(log), [[], []]);
  });

  it("is refused where the partition could not wait", () => {
    const obstacle = (log, changes) =>
      replacementObstacle(log.state, memberOf(log.state, "a~1"), profile("a:1", changes));
    assertMatch(obstacle(stored("ab", "ab"), { persists: true }), /with 'dir' again, and drain it/);
    assertEquals([
      obstacle(stored("ab", "a"), { persists: true }),
      obstacle(stored("a", "a"), { ...EMPTY, persists: true }),
      obstacle(stored("a", "a"), {}),
      obstacle(stored("a", "a"), EMPTY),
      obstacle(stored("ab", "ab"), { persists: true, origin: 1 }),
    ], new Array(5).fill(undefined));
  });

  it("changes nothing below level 8 that an earlier release would not", () => {
    const log = stored("ab", "ab", 7);
    log.join("a~2", { ...DISK, origin: 1 });
    remove(log, "b~1");
    assertEquals([holders(log), departureOf(log.state, "b").incarnation], [[[], []], undefined]);
  });
});

describe("a partition", () => {
  const replicas = (names) => [...names].map((name) => ({ member: `${name}~1`, addedVersion: 1 }));

  it("depends on a disk for its stores, and for the application's data if that is durable", () => {
    const { state } = stored("ab", "a");
    const depends = (changes, holder = {}) =>
      dependsOn(state, { inSync: replicas("a"), ...changes }, { ...state.members[0], ...holder });
    assertEquals(
      [
        depends({ storeGeneration: 1 }, { durable: false }),
        depends({ hasData: true }),
        depends({ storeGeneration: 1, inSync: replicas("ab"), recovering: true }),
      ],
      [true, true, true],
    );
    assertEquals(
      [
        depends({}),
        depends({ hasData: true }, { durable: false }),
        depends({ storeGeneration: 1 }, { disk: undefined }),
      ],
      [false, false, false],
    );
  });

  it("names the live members that share its data with a disk", () => {
    const { state } = stored("abcdef", "ac");
    const partitions = [
      { hasData: true, inSync: replicas("abc") },
      { inSync: replicas("ad") },
      { hasData: true, inSync: replicas("e") },
    ];
    const beside = (holder) =>
      liveHoldersBeside({ ...state, partitions }, holder).map(({ name }) => name);
    assertEquals([beside(state.members[0]), beside({ id: "a~1" })], [["b"], []]);
  });

  it("ends the transfers of the application's data when their last source is displaced", () => {
    const log = stored("ab", "a");
    const partitions = [{
      version: 1,
      hasData: true,
      inSync: replicas("a"),
      lagging: replicas("b"),
    }];
    log.state = { ...log.state, partitions };
    log.join("a~2", EMPTY);
    assertEquals([holders(log), record(log).lagging], [[[], ["a~1"]], []]);
  });
});

describe("a stand-in", () => {
  /** "a" stands in. Partition 1 is on `holders`, of which "m" is drained. The largest `replicas` is 2. */
  function beside(holders) {
    const log = stored("a", "a");
    log.join("a~2", { ...EMPTY, replicas: 1, minReplicas: 1 });
    for (const name of holders) {
      log.join(`${name}~1`, { ...DISK, replicas: 2, minReplicas: 2, weight: name === "m" ? 0 : 1 });
    }
    const inSync = [...holders].map((name) => ({ member: `${name}~1`, addedVersion: 1 }));
    return { ...log.state, partitions: [record(log), { version: 1, inSync, lagging: [] }] };
  }

  it("holds up only a drain or a first write that needs it", () => {
    const outcomeOf = (state) => [
      planOf(state).surplus.map(({ member }) => member),
      describeWaitingDrain(state) !== undefined,
    ];
    assertEquals([beside("mn"), beside("mno")].map(outcomeOf), [[[], true], [["m"], false]]);
    assertEquals(["n", "no"].map((names) => refusesFirstWrite(beside(names), 1)), [true, false]);
  });

  it("receives only data that would end with the process of a leaving member", () => {
    const log = stored("ab", "ab");
    log.join("a~2", EMPTY);
    remove(log, "b~1");
    log.join("m~1", { protocols: [1, 8] });
    const inSync = [{ member: "m~1", addedVersion: 1 }];
    const partitions = [record(log), {
      version: 1,
      hasData: true,
      storeGeneration: 1,
      inSync,
      lagging: [],
    }];
    const targets = (changes) => {
      const members = log.state.members.map((one) =>
        one.name === "m" ? { ...one, ...changes } : one
      );
      const { repairs, moves } = planOf({ ...log.state, members, partitions });
      return [...repairs, ...moves].map(({ to }) => to);
    };
    const leaving = "permanently";
    assertEquals([{}, { weight: 0 }, { leaving, ...DISK }, { leaving }].map(targets), [
      [],
      [],
      [],
      ["a"],
    ]);
  });
});

describe("a displaced replica", () => {
  it("is given up by a removal, while its namesake runs", async () => {
    const log = stored("a", "a");
    log.join("a~2", EMPTY);
    assert(!log.do({ type: "evict", member: "a~1", reason: "evicted", atMs: 0 }).done);
    assertEquals(displacedIds(log.state, "a"), ["a~1"]);
    assertEquals(displacedIds(log.state, "b"), []);
    assert(remove(log, "a~1").done);
    assertEquals([remove(log, "a~1").reason, remove(log, "a~2").reason], ["gone", "alive"]);
    const { reason, incarnation } = departureOf(log.state, "a");
    const [{ empty }] = await recoverReplicas(log.state, () => Promise.resolve([]));
    assertEquals([reason, incarnation, empty], ["removed", 1, true]);
  });

  it("remains of a member that restarts without its data folder", () => {
    const log = stored("a", "a");
    log.join("a~1", EMPTY, "second start");
    assertEquals(holders(log), [[], ["a~1"]]);
    assert(remove(log, "a~1").done);
    assertEquals([holders(log), log.state.members.length], [[[], []], 1]);
  });
});

describe("the confirmation for a member with damaged files", () => {
  const confirm = (log, ask, changes = {}) =>
    confirmHeld(
      log.state,
      { type: "confirm", lineage: "c0ffee", member: "a~1", keepsReplicas: false, ...changes },
      ask,
    );
  const silent = () => Promise.reject(new Error("no response"));

  it("needs a report of an in-sync replica from a running member", async () => {
    const log = stored("ab", "a");
    const other = record(log).inSync[1];
    assertEquals(await confirm(log, () => Promise.resolve(report(other))), {
      type: "confirmed",
      proof: { reason: "replicated", holders: ["b"] },
    });
    const unlisted = () => Promise.resolve(report({ ...other, addedVersion: 1 }));
    for (const ask of [silent, unlisted]) assertEquals(await confirm(log, ask), { type: "wait" });
    stop(log, "b~1");
    assertEquals(await confirm(log, () => Promise.resolve(report(other))), { type: "wait" });
  });

  it("is refused for the only replica, and by another cluster", async () => {
    assertEquals((await confirm(stored("a", "a"), silent)).type, "refused");
    const foreign = { lineage: "beef", member: "z~1" };
    assertEquals((await confirm(stored("ab", ""), silent, foreign)).type, "refused");
  });

  it("needs no report if the member keeps its replicas, or has none", async () => {
    const keeps = { keepsReplicas: true };
    assertEquals((await confirm(stored("a", "a"), silent, keeps)).proof.reason, "committed");
    assertEquals((await confirm(stored("b", ""), silent)).proof.reason, "committed");
  });
});
