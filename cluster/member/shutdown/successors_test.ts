// @ts-nocheck: test code
import { assert, assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { addrOf, Machines } from "../../acceptance/_harness.ts";
import { internalsOf } from "../internals.ts";

const KEYS = Array.from({ length: 30 }, (_, i) => `k${i}`);

/** A cluster whose discovery lists the members in `listed.names`. */
async function deployed(names, options = {}, keys = KEYS) {
  const listed = { names };
  const discovery = {
    source: "test",
    discover: () => Promise.resolve([...listed.names].map(addrOf)),
  };
  const machines = await Machines.with(names, {
    seeds: [],
    discovery,
    minClusterSize: names.length,
    partitions: 4,
    ...options,
  });
  const { time } = machines;
  const each = (name, act) =>
    time.during(Promise.all(keys.map((key) => act(machines.of(name).cluster.store("s"), key))));
  await each("a", (store, key) => store.set(key, key));
  /** Resolves to the milliseconds that it took. */
  const stop = async (names, signal) => {
    const sinceMs = time.nowMs;
    await Promise.all([...names].map(async (name) => {
      const { cluster } = machines.of(name);
      if (signal) internalsOf(cluster, "test").signalled(signal);
      await cluster.close();
      machines.kill(name);
    }));
    return time.nowMs - sinceMs;
  };
  const assertKept = async (name) =>
    assertEquals(await each(name, (store, key) => store.get(key)), keys);
  return { machines, time, listed, stop, assertKept };
}

describe("members with the last replicas", () => {
  for (const [old, fresh] of [["abc", "def"], ["abc", "d"], ["a", "d"]]) {
    it(`wait for successors that were just listed (${old} to ${fresh})`, async () => {
      const { machines, time, listed, stop, assertKept } = await deployed(old);
      listed.names += fresh;
      const stopped = stop(old);
      await machines.advance(8_000);
      for (const name of fresh) machines.start(name);
      assert(await time.during(stopped) < 15_000);
      await assertKept("d");
    });
  }

  for (
    const [old, fresh, busyMs] of [
      ["abc", "def", 3_000],
      ["abc", "def", 10_000],
      ["abc", "d", 6_000],
      ["a", "de", 6_000],
      ["a", "d", 6_000],
    ]
  ) {
    it(`wait for successors that are busy for ${busyMs} ms (${old} to ${fresh})`, async () => {
      const { machines, time, listed, stop, assertKept } = await deployed(old);
      await time.during(machines.of("a").cluster.pauseRebalancing(60_000));
      listed.names += fresh;
      for (const name of fresh) machines.start(name);
      await machines.advance(2_000);
      for (const name of fresh) machines.of(name).sim.pause(busyMs);
      assert(await time.during(stop(old)) < busyMs + 8_000);
      await assertKept("d");
    });
  }

  it("go on after their own sessions have expired", async () => {
    const loaded = Promise.withResolvers();
    const { machines, time, listed, stop, assertKept } = await deployed("abc", {
      hooks: { partitionAssigned: ({ cluster }) => cluster.self.name > "c" && loaded.promise },
    });
    await time.during(machines.of("a").cluster.pauseRebalancing(60_000));
    listed.names += "def";
    for (const name of "def") machines.start(name);
    await machines.advance(2_000);
    const stopped = stop("abc");
    const old = [..."abc"].map((name) => machines.of(name));
    await machines.within(5_000, () => old.every(({ strategy }) => !strategy.hasVote), 1);
    for (const { sim } of old) sim.pause(6_000);
    await machines.within(
      5_900,
      () => machines.of("d").cluster.members.filter(({ live }) => live).length === 3,
    );
    assert(machines.of("d").cluster.partitions.some(({ leader }) => leader === undefined));
    loaded.resolve();
    assert(await time.during(stopped) < 20_000);
    await assertKept("d");
  });

  it("wait for an unlisted process that has sent a hello", async () => {
    const { machines, time, stop, assertKept } = await deployed("a");
    const { sim } = machines.start("d");
    await machines.within(2_000, () => machines.of("a").strategy.candidates.length > 0, 0.1);
    sim.pause(1_500);
    await time.during(stop("a", "SIGINT"));
    await assertKept("d");
  });

  it("give up within drainTimeoutMs, and log the loss", async () => {
    const { machines, time, listed, stop } = await deployed("a");
    const { log } = machines.of("a");
    listed.names += "d";
    const tookMs = await time.during(stop("a"));
    assert(tookMs > 20_000 && tookMs < 25_000, `${tookMs}`);
    assertMatch(
      log.join("\n"),
      /waiting for a successor.*10\.0\.0\.4.*\n.*is lost.*"partitions":4/,
    );
  });

  it("wait for a fixed seed that never ran only after SIGTERM", async () => {
    for (const signal of [undefined, "SIGINT", "SIGTERM"]) {
      const { time, stop } = await deployed("ab", {
        seeds: [..."abc"].map(addrOf),
        discovery: undefined,
      });
      assertEquals(await time.during(stop("ab", signal)) > 5_000, signal === "SIGTERM");
    }
  });
});

describe("a shutdown waits for no successor", () => {
  it("when the listed members stop together, or one after another", async () => {
    for (const groups of [["abc"], ["a", "b", "c"]]) {
      const { time, stop } = await deployed("abc");
      for (const names of groups) assert(await time.during(stop(names, "SIGTERM")) < 2_500);
    }
  });

  it("when a majority has crashed, and the rest stop together", async () => {
    const { machines, time, stop } = await deployed("abcde");
    machines.kill("abc");
    assert(await time.during(stop("de", "SIGTERM")) < 5_000);
  });

  for (
    const [name, signal, options, keys] of [
      ["after SIGINT", "SIGINT"],
      ["with persistence", "SIGTERM", { disk: true }],
      ["without data", "SIGTERM", {}, []],
    ]
  ) {
    it(name, async () => {
      const { time, listed, stop } = await deployed("a", options, keys);
      listed.names += "d";
      await time.advance(3_000);
      assert(await time.during(stop("a", signal)) < 200);
    });
  }
});

describe("a lone member with persistence", () => {
  for (const advertises of [undefined, "127.0.0.1:1"]) {
    const where = advertises ? "on loopback" : "in a network";
    it(`listens for a second at each restart, but waits for no lease (${where})`, async () => {
      const options = { disk: true, advertises, ...advertises && { discovery: undefined } };
      const { machines, time, stop, assertKept } = await deployed("a", options);
      for (let restarts = 0; restarts < 3; restarts++) {
        await time.during(stop("a"));
        const sinceMs = time.nowMs;
        const { started, cluster } = machines.start("a");
        await time.during(started.then(() => cluster.store("s").set("other", 1)));
        await assertKept("a");
        const tookMs = time.nowMs - sinceMs;
        assert(tookMs >= 1_000 && tookMs < 1_500, `${tookMs}`);
      }
    });
  }
});
