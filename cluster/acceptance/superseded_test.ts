// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { generationTag } from "../coordination/core/generation.ts";
import { ClusterError } from "../coordination/errors.ts";
import { runtimeOf } from "../../sim/cluster/process.ts";
import { operation, REFUSED } from "../store/core/operation.ts";
import { EXECUTE, REPLICATE } from "../store/wire/methods.ts";
import { addrOf, assertSays, Machines, namesOf } from "./_harness.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `order-${i}`);
const REPLACED = /recover\(\) has replaced its cluster .* which runs at/;

function write(machines, name, value, keys = KEYS) {
  const store = machines.of(name).cluster.store("orders");
  return machines.time.during(Promise.all(keys.map((key) => store.set(key, value))));
}

async function assertReads(machines, name, value, keys = KEYS) {
  const store = machines.of(name).cluster.store("orders");
  const values = await machines.time.during(Promise.all(keys.map((key) => store.get(key))));
  assertEquals(values, keys.map(() => value));
}

async function withOrders(names, options) {
  const machines = await Machines.with(names, {
    disk: true,
    onFault: (error) => assertEquals(error.reason, "superseded"),
    ...options,
  });
  await write(machines, "a", "open");
  await machines.advance(1_000);
  return machines;
}

async function recover(machines, name = "a") {
  await machines.advance(4_000);
  await machines.time.during(machines.of(name).cluster.recover());
}

/** Boots members where they reach only each other. */
async function resume(machines, names) {
  machines.split(names);
  for (const name of names) machines.start(name);
  await machines.advance(8_000);
}

/** `a` has recovered and written `paid`. Then `b` and `c` have resumed and written `cancelled`. */
async function forked(options) {
  const machines = await withOrders("abc", options);
  machines.kill("bc");
  await recover(machines);
  await write(machines, "a", "paid");
  await resume(machines, "bc");
  await write(machines, "b", "cancelled");
  return machines;
}

async function assertStopped(machines, names) {
  for (const member of [...names].map((name) => machines.of(name))) {
    await machines.within(5_000, () => member.cluster.health.failed);
    assertSays(member, REPLACED);
    const read = async () => await member.cluster.store("orders").get(KEYS[0], { from: "nearest" });
    await assertRejects(() => machines.time.during(read()), ClusterError, "recover() has replaced");
  }
}

async function assertRefused(machines, name) {
  const { started } = machines.start(name);
  const error = await assertRejects(() => machines.time.during(started), ClusterError, "./data");
  assertEquals(error.reason, "superseded");
  machines.kill(name);
}

function rejoin(machines, name) {
  Object.assign(machines.diskOf(name), { superseded: undefined, mayRejoin: true });
  machines.start(name);
}

describe("members that recover() gave up", () => {
  for (const options of [{}, { thread: true }]) {
    it(`stop when they reach the successor, with ${JSON.stringify(options)}`, async () => {
      const machines = await forked(options);
      machines.split();
      await assertStopped(machines, "bc");
      await assertReads(machines, "a", "paid");
    });
  }

  it("stop if only one of them reaches the successor", async () => {
    const machines = await forked();
    machines.network.reaches = (...ends) => ends.includes(addrOf("b"));
    machines.network.changed();
    await assertStopped(machines, "bc");
  });

  it("find a successor that shares no seed with them, and boots last", async () => {
    const machines = await forked({ seeds: [addrOf("b")] });
    machines.kill("a");
    machines.split();
    machines.start("a", { seeds: [] });
    await assertStopped(machines, "bc");
    await assertReads(machines, "a", "paid");
  });

  it("keep their writes when they boot beside the successor, and stay stopped", async () => {
    const machines = await forked();
    machines.kill("bc");
    machines.split();
    await assertRefused(machines, "b");
    machines.split("bc");
    await assertRefused(machines, "b");
    machines.diskOf("b").superseded = undefined;
    await resume(machines, "bc");
    await assertReads(machines, "b", "cancelled");
  });

  it("join with the operator's consent, and take the successor's data", async () => {
    const machines = await forked();
    machines.kill("bc");
    machines.split("bc");
    for (const name of "bc") rejoin(machines, name);
    await machines.advance(8_000);
    assertSays(machines.of("b"), /waits to join the cluster that recover\(\) started/);
    machines.split();
    await machines.advance(15_000);
    machines.assertOneCluster("abc");
    machines.kill("a");
    await assertReads(machines, "b", "paid");
  });

  it("join by themselves if their cluster never resumed, even as a majority", async () => {
    const machines = await withOrders("abc");
    machines.kill("bc");
    await recover(machines);
    await write(machines, "a", "paid");
    for (const name of "bc") machines.start(name);
    await machines.advance(10_000);
    machines.assertOneCluster("abc");
    await assertReads(machines, "b", "paid");
  });

  it("bring the partitions that the successor waits for, although their epochs are higher", async () => {
    const machines = await withOrders("abcde", { replicas: 2 });
    const { cluster } = machines.of("a");
    const stranded = KEYS.filter((key) =>
      cluster.partitions[cluster.partition(key)].replicas.every(({ name }) => name > "b")
    );
    assert(stranded.length > 0);
    machines.kill("cde");
    await recover(machines);
    await resume(machines, "cde");
    await write(machines, "c", "shipped", stranded);
    machines.kill("cde");
    machines.split();
    for (const name of "cde") rejoin(machines, name);
    await machines.advance(15_000);
    await assertReads(machines, "a", "shipped", stranded);
    await write(machines, "a", "closed");
    assertEquals(cluster.health.reasons, []);
  });

  it("overwrite nothing if they join during a second recovery", async () => {
    const machines = await withOrders("abc", { replicas: 2 });
    const { cluster } = machines.of("a");
    machines.kill("bc");
    await recover(machines);
    for (const name of "bc") await machines.time.during(cluster.remove(name, { force: true }));
    for (const name of "de") machines.start(name);
    await machines.advance(10_000);
    await write(machines, "a", "paid");
    const surviving = KEYS.filter((key) =>
      cluster.partitions[cluster.partition(key)].replicas.some(({ name }) => name === "a")
    );
    assert(surviving.length > 0);
    await resume(machines, "bc");
    // The replicas that replace those of `a` get higher ids than any of the successor.
    await machines.time.during(machines.of("b").cluster.remove("a", { force: true }));
    await machines.advance(4_000);
    await write(machines, "b", "cancelled");
    machines.kill("bcde");
    await machines.advance(4_000);
    machines.split();
    cluster.recover();
    for (const name of "bc") rejoin(machines, name);
    await machines.advance(15_000);
    await assertReads(machines, "b", "paid", surviving);
  });

  it("stop after a premature recovery without persistence", async () => {
    const machines = await withOrders("abc", { disk: false });
    machines.split("a");
    await recover(machines);
    await write(machines, "a", "paid");
    machines.split();
    await assertStopped(machines, "bc");
    machines.wipe("bc");
    await machines.advance(8_000);
    await assertReads(machines, "b", "paid");
  });
});

describe("a recovered cluster", () => {
  it("takes the newer replicas of a learner for which all partitions wait", async () => {
    const machines = await withOrders("abcd", { replicas: 4 });
    const [learner, survivor, ...lost] = [..."abcd"].sort((x, y) =>
      machines.of(x).strategy.hasVote - machines.of(y).strategy.hasVote
    );
    machines.split(survivor);
    await write(machines, learner, "paid");
    machines.kill([learner, ...lost]);
    machines.split();
    await machines.advance(4_000);
    machines.of(survivor).cluster.recover();
    await machines.advance(4_000);
    machines.start(learner);
    await machines.advance(8_000);
    machines.assertOneCluster([learner, survivor].sort().join(""));
    await assertReads(machines, survivor, "paid");
  });

  it("reports a second recovery of the same cluster in health", async () => {
    const machines = await withOrders("abc");
    machines.kill("c");
    machines.split("a");
    for (const name of "ab") await recover(machines, name);
    machines.split();
    await machines.advance(15_000);
    for (const name of "ab") {
      assertSays(machines.of(name), /a second generation is running .* ClusterSplit/);
      assertEquals(namesOf(machines.of(name).cluster.members), name);
    }
  });
});

describe("a member's store", () => {
  it("refuses another generation", async () => {
    const machines = await withOrders("abc");
    const { cluster } = machines.of("a"), partition = cluster.partition(KEYS[0]);
    const { addr, name } = cluster.leader(KEYS[0]);
    const { rpc, state, strategy } = runtimeOf(machines.of(name === "a" ? "b" : "a"));
    const succeeds = (promise) => machines.time.during(promise.then(() => true, () => false));
    const previous = { position: 0, epoch: 0 };
    const append = { type: "append", to: "x", epoch: 1, previous, changes: [], commitIndex: 0 };
    const own = generationTag(state.cluster);
    for (
      const [generation, expected] of [[own, true], [own + 1, false], [undefined, false]]
    ) {
      const send = (method, body) =>
        rpc.request(addr, method, { partition, version: 1, body, generation });
      assertEquals(await succeeds(send(REPLICATE, append)), expected);
      const result = await machines.time.during(send(EXECUTE, operation("get", "key")));
      assertEquals(result.reason !== REFUSED.notLeader.reason, expected);
      const query = { type: "replicas", partitions: [], epoch: 2, generation };
      assertEquals(await succeeds(strategy.request(addr, query)), expected);
    }
  });
});
