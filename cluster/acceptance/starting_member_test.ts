// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../mod.ts";
import { addrOf, Machines } from "./_harness.ts";

const bytesOf = async (cluster) => await new Response(cluster.backup()).bytes();

describe("a member that has no state yet", () => {
  for (const thread of [false, true]) {
    it(`refuses to back up and to restore, and harms no data (thread: ${thread})`, async () => {
      const machines = await Machines.with("abc", { disk: true, thread });
      const { time } = machines;
      await time.during(machines.of("a").cluster.store("s").set("key", 1));
      const backup = await time.during(bytesOf(machines.of("a").cluster));
      machines.kill("abc");
      const { cluster, started } = machines.start("a");
      await machines.advance(2_000);
      for (
        const call of [() => bytesOf(cluster), () => cluster.restore(new Blob([backup]).stream())]
      ) {
        const { reason } = await assertRejects(() => time.during(call()), Error, "still starting");
        assertEquals(reason, "noMajority");
      }
      machines.start("b");
      await time.during(started);
      assertEquals(await time.during(cluster.store("s").get("key")), 1);
    });

    it(`computes a cache's values without storing them (thread: ${thread})`, async () => {
      const machines = await Machines.with("abc", { disk: true, thread });
      const { time } = machines;
      machines.kill("abc");
      const { cluster, started } = machines.start("a");
      const [cache, impatient] = [{}, { timeoutMs: 100 }]
        .map((options) => cluster.store("pages", { evict: "lru", ...options }));
      const values = [];
      const load = (store) => store.getOrSet("k", () => "origin").then((one) => values.push(one));
      await machines.advance(500);
      for (const store of [cache, impatient]) load(store);
      await machines.advance(200);
      assertEquals(values.length, 1);
      await machines.advance(10_000);
      load(cache);
      await machines.advance(10);
      assertEquals(values, ["origin", "origin", "origin"]);
      machines.start("b");
      await time.during(started);
      assertEquals(await time.during(cache.getOrSet("k", () => "stored")), "stored");
      assertEquals(await time.during(cache.get("k")), "stored");
    });

    it(`fails a cache's calls after the time of an ordinary start (thread: ${thread})`, async () => {
      const machines = await Machines.with("abc", { disk: true, thread });
      machines.kill("abc");
      const { cluster, started } = machines.start("a");
      const cache = cluster.store("pages", { evict: "lru" });
      const calls = [
        () => cache.get("k"),
        () => cache.set("k", 1),
        () => cache.list().next(),
        () => cache.clear(),
      ];
      const messages = [];
      const callAll = () => calls.map((call) => call().catch((e) => messages.push(e.message)));
      callAll();
      const kept = cluster.store("users").set("ada", 1);
      await machines.advance(9_000);
      assertEquals(messages, []);
      await machines.advance(1_100);
      callAll();
      cluster.store("pages").get("k").catch(({ message }) => messages.push(message));
      await machines.advance(10);
      assertEquals(messages.map((text) => text.includes("still starting")), Array(9).fill(true));
      machines.start("b");
      await machines.time.during(Promise.all([started, kept]));
      await machines.time.during(Promise.all(callAll()));
      assertEquals(messages.length, 9);
    });
  }
});

describe("a member whose list of peers is invalid", () => {
  const skipping = (valid) => ({
    seeds: [],
    minClusterSize: 1,
    discovery: {
      source: "file",
      discover({ onFailure }) {
        onFailure({ source: "file", error: new TypeError("line 1 is wrong"), isInvalid: true });
        return Promise.resolve([...valid].map(addrOf));
      },
    },
  });

  it("fails to start instead of bootstrapping, but joins through a valid entry", async () => {
    const machines = await Machines.with("a");
    const { started } = machines.start("b", skipping("b"));
    await assertRejects(() => machines.time.during(started), ClusterError, "line 1 is wrong");
    await machines.time.during(machines.start("c", skipping("ac")).started);
  });
});
