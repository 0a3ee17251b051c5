// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { levelOf, MAX_PROTOCOL, MIN_PROTOCOL } from "../coordination/core/levels.ts";
import { engineInternalsOf } from "../member/internals.ts";
import { ClusterError } from "../mod.ts";
import { RaftNode } from "../../raft/mod.ts";
import { newNonce, SECRET } from "../../transport/secure/handshake_stream.ts";
import { SimProcess } from "../coordination/memory/process.ts";
import { addrOf, Machines } from "./_harness.ts";
import { announcing, killedAtLevel8, logOf } from "./_harness_old_state.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `${i}`);
const write = (cluster) => Promise.all(KEYS.map((key) => cluster.store("keys").set(key, key)));
const typesIn = (log) => [...log.matchAll(/^[^{\n]*\{"type":"(\w+)"/gm)].map(([, type]) => type);

async function assertMigrated(machines, names) {
  for (const name of names) {
    const { cluster, started } = machines.of(name);
    await machines.time.during(started);
    // While c is down and not given up, it keeps the level from rising further.
    const level = names === "ab" ? MIN_PROTOCOL : MAX_PROTOCOL;
    const runtime = engineInternalsOf(cluster, "test").running("test");
    assert(levelOf(runtime.state) >= MIN_PROTOCOL);
    await machines.within(10_000, () => levelOf(runtime.state) === level);
    const values = Promise.all(KEYS.map((key) => cluster.store("keys").get(key)));
    assertEquals(await machines.time.during(values), KEYS);
  }
}

/** A process of an old release, without a state, at a member's address. */
const startOld = (machines, on) =>
  machines.start("z", { ...announcing(on, [1, 8]), on, minClusterSize: 9 });

describe("a new cluster", () => {
  it("raises its level before its first join", async () => {
    const machines = await Machines.with("a", { disk: true });
    machines.kill("a");
    assertEquals(typesIn(await logOf(machines, "a")).slice(1, 3), ["upgrade", "join"]);
  });
});

describe("a state of an earlier level", () => {
  it("is migrated before a version is skipped or a session opens, and a late member follows", async () => {
    const machines = await killedAtLevel8("abc", write);
    const before = typesIn(await logOf(machines, "a")).length;
    for (const name of "ab") machines.start(name);
    await assertMigrated(machines, "ab");
    machines.start("c");
    await assertMigrated(machines, "c");
    machines.kill("abc");
    assertEquals(
      typesIn(await logOf(machines, "a")).slice(before, before + 5),
      ["update", "update", "update", "upgrade", "advance"],
    );
  });

  it("is replaced if one member's disk is restored from before the migration", async () => {
    const machines = await killedAtLevel8("abc", write);
    const restore = machines.diskOf("c").snapshot();
    for (const names of ["ab", "c"]) {
      for (const name of names) machines.start(name);
      await assertMigrated(machines, names);
    }
    machines.kill("c");
    restore();
    const { cluster } = machines.start("c");
    await machines.within(20_000, () => cluster.health.ready);
    await assertMigrated(machines, "abc");
  });

  it("is migrated by recover()", async () => {
    const machines = await killedAtLevel8("abc", write);
    const { cluster } = machines.start("a", { minReplicas: 1 });
    await machines.advance(5_000);
    await machines.time.during(cluster.recover());
    await assertMigrated(machines, "a");
  });

  for (const proposals of [1, 2, 3, 4]) {
    it(`loses nothing if all members crash at command ${proposals} of the migration`, async (t) => {
      const machines = await killedAtLevel8("abc", write);
      const { mock } = t.mock.method(RaftNode.prototype, "propose");
      for (const name of "abc") machines.start(name);
      await machines.within(10_000, () => mock.callCount() >= proposals, 1);
      machines.kill("abc");
      for (const name of "abc") machines.start(name);
      await assertMigrated(machines, "abc");
    });
  }
});

describe("a member beside an old peer", () => {
  const assertRefused = async (machines, running, peer) => {
    const { reason, message } = await assertRejects(
      () => machines.time.during(running.started),
      ClusterError,
      `(z at ${addrOf(peer)})`,
    );
    assertEquals(reason, "otherSettings");
    assertMatch(message, /0\.9\.0, one at a time and without 'maxProtocol', or restore a backup/);
  };

  it("fails to start, and writes nothing, even with a majority", async () => {
    const machines = await killedAtLevel8("abc", write);
    const before = await logOf(machines, "a");
    startOld(machines, "c");
    const running = [..."ab"].map((name) => machines.start(name, { seeds: [] }));
    for (const one of running) await assertRefused(machines, one, "c");
    machines.kill("abz");
    assertEquals(await logOf(machines, "a"), before);
    for (const name of "abc") machines.start(name);
    await assertMigrated(machines, "abc");
  });

  it("does not elect itself as the sole voter, if a seed is old", async () => {
    const machines = await killedAtLevel8("a");
    const before = await logOf(machines, "a");
    startOld(machines, "d");
    await assertRefused(machines, machines.start("a", { seeds: [addrOf("d")] }), "d");
    machines.kill("a");
    assertEquals(await logOf(machines, "a"), before);
  });

  it("does not migrate if the peer has started only just before the election", async () => {
    const machines = await killedAtLevel8("abc");
    const running = [..."ab"].map((name) => machines.start(name));
    // The peer runs already, but can be reached only from the moment of the election.
    startOld(machines, "c");
    machines.split("c");
    const isElected = () => running.some(({ strategy }) => strategy?.controller?.self);
    await machines.within(10_000, isElected, 1);
    machines.split();
    for (const one of running) await assertRefused(machines, one, "c");
    machines.kill("ab");
    assert(!(await logOf(machines, "a")).includes('"level":9'));
  });

  it("refuses recover()", async () => {
    const machines = await killedAtLevel8("abc");
    const { cluster } = machines.start("a");
    await machines.advance(5_000);
    startOld(machines, "c");
    await machines.advance(100);
    await assertRejects(() => machines.time.during(cluster.recover()), ClusterError, "z at");
  });

  it("bootstraps no cluster without a state", async () => {
    const machines = new Machines();
    startOld(machines, "c");
    await assertRefused(machines, machines.start("a", { seeds: [..."ac"].map(addrOf) }), "c");
  });

  it("bootstraps none as the only seed of that peer", async () => {
    const machines = new Machines({ seeds: [addrOf("a")] });
    startOld(machines, "c");
    await machines.advance(1_000);
    await assertRefused(machines, machines.start("a"), "c");
  });

  it("bootstraps none while a peer dials with the old handshake, and does once it has stopped", async () => {
    const machines = new Machines({ seeds: [addrOf("a")], secret: "the secret of this test" });
    const old = machines.network.transport(addrOf("c"), new SimProcess(machines.time));
    const dialFor = async (ms) => {
      for (const endMs = machines.time.nowMs + ms; machines.time.nowMs < endMs;) {
        old.dial(addrOf("a")).then((conn) => conn.write(Uint8Array.of(SECRET, ...newNonce())))
          .catch(() => {});
        await machines.advance(500);
      }
    };
    const { started } = machines.start("a");
    await dialFor(6_000);
    await assertRejects(() => machines.time.during(started), ClusterError, "dials from 10.0.0.3");
    machines.kill("a");
    const again = machines.start("a");
    await dialFor(500);
    await machines.time.during(again.started);
  });

  it("starts if that peer stops within a moment", async () => {
    const machines = await killedAtLevel8("abc", write);
    startOld(machines, "c");
    for (const name of "ab") machines.start(name);
    await machines.advance(2_000);
    assertMatch(machines.of("a").cluster.health.reasons.join(), /below 9 \(z at/);
    machines.kill("z");
    await assertMigrated(machines, "ab");
  });

  it("joins a current cluster although a stray old process is among its seeds", async () => {
    const machines = await Machines.with("abc");
    machines.start("z", { ...announcing("e", [1, 8]), on: "e", seeds: [], minClusterSize: 9 });
    await machines.time.during(machines.start("d", { seeds: [..."ea"].map(addrOf) }).started);
  });
});
