// @ts-nocheck: test code
// The checks also run this file with threads, and through clients.
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { lists, memberOnly, queue, sets } from "../../../../tests/support/callers.ts";
import { assertRefused, clusterOf, MIB, range } from "../../../store/_harness.ts";
import { limitSpace, runtimeOf, withDisks } from "../../../store/wal/_harness.ts";
import { loadsOf } from "../../../member/procedures/loads.ts";
import { Collections } from "../core/partition.ts";

const names = (count) => range(count).map(String);
const keyIn = (member, isWanted) =>
  names(1_000).find((key) => isWanted(member.partition(key), key));
const orReason = (call) => call.catch((error) => error.reason ?? error);

/** Writes a small and a large collection of each kind. */
async function write(member, name) {
  for (const [key, count] of [["small", 2], ["large", 100]]) {
    await lists(member, name).push(key, names(count));
    await sets(member, name).add(key, names(count));
  }
}

/** The number of items that each collection of {@link write} shows, or the reason why it fails. */
const read = (member, name) =>
  Promise.all(
    [lists, sets].flatMap((open) =>
      ["small", "large"].map((key) =>
        orReason(open(member, name).range(key).then(({ length }) => length))
      )
    ),
  );
const WRITTEN = [2, 100, 2, 100];

/** Starts a change of each collection of {@link write}. Those of the large ones write no header. */
function change(member, name) {
  for (const key of ["small", "large"]) {
    lists(member, name).push(key, ["new"]).catch(() => {});
    sets(member, name).remove(key, ["1"]).catch(() => {});
  }
}
const CHANGED = [3, 101, 1, 99];

describe("lists and sets below minReplicas", () => {
  for (const victim of ["leader", "follower"]) {
    it(`stay readable without their ${victim}, unless a change of theirs waits`, async () => {
      const { world, members, join } = await clusterOf("ab", { partitions: 1 });
      const voter = await join("voter", { weight: 0 });
      await world.advance(10_000);
      for (const name of ["idle", "busy"]) await write(voter, name);
      await world.advance(2_000);
      const [survivor, lost] = members[0].isLeader("") === (victim === "leader")
        ? members.toReversed()
        : members;
      const { name } = lost.self;
      world.crash(name);
      await world.advance(10_000);
      assertEquals(await read(voter, "busy"), WRITTEN);

      change(survivor, "busy");
      await world.advance(1_000);
      assertEquals(
        [await read(voter, "idle"), await read(voter, "absent")],
        [WRITTEN, [0, 0, 0, 0]],
      );
      assertEquals(await read(voter, "busy"), Array(4).fill("tooFewReplicas"));
      await join(name);
      await world.advance(10_000);
      assertEquals(await read(voter, "busy"), CHANGED);
    });
  }
});

describe("lists and sets with full disks", () => {
  async function cluster() {
    const { world, disks, join } = withDisks({ partitions: 1 });
    const members = [await join("a"), await join("b"), await join("c")];
    await world.advance(2_000);
    for (const name of ["idle", "busy"]) await write(members[0], name);
    await world.advance(2_000);
    assert(members[0].isLeader(""));
    return { world, disks, join, members };
  }

  async function restart({ world, disks, join }, meanwhile = () => {}) {
    await world.advance(2_000);
    for (const name of "abc") world.crash(name), limitSpace(disks.get(name), () => true);
    meanwhile();
    const members = await Promise.all([..."abc"].map((name) => join(name)));
    await world.advance(5_000);
    return members;
  }

  it("fail only if they have a write of unknown outcome, also on a new leader", async () => {
    const { world, disks, members: [a, b] } = await cluster();
    for (const name of "abc") disks.get(name).data.failure = "ENOSPC";
    change(a, "busy");
    await world.advance(4_000);
    assertEquals(await read(b, "idle"), WRITTEN);
    world.pause(a.leader("").name, 5_000);
    await world.advance(7_000);
    assertEquals(await read(b, "idle"), WRITTEN);
    assertEquals(await read(b, "busy"), Array(4).fill("diskFailed"));
  });

  it("are readable after a restart of all members, until they expire", async () => {
    const setup = await cluster();
    await lists(setup.members[0], "busy").touch("large", { ttlMs: 60_000 });
    const members = await restart(setup);
    for (const one of members) assertEquals(await read(one, "busy"), WRITTEN);
    await assertRefused(lists(members[0], "idle").push("small", [1]), "diskFailed");
    await setup.world.advance(60_000);
    assertEquals(await read(members[0], "busy"), [2, "diskFailed", 2, 100]);
  });

  for (const older of "abc") {
    it(`show nothing outdated if the data of ${older} is an older copy`, async () => {
      const setup = await cluster();
      const restore = setup.disks.get(older).data.snapshot();
      change(setup.members[0], "busy");
      const [a] = await restart(setup, restore);
      const isOutdated = a.leader("").name === older;
      assertEquals(await read(a, "busy"), isOutdated ? Array(4).fill("diskFailed") : CHANGED);
    });
  }
});

describe("a new leader that loads a large set", () => {
  it("serves the sets of other partitions first", async () => {
    const { world, members: [a, b] } = await clusterOf("ab", { minReplicas: 1 });
    const [first, ...others] = a.partitions.filter(({ leader }) => leader.self)
      .map(({ id }) => keyIn(a, (partition) => partition === id));
    for (const part of range(4)) {
      await sets(a, "seen").add(first, range(10_000).map((i) => `${part} ${i}`));
    }
    for (const key of others) await sets(a, "seen").add(key, names(100));
    assert(others.length > 0);
    const { load } = Collections.prototype, works = [];
    Collections.prototype.load = function* () {
      let work = 0;
      for (const slice of load.call(this)) work += slice, yield slice;
      works.push(work);
    };
    try {
      world.crash("a");
      assertEquals(await sets(b, "seen").size(first), 40_000);
    } finally {
      Collections.prototype.load = load;
    }
    assertEquals(works.map((work) => work > 40_000), [...others.map(() => false), true]);
  });

  it("refuses calls as busy while members of protocol 9 may send them", async () => {
    const { members: [a] } = await clusterOf("a", { partitions: 1, maxProtocol: 9 });
    loadsOf(runtimeOf(a)).run = () => new Promise(() => {});
    await assertRefused(lists(a, "inbox").push("k", [1]), "overloaded");
  });

  it("lets the calls that time out say so", async () => {
    const { members: [a] } = await clusterOf("a", { partitions: 1 });
    const loads = loadsOf(runtimeOf(a));
    loads.run = () => new Promise(() => {});
    const list = lists(a, "inbox");
    // The read is held back behind the push.
    await Promise.all(
      [list.push("k", [1]), list.size("k"), queue(a, "mail").add(0)]
        .map((call) => assertRefused(call, "timeout", "its leader is still loading")),
    );
  });

  it("is named by a handle's own timeout, which blames no load for another stall", async () => {
    const { world, members } = await clusterOf("ab", { partitions: 1 });
    const [leader, caller] = members[0].isLeader("") ? members : members.toReversed();
    const loads = loadsOf(runtimeOf(leader)), { run } = loads;
    const loading = Promise.withResolvers();
    loads.run = (...args) => loading.promise.then(() => run.apply(loads, args));
    const list = lists(caller, "inbox", { timeoutMs: 200 });
    for (const call of [() => list.push("k", [1]), () => list.size("k")]) {
      await assertRejects(call, Error, "after 200 ms: its leader is still loading");
    }
    loading.resolve();
    await world.advance(1_000);
    world.pause(leader.self.name, 1_000);
    await assertRejects(() => list.size("k"), Error, "check the members' load and connections");
  });
});

describe("a push that has reached a limit", () => {
  const batch = Array(500).fill("x".repeat(40));
  const removals = {
    delete: (log, key) => log.delete(key),
    drop: (log, key) => log.drop(key, 5_000),
    clear: (log) => log.clear(),
  };

  async function fullList(limit) {
    const { world, members: [a] } = await clusterOf(
      "abc",
      limit === "maxDataBytes" ? { maxDataBytes: 2 * MIB } : {},
    );
    const log = lists(a, "log", limit === "maxBytes" ? { maxBytes: MIB } : {});
    const fill = async () => {
      for (const _ of range(200)) await log.push("today", batch);
    };
    await assertRefused(fill(), "full");
    await world.advance(1_000);
    return { a, log, fill };
  }

  for (const limit of ["maxBytes", "maxDataBytes"]) {
    for (const [how, remove] of Object.entries(removals)) {
      it(`of ${limit} waits for the sweep after ${how}, and fails once it is full again`, async () => {
        const { log, fill } = await fullList(limit);
        await remove(log, "today");
        await log.push("today", batch);
        await assertRefused(fill(), "full");
      });
    }

    it(`of ${limit} waits for the sweep of another leader`, async () => {
      const { a, log } = await fullList(limit);
      const other = keyIn(a, (_, key) => a.leader(key).name !== a.leader("today").name);
      await assertRefused(log.push(other, batch), "full");
      await log.delete("today");
      assertEquals(await log.push(other, batch), 500);
    });
  }

  /** Leaves a list that is several times its limit. */
  async function overfullList() {
    const { world, members: [a, b] } = await clusterOf("abc");
    for (const _ of range(2)) await lists(a, "log").push("today", range(10_000));
    const log = lists(a, "log", { maxBytes: 100_000 });
    await log.push("today", [0]).catch(() => {});
    await world.advance(1_000);
    return { world, log, consumer: lists(b, "log") };
  }

  it("fails with full soon, although a consumer starts one sweep after another", async () => {
    const { world, log, consumer } = await overfullList();
    await consumer.drop("today", 300);
    const reasons = [];
    for (const key of ["today", "today", "today", "other"]) {
      log.push(key, [0]).catch(({ reason }) => reasons.push(reason));
    }
    for (const _ of range(12)) {
      await world.advance(250);
      await consumer.drop("today", 300);
    }
    assertEquals(reasons, Array(4).fill("full"));
  });

  it("waits for a deletion that it is pipelined behind", async () => {
    const { log } = await fullList("maxBytes");
    assertEquals(await Promise.all([log.delete("today"), log.push("today", batch)]), [true, 500]);
  });

  it("of maxBytes waits for no sweep of another name", memberOnly("internals"), async () => {
    const { a, log } = await fullList("maxBytes");
    const other = lists(a, "other"), { clock } = runtimeOf(a);
    await other.push("today", range(10_000));
    await other.delete("today");
    const startMs = clock.now();
    await assertRefused(log.push("today", batch), "full");
    assert(clock.now() - startMs < 100);
  });
});
