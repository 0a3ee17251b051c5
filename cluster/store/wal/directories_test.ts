// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { readWhole, writeAtomically } from "../../../kit/files/file_system.ts";
import { Replicas } from "../server/replicas.ts";
import { addrOf, Machines } from "../../acceptance/_harness.ts";
import { acquire } from "../../services/jobs/mod.ts";
import { assertRefused, range } from "../_harness.ts";
import { ageDisks, limitSpace, runtimeOf, withDisks } from "./_harness.ts";
import { recover } from "./folder.ts";

const KEYS = range(24).map((i) => `key${i}`);
const write = (member, value) => Promise.all(KEYS.map((key) => member.store("s").set(key, value)));
const read = async (
  member,
) => [...new Set(await Promise.all(KEYS.map((key) => member.store("s").get(key))))];
const reasons = (member) => member.health.reasons.join("\n");

/** The values of the store in a folder of a stopped or idle member. */
async function valuesIn({ data }, directory) {
  const replicas = new Replicas();
  await recover({ files: data.files, directory }, (record) => replicas.apply(record));
  const texts = [...replicas.all.values()].flatMap(({ replica }) => {
    replica.commit(Infinity);
    return replica.entries.keys().map((key) => JSON.parse(replica.entries.peek(key).text));
  });
  return [texts.length, ...new Set(texts)];
}

/** Three voters without data, and these members with it. */
async function beside(names, options = {}) {
  const setup = withDisks({ minReplicas: 1, replicas: names.length, ...options });
  const [voter] = await Promise.all([..."xyz"].map((name) => setup.join(name, { weight: 0 })));
  await setup.world.advance(5_000);
  for (const name of names) await setup.join(name);
  await setup.world.advance(5_000);
  await write(voter, "old");
  return { ...setup, voter };
}

describe("members that start with empty directories", () => {
  async function mistaken(options) {
    const setup = await beside("ab", options);
    const { world, disks, join, voter } = setup;
    const real = new Map(disks);
    for (const name of "ab") world.crash(name), disks.delete(name);
    await Promise.all([..."ab"].map((name) => join(name)));
    await world.advance(70_000);
    assertEquals(voter.health.status, "critical");
    assertMatch(reasons(voter), /directories of "a", "b", .*with its directory, or remove/);
    const goBack = async () => {
      for (const name of "ab") world.crash(name), disks.set(name, real.get(name));
      await Promise.all([..."ab"].map((name) => join(name)));
      await world.advance(10_000);
    };
    return { ...setup, goBack };
  }

  for (const hooks of [{}, { partitionAssigned() {} }]) {
    it(`leave the keys waiting for the real ones, with ${Object.keys(hooks).length} hooks`, async () => {
      const { goBack, voter, errors } = await mistaken({ hooks });
      await goBack();
      assertEquals([await read(voter), errors, voter.health.reasons], [["old"], [], []]);
    });
  }

  it("get the data of a durable provider back, without an import over it", async () => {
    const calls = [];
    const provide = {
      durable: true,
      export: () => [],
      import: () => calls.push("import"),
      remove: () => calls.push("remove"),
    };
    const { world, disks, join } = withDisks({ replicas: 1 });
    const [voter] = await Promise.all([..."xyz"].map((name) => join(name, { weight: 0 })));
    await join("a", { provide });
    await world.advance(5_000);
    const real = disks.get("a");
    calls.length = 0;
    for (const disk of [undefined, real]) {
      world.crash("a");
      if (disk === undefined) disks.delete("a");
      else disks.set("a", disk);
      await join("a", { provide });
      await world.advance(10_000);
      assertEquals([voter.health.status, calls], [disk ? "healthy" : "critical", []]);
    }
  });

  it("fail a restore at once, until remove() has given up each directory", async () => {
    const { world, voter } = await mistaken();
    const source = await beside("a");
    const backup = await new Response(source.voter.backup()).blob();
    const { clock } = runtimeOf(voter), startMs = clock.now();
    await assertRefused(
      voter.restore(backup.stream()),
      "noLeader",
      '"a", "b": run "ck-cluster remove',
    );
    assertEquals(clock.now(), startMs);
    for (const name of "ab") await voter.remove(name, { force: true });
    await voter.restore(backup.stream());
    await world.advance(1_000);
    assertEquals(await read(voter), ["old"]);
  });

  it("fail a restore under new names, once the former members are down", async () => {
    const { world, join, voter } = await beside("ab");
    const backup = await new Response(voter.backup()).blob();
    for (const name of "ab") world.crash(name);
    void join("c");
    await assertRefused(voter.restore(backup.stream()), "noLeader", 'directories of "a", "b"');
  });

  describe("take no first write to a partition", () => {
    /** Only the partition of "old" has data. */
    async function sparse() {
      const { world, disks, join } = withDisks({ minReplicas: 1, replicas: 2 });
      const [voter] = await Promise.all([..."xyz"].map((name) => join(name, { weight: 0 })));
      for (const name of "ab") await join(name);
      await world.advance(10_000);
      await voter.store("s").set("old", 1);
      const real = new Map(disks);
      const restartWith = async (kept) => {
        for (const name of "ab") {
          world.crash(name);
          if (kept.has(name)) disks.set(name, kept.get(name));
          else disks.delete(name);
        }
        await Promise.all([..."ab"].map((name) => join(name)));
        await world.advance(10_000);
      };
      await restartWith(new Map());
      const key = KEYS.find((key) => voter.partition(key) !== voter.partition("old"));
      return { world, voter, key, goBack: () => restartWith(real) };
    }

    it("so the real directories serve all keys without an operator", async () => {
      const { world, voter, key, goBack } = await sparse();
      assertEquals(await voter.store("s").get(key), undefined);
      await assertRefused(
        voter.store("s").set(key, 1),
        "noLeader",
        'former directories of "a", "b"',
      );
      const locked = acquire(voter, key);
      await world.advance(1_000);
      await goBack();
      await (await locked).release();
      await write(voter, "new");
      await world.advance(1_000);
      assertEquals([await voter.store("s").get("old"), voter.health.reasons], [1, []]);
    });

    it("also if they have no names, and so return as new members", async () => {
      const seeds = [..."xyz"].map(addrOf);
      const machines = new Machines({ seeds, disk: true, replicas: 1, minReplicas: 1 });
      const [{ cluster }] = [..."xyz"].map((name) => machines.start(name, { weight: 0 }));
      await machines.advance(5_000);
      const { time } = machines, store = cluster.store("s");
      const start = async (disk) => {
        machines.start(disk, { on: "a", isUnnamed: true });
        await machines.advance(10_000);
      };
      await start("r");
      await time.during(store.set("old", 1));
      const key = KEYS.find((key) => cluster.partition(key) !== cluster.partition("old"));
      machines.kill("r");
      await start("e");
      await assertRefused(time.during(store.set(key, 1)), "noLeader", "without its directory");
      machines.kill("e");
      await start("r");
      assertEquals(await time.during(store.get("old")), 1);
      await machines.advance(60_000); // until the stand-in is evicted
      await time.during(store.set(key, 2));
      assertEquals(cluster.health.reasons, []);
    });

    it("nor does one that would need them for minReplicas", async () => {
      const { world, disks, join } = withDisks({ minReplicas: 2, replicas: 2 });
      const [voter] = await Promise.all([..."xyz"].map((name) => join(name, { weight: 0 })));
      for (const name of "ab") await join(name);
      await world.advance(10_000);
      await voter.store("s").set("old", 1);
      for (const name of "ab") world.crash(name), disks.delete(name);
      await join("c");
      await world.advance(5_000);
      await Promise.all([..."ab"].map((name) => join(name)));
      await world.advance(10_000);
      const key = KEYS.find((key) =>
        voter.partitions[voter.partition(key)].replicas.map(({ name }) => name).join() === "c"
      );
      await assertRefused(voter.store("s").set(key, 1), "noLeader", "former directories");
    });

    it("until remove() has given up the last one", async () => {
      const { world, voter, key } = await sparse();
      let done = 0;
      const calls = [voter.store("s").set(key, 1), acquire(voter, key)];
      for (const call of calls) call.then(() => done++);
      for (const name of "ab") {
        await world.advance(3_000);
        assertEquals(done, 0);
        await voter.remove(name, { force: true });
      }
      await Promise.all(calls);
    });
  });

  describe("receive no replica", () => {
    /** Of "a", "b" and "c", those in `names` have restarted with empty directories. */
    async function standingIn(names, replicas) {
      const setup = await beside("abc", { replicas, partitions: 12 });
      const { world, disks, join, voter } = setup;
      const real = new Map(disks);
      const restart = async (change) => {
        for (const name of names) world.crash(name), change(name);
        await Promise.all([...names].map((name) => join(name)));
        await world.advance(10_000);
      };
      await restart((name) => disks.delete(name));
      const held = () =>
        voter.partitions.filter(({ id, replicas }) =>
          KEYS.some((key) => voter.partition(key) === id) &&
          replicas.some(({ name }) => names.includes(name))
        ).length;
      return { ...setup, held, goBack: () => restart((name) => disks.set(name, real.get(name))) };
    }

    it("from a drain that another member can serve", async () => {
      const { voter, held, goBack } = await standingIn("c", 1);
      await voter.drain("b");
      assertEquals(held(), 0);
      await goBack();
      assertEquals([await read(voter), voter.health.reasons], [["old"], []]);
    });

    it("from a repair or a rebalance", async () => {
      const { voter, held, goBack } = await standingIn("bc", 2);
      assertEquals(held(), 0);
      await goBack();
      assertEquals([await read(voter), voter.health.reasons], [["old"], []]);
    });

    for (const end of ["their directories", "remove()"]) {
      it(`from a drain that needs them, which says so and waits for ${end}`, async () => {
        const { world, voter, held, goBack } = await standingIn("bc", 2);
        let isDrained = false;
        const drain = voter.drain("a").then(() => isDrained = true);
        await world.advance(10_000);
        assertEquals([isDrained, held()], [false, 0]);
        assertMatch(reasons(voter), /the drain of "a" waits, as "b", "c" can take no replicas/);
        if (end === "remove()") {
          for (const name of "bc") await voter.remove(name, { force: true });
        } else await goBack();
        await drain;
        const values = end === "remove()" ? ["old", undefined] : ["old"];
        assertEquals([(await read(voter)).sort(), voter.health.reasons], [values, []]);
      });
    }

    it("and a drain keeps the replicas that they would take", async () => {
      const { world, join, voter, goBack } = await standingIn("bc", 2);
      await join("d");
      await world.advance(10_000);
      const drain = voter.drain("a");
      await world.advance(10_000);
      const served = voter.partitions.filter(({ leader }) => leader !== undefined);
      assertEquals([...new Set(served.map(({ replicas }) => replicas.length))], [2]);
      assertMatch(reasons(voter), /the drain of "a" waits/);
      await goBack();
      await drain;
    });
  });

  it("serve again once remove() has given up each directory", async () => {
    const { world, goBack, voter, errors } = await mistaken();
    await voter.remove("a", { force: true });
    await world.advance(5_000);
    assertMatch(reasons(voter), /directories of "b", /);
    await voter.remove("b", { force: true });
    assertEquals([await read(voter), errors.includes("partitionLost")], [[undefined], true]);
    await assertRejects(() => voter.remove("b"), Error, "it is live");
    await write(voter, "new");
    await goBack();
    assertMatch(reasons(voter), /directories of "a", "b", /);
  });
});

describe("a directory that is an older copy", () => {
  /** "a" is copied while it is the only voter. */
  async function crashed() {
    const setup = withDisks();
    const { world, disks, join } = setup;
    const a = await join("a");
    await write(a, "old");
    await world.advance(1_000);
    const restore = disks.get("a").snapshot();
    for (const name of "bc") await join(name);
    await world.advance(10_000);
    await write(a, "new");
    await world.advance(1_000);
    for (const name of "abc") world.crash(name);
    restore();
    await world.advance(3_000);
    return setup;
  }

  for (const order of ["abc", "bac", "bca"]) {
    for (const delayMs of [0, 8_000, 70_000]) {
      it(`loses to two intact ones in the boot order ${order}, ${delayMs} ms apart`, async () => {
        const { world, join } = await crashed();
        const starts = [];
        for (const name of order) {
          starts.push(join(name));
          await world.advance(delayMs);
        }
        const members = await Promise.all(starts);
        await world.advance(15_000);
        for (const one of members) {
          assertEquals([await read(one), one.health.ready], [["new"], true]);
        }
      });
    }
  }

  it("stops serving when it meets one, and sets its own writes aside", async () => {
    const { world, disks, join } = await crashed();
    const a = await join("a");
    await write(a, "forked");
    const starting = join("b");
    await world.advance(5_000);
    assertEquals(a.health.ready, false);
    assertMatch(reasons(a), /older than that of b/);
    const [c] = await Promise.all([join("c"), starting]);
    await world.advance(15_000);
    assertEquals([await read(a), c.health.status], [["new"], "degraded"]);
    assertMatch(reasons(c), /a has set aside .* in aside\/data-1: /);
    assertEquals(await valuesIn(disks.get("a"), "aside/data-1"), [KEYS.length, "forked"]);
    await disks.get("a").data.files.remove("aside/data-1/why.txt");
    await world.advance(10_000);
    assertEquals(c.health.reasons, []);
  });

  /** "b" crashes so long after the last writes, and returns after its eviction. */
  async function evictedBeside(afterMs, isOld) {
    const { world, disks, join, voter } = await beside("ab");
    await world.advance(1_000);
    const restore = disks.get("a").snapshot();
    await write(voter, "new");
    await world.advance(afterMs);
    for (const name of "ab") world.crash(name);
    restore();
    if (isOld) await ageDisks([disks.get("a"), disks.get("b")]);
    await join("a");
    await world.advance(70_000);
    assertEquals(await read(voter), ["old"]);
    await join("b");
    await world.advance(15_000);
    return { voter, disk: disks.get("b") };
  }

  for (const isOld of [false, true]) {
    const data = `${isOld ? "without" : "with"} timelines`;

    it(`does not destroy the disk of a member that was evicted beside it, ${data}`, async () => {
      const { voter, disk } = await evictedBeside(1_000, isOld);
      assertMatch(reasons(voter), /b has set aside/);
      assertEquals(await valuesIn(disk, "aside/data-1"), [KEYS.length, "new"]);
    });

    it(`leaves that member the writes that it had not seen committed, as tails, ${data}`, async () => {
      const { voter, disk } = await evictedBeside(0, isOld);
      const folders = await disk.data.files.list("aside");
      const saved = await Promise.all(folders.map((name) => valuesIn(disk, `aside/${name}`)));
      assertEquals(
        [voter.health.reasons, folders.filter((name) => !/^tail-/.test(name))],
        [[], []],
      );
      assertEquals(saved.reduce((sum, [count]) => sum + count, 0), KEYS.length);
      assertEquals(new Set(saved.map(([, ...values]) => values.join())), new Set(["new"]));
    });
  }

  it("says what it lacks while the copy that it must set aside does not fit", async () => {
    const { world, disks, join, voter } = await beside("ab");
    await world.advance(1_000);
    const restore = disks.get("a").snapshot();
    await write(voter, "new");
    await world.advance(2_000);
    for (const name of "ab") world.crash(name);
    restore();
    await join("a");
    await world.advance(70_000);
    let [fits, attempts] = [false, 0];
    limitSpace(disks.get("b"), (path) => path.startsWith("aside/") && !fits && ++attempts > 0);
    const b = await join("b");
    await world.advance(15_000);
    for (const one of [b, voter]) {
      const said = reasons(one).match(/b takes no writes until .* needs 1 MiB of free space/g);
      assertEquals(said?.length, 1, reasons(one));
    }
    assertEquals([await disks.get("b").data.files.list("aside/data-1"), attempts], [[], 2]);
    fits = true;
    await world.advance(20_000);
    assertEquals(voter.health.reasons.map((reason) => reason.slice(0, 15)), ["b has set aside"]);
    assertEquals(await valuesIn(disks.get("b"), "aside/data-1"), [KEYS.length, "new"]);
  });

  it("is not suspected after an ordinary eviction", async () => {
    const { world, join, voter } = await beside("ab");
    world.crash("b");
    await world.advance(70_000);
    await join("b");
    await world.advance(15_000);
    assertEquals([await read(voter), voter.health.reasons], [["old"], []]);
  });
});

describe("a damaged data file", () => {
  async function damaged(names) {
    const setup = await beside(names);
    await setup.world.advance(2_000);
    for (const name of names) setup.world.crash(name);
    const { files } = setup.disks.get("a").data;
    const name = (await files.list("data")).find((name) => name.startsWith("log-"));
    const bytes = await readWhole(files, `data/${name}`);
    bytes[14] ^= 1;
    await writeAtomically(files, "data", { name, bytes });
    return { ...setup, files, name };
  }

  it("fails the start until a running member holds the data, and is then set aside", async () => {
    const { world, join, files, name } = await damaged("ab");
    await assertRejects(() => join("a"), Error, `data/${name} is damaged`);
    assertEquals(await files.list("aside"), []);
    const [a] = await Promise.all([join("a"), join("b")]);
    await world.advance(10_000);
    assertEquals([await read(a), a.health.reasons], [["old"], []]);
    assertEquals(runtimeOf(a).persistence.replicas.all.size, 6);
    assert((await files.list("aside/damaged-data")).includes(name));
  });

  it("is named in health only while the disk is full", async () => {
    const { world, disks, join, voter } = await damaged("ab");
    await Promise.all([..."ba"].map((name) => join(name)));
    await world.advance(10_000);
    assertEquals(voter.health.reasons, []);
    disks.get("a").data.failure = "ENOSPC";
    await write(voter, "new");
    await world.advance(10_000);
    assertMatch(reasons(voter), /a keeps damaged files in aside\/damaged-data, and its disk/);
    disks.get("a").data.failure = undefined;
    await world.advance(10_000);
    assertEquals(voter.health.reasons, []);
  });

  describe("on a disk that fills up", () => {
    const flip = async (files, directory, name) => {
      const bytes = await readWhole(files, `${directory}/${name}`);
      bytes[14] ^= 1;
      await writeAtomically(files, directory, { name, bytes });
    };

    /** Whether the folder is left once the disk of "a" has failed. `isMended`: its damage has passed. */
    async function isKept(
      { world, disks, join, voter, files, name },
      isMended,
      failure = "ENOSPC",
    ) {
      await Promise.all([..."ba"].map((name) => join(name)));
      await world.advance(10_000);
      if (isMended) await flip(files, "aside/damaged-data", name);
      disks.get("a").data.failure = failure;
      await voter.store("s").set("more", 1);
      await world.advance(10_000);
      const isLeft = (await files.list("aside/damaged-data")).length > 0;
      assertEquals(reasons(voter).includes("damaged-data"), isLeft);
      return isLeft;
    }

    it("is deleted only for space, and only if all of it is readable", async () => {
      assertEquals(await isKept(await damaged("ab"), true), false);
      assertEquals(await isKept(await damaged("ab"), false), true);
      assertEquals(await isKept(await damaged("ab"), true, "EIO"), true);
    });

    for (const [kind, settleMs] of [["commits", 2_000], ["an uncommitted write", 0]]) {
      it(`stays if it has ${kind} that the cluster lacks`, async () => {
        const setup = await beside("ab");
        const { world, disks, voter } = setup;
        await world.advance(2_000);
        const restore = disks.get("b").data.snapshot();
        const key = KEYS.find((key) => voter.leader(key).name === "b");
        await voter.store("s").set(key, "new");
        await world.advance(settleMs);
        for (const name of "ab") world.crash(name);
        restore();
        const { files } = disks.get("a").data;
        const name = (await files.list("data")).find((name) => name.startsWith("log-"));
        await flip(files, "data", name);
        assertEquals(await isKept({ ...setup, files, name }, true), true);
        assertEquals(await voter.store("s").get(key), "old");
      });
    }

    it("is not replaced by the next damage", async () => {
      const { world, join, files, name } = await damaged("ab");
      await Promise.all([..."ba"].map((name) => join(name)));
      await world.advance(10_000);
      const first = await readWhole(files, `aside/damaged-data/${name}`);
      world.crash("a");
      await flip(files, "data", (await files.list("data")).find((name) => name.startsWith("log-")));
      await join("a");
      assertEquals(await readWhole(files, `aside/damaged-data/${name}`), first);
      assert((await files.list("aside/damaged-data-2")).includes("why.txt"));
    });
  });

  it("fails the start at once if it has the only replica", async () => {
    const { join, voter } = await damaged("a");
    const { clock } = runtimeOf(voter), sinceMs = clock.now();
    await assertRejects(() => join("a"), Error, "no running members confirm");
    assert(clock.now() - sinceMs < 5_000);
  });
});
