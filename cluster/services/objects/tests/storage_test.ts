// @ts-nocheck: test code
import { assert, assertEquals, assertLessOrEqual, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../../../mod.ts";
import { objects, type Self } from "../mod.ts";
import { assertFails, never, range, TestCluster, type TestMember } from "./_harness.ts";
import { Client } from "../../../../sim/objects/client.ts";

function storageObject({ storage, sockets }: Self, { sleep }: TestMember) {
  return {
    open() {},
    fetch: () => Response.json(storage.size),
    set(name: string, value: unknown) {
      storage.set(name, value);
      for (const socket of sockets) socket.send(name);
    },
    setLater: (name: string, value: unknown) => sleep(100).then(() => storage.set(name, value)),
    fill(names: string[], length: number) {
      for (const name of names) storage.set(name, "x".repeat(length));
    },
    append: (value: unknown) => storage.append(value),
    delete: (name: string) => storage.delete(name),
    clear: () => storage.clear(),
    values: (prefix: string = "") => [...storage.entries(prefix)].map(([, value]) => value),
  };
}

describe("objects: storage", () => {
  it("keeps the order of names and of appending over a move, each object for itself", async () => {
    const env = await new TestCluster(storageObject).start();
    for (const name of ["b2", "a", "b1", "c"]) await env.k.set(name, name);
    await env.k.delete("c");
    for (const index of range(12)) {
      if (index === 6) await env.move(env.third);
      await env.k.append(index);
    }
    await env.gateway.get(env.keysInSamePartition(1)[0]!).clear();
    assertEquals(await env.k.values(), [...range(12), "a", "b1", "b2"]);
    assertEquals(await env.k.values("b"), ["b1", "b2"]);
    await env.k.clear();
    await env.move(env.gateway);
    assertEquals(await env.k.values(), []);
  });

  it("reads a range between writes, and after a move and a clear", async () => {
    const env = await new TestCluster(storageObject).start();
    for (const name of ["b2", "a", "b1", "c", "7"]) await env.k.set(name, name);
    assertEquals(await env.k.values({ start: "b1", end: "c" }), ["b1", "b2"]);
    assertEquals(await env.k.values(7), ["7"]);
    await Promise.all([env.k.set("b3", "b3"), env.k.set("b1", "new"), env.k.delete("b2")]);
    await env.k.delete("missing");
    await assertFails(env.k.fill(["b4"], 2 ** 20), "tooLarge", "unknown");
    for (const next of [env.third, env.owner]) {
      assertEquals(await env.k.values({ prefix: "b", reverse: true }), ["b3", "new"]);
      assertEquals(await env.k.values({ end: "b3", reverse: true, limit: 2 }), ["new", "a"]);
      await env.move(next);
    }
    assertEquals(await env.k.values({ limit: 0 }), []);
    await Promise.all([env.k.clear(), env.k.append(1)]);
    assertEquals(await env.k.values({}), [1]);
    for (const options of [{ after: "a" }, { start: 1 }, { end: null }, { reverse: 1 }]) {
      await assertRejects(() => env.k.values(options), TypeError, `'${Object.keys(options)}'`);
    }
    for (const limit of [-1, 0.5, "1"]) {
      await assertRejects(() => env.k.values({ limit }), RangeError, "'limit'");
    }
  });

  it("a range is a snapshot, which later writes leave alone", async () => {
    const env = await new TestCluster(({ storage }) => ({
      read() {
        for (const name of "ac") storage.set(name, 1);
        const entries = storage.entries({ limit: 3 });
        for (const name of "ab") storage.set(name, 2);
        storage.delete("c");
        return [...entries];
      },
    })).start();
    assertEquals(await env.k.read(), [["a", 1], ["c", 1]]);
  });

  it("no result, response or message is sent before all replicas have the write", async () => {
    const env = await new TestCluster(storageObject).start();
    const client = await new Client().connect(env.k);
    env.world.pause(env.third.name, 700);
    const calls = [
      env.k.set("a", 1),
      env.k.values(),
      env.k.fetch(new Request("http://localhost/")),
    ];
    assertEquals(await Promise.race([...calls, env.advance(690).then(() => "none")]), "none");
    assertEquals(client.received, []);
    await Promise.all(calls);
    assertEquals(client.received, ["a"]);
  });

  it("a result waits for its own write, not only for an earlier one", async () => {
    const env = await new TestCluster(storageObject).start();
    await env.k.values();
    env.world.pause(env.third.name, 100);
    const first = env.k.set("a", 1);
    await env.advance(50);
    env.owner.runtime.data.leading(env.owner.cluster.partition("k"))!.append = never;
    await Promise.all([first, assertFails(env.k.set("b", 1), "notSaved", "unknown")]);
  });

  it("two kinds with the same key share neither data nor alarms", async () => {
    const env = await new TestCluster(storageObject).start();
    const kinds = ["cart", "wishlist"];
    const remotes = kinds.map((kind) =>
      env.members.map(({ cluster }) =>
        objects(cluster, kind, ({ storage, alarm, alarms }) => ({
          write: () => (storage.set("name", kind), alarm("a", new Date(1e13 + kind.length))),
          read: () => [storage.get("name"), Number(alarms().get("a")) - 1e13],
        })).get("k")
      )[0]!
    );
    for (const remote of remotes) await remote.write();
    await env.move(env.third);
    assertEquals(await Promise.all(remotes.map(({ read }) => read())), [
      ["cart", 4],
      ["wishlist", 8],
    ]);
  });

  it("a short body is sent with its head, and waits for no later write", async () => {
    const env = await new TestCluster(storageObject).start();
    await env.k.values();
    env.world.pause(env.third.name, 100);
    const first = env.k.set("a", 1);
    const response = env.k.fetch(new Request("http://localhost/"));
    await env.advance(50);
    const data = env.owner.runtime.data.leading(env.owner.cluster.partition("k"))!;
    data.append = never;
    await Promise.all([first, assertFails(env.k.set("b", 1), "notSaved", "unknown")]);
    assertEquals(await (await response).json(), 1);
  });

  it("the writes of one turn are atomic, whenever the owner crashes", async () => {
    const counts = new Set<number>();
    for (const afterMs of [0, 0.4, 0.7, 1, 3]) {
      const env = await new TestCluster(storageObject).start();
      await env.k.values();
      const call = env.k.fill(["a", "b", "c"], 1).catch(() => {});
      await env.advance(afterMs);
      env.world.crash(env.owner.name);
      await Promise.all([call, env.advance(10)]);
      counts.add((await env.k.values()).length);
    }
    assertEquals(counts, new Set([0, 3]));
  });

  it("what an owner writes when it wakes after its lease is refused", async () => {
    const env = await new TestCluster(storageObject).start();
    await env.k.values();
    const late = assertFails(env.k.setLater("a", "old"), "ownerLost", "unknown");
    await env.advance(50);
    env.world.pause(env.owner.name, 10_000);
    await late;
    await env.k.set("a", "new");
    await env.advance(12_000);
    await env.move(env.owner);
    assertEquals(await env.owner.get("k").values(), ["new"]);
  });

  it("an object that restarts under the same token sees the writes that were in flight", async () => {
    const env = await new TestCluster(storageObject).start();
    await env.k.values();
    env.world.pause(env.third.name, 1_500);
    const first = assertFails(env.k.append(1), "ownerLost", "unknown");
    await env.advance(50);
    env.owner.host.owner.ownedPartitions.get(env.owner.cluster.partition("k"))!.drop(); // as when a renewal is late
    await first;
    await env.k.append(2);
    assertEquals(await env.k.values(), [1, 2]);
  });

  it("after a refused write callers get an unknown outcome, and then see what is stored", async () => {
    const env = await new TestCluster(storageObject).start();
    await env.k.set("a", 1);
    const client = await new Client().connect(env.k);
    const data = env.owner.runtime.data.leading(env.owner.cluster.partition("k"))!;
    const append = data.append.bind(data);
    data.append = () => "overloaded";
    await assertFails(env.k.set("a", 2), "notSaved", "unknown");
    assertEquals(await env.k.values(), [1]);
    assertEquals([client.received, client.closedWith?.[0]], [[], 1012]);

    data.append = (sets) => env.owner.sleep(12_000).then(() => append(sets) as Promise<boolean>);
    await assertFails(env.k.set("a", 3), "notSaved", "unknown");
    await assertFails(env.k.values(), "notSaved", "not-done");
    await env.advance(2_100);
    assertEquals(await env.k.values(), [3]);
    assertEquals(env.owner.host.owner.services.counts.failedWrites, 2);
  });

  it("without a majority writes go on until the lease ends, and are kept; then all is refused", async () => {
    const env = new TestCluster(storageObject);
    for (const name of ["a", "b"]) await env.join(name, { replicas: 2 });
    for (const name of ["c", "d", "e"]) await env.join(name, { replicas: 2, weight: 0 });
    env.gateway = env.members[0]!;
    await env.advance(15_000);
    await env.k.append(0);
    env.world.split(["a", "b"], ["c"], ["d"], ["e"]);
    await env.advance(1_000);
    await env.k.append(1);
    await env.advance(2_500);
    const { nowMs } = env;
    await assertFails(env.k.append(2), "noMajority", "not-done");
    assertLessOrEqual(env.nowMs - nowMs, 1_500);
    env.world.split();
    await env.advance(10_000);
    assertEquals(await env.k.values(), [0, 1]);
  });

  it("too large a value or object throws with size and limit; a full member still deletes", async () => {
    const env = await new TestCluster(storageObject).start(1);
    const { k } = env;
    await k.set("a", new Uint8Array(1 << 20));
    await assertRejects(
      () => k.set("a", new Uint8Array(1_048_577)),
      ClusterError,
      "1048576 bytes: current value is 1048577",
    );
    await assertRejects(() => k.set("a", undefined), TypeError);
    await k.fill(range(15).map(String), 1_000_000);
    await assertRejects(
      () => k.fill(["more"], 1_000_000),
      ClusterError,
      "16777216 bytes: current value is 170",
    );
    env.owner.runtime.data.replicas.maxBytes = 1_000_000;
    await env.advance(1_000);
    await assertRejects(() => k.set("b", 1), ClusterError, "is full");
    await k.clear();
    await env.advance(1_000);
    await k.set("b", 1);
    assertEquals(await k.values(), [1]);
  });

  it("all replicas are replaced under load: no call fails, nothing is lost", async () => {
    const env = await new TestCluster(storageObject).start();
    await env.gateway.cluster.pauseRebalancing(0);
    const old = [...env.members];
    env.gateway = await env.join("gateway", { weight: 0 });
    let count = 0, isDone = false;
    const load = async () => {
      while (!isDone) await Promise.all([env.k.append(count++), env.advance(10)]);
    };
    const replace = async () => {
      for (const { name, cluster } of old) {
        await env.join(`next ${name}`);
        await cluster.close();
      }
    };
    await Promise.all([load(), replace().finally(() => isDone = true)]);
    assert(count > 5);
    assertEquals(await env.k.values(), range(count));
  });

  it("objects without storage have none, and leave their partition without data", async () => {
    const { gateway: { cluster, runtime } } = await new TestCluster(storageObject).start(1);
    const k = objects(cluster, "light", (self) => ({
      read: () => self.storage.size,
      wake: () => self.alarm("a", new Date()),
    }), { storage: false }).get("k");
    for (const call of [k.read, k.wake]) await assertRejects(call, TypeError, "'storage'");
    assertEquals(runtime.data.hasData(cluster.partition("k")), false);
  });
});
