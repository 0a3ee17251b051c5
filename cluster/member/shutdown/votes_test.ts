// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { isThreaded } from "../../../tests/support/mode.ts";
import { assertSays, Machines } from "../../acceptance/_harness.ts";

const KEYS = Array.from({ length: 30 }, (_, i) => `k${i}`);
const EVICT_AFTER_MS = 20_000;
/** Well below the lease of 2.5 s, and below the 2 s after which a member misses its quorum. */
const QUICK_MS = 1_000;
/** A restarted member listens this long before an election. */
const LISTEN_MS = 1_000;

async function persistent(names, options = {}) {
  const machines = await Machines.with(names, {
    disk: true,
    partitions: 6,
    evictAfterMs: EVICT_AFTER_MS,
    ...options,
  });
  const { time } = machines;
  const each = (name, act) =>
    time.during(Promise.all(KEYS.map((key) => act(machines.of(name).cluster.store("s"), key))));
  await each("a", (store, key) => store.set(key, key));
  const nameOf = ({ cluster }) => cluster.self.name;
  const leader = () => machines.all.find(({ strategy }) => strategy.controller?.self);
  return {
    machines,
    time,
    controller: () => nameOf(leader()),
    voters: () => leader().strategy.summary.voters.map(([id]) => id[0]).sort().join(""),
    /** The running members, the controller first. */
    ranked: () => [leader(), ...machines.all.filter((one) => one !== leader())].map(nameOf),
    async stop(names, how = "close", limitMs = QUICK_MS) {
      const sinceMs = time.nowMs;
      await time.during(Promise.all([...names].map(async (name) => {
        await machines.of(name).cluster[how]();
        machines.kill(name);
      })));
      assert(time.nowMs - sinceMs < limitMs, `${names} took ${time.nowMs - sinceMs} ms`);
    },
    async assertServes(name, withinMs) {
      const sinceMs = time.nowMs;
      await time.during(machines.of(name).started);
      assertEquals(await each(name, (store, key) => store.get(key)), KEYS);
      await each(name, (store, key) => store.set(key, key));
      assert(time.nowMs - sinceMs < withinMs, `${time.nowMs - sinceMs} ms`);
    },
  };
}

describe("a member with persistence that closes", () => {
  it("keeps its vote, so the cluster survives the controller's failure during its restart", async () => {
    const { machines, ranked, stop, voters, assertServes } = await persistent("abc");
    const [controller, restarted, other] = ranked();
    await stop(restarted);
    await machines.advance(5_000);
    assertEquals(voters(), "abc");
    machines.kill(controller);
    machines.start(restarted);
    await assertServes(other, 10_000);
  });

  it("hands off Raft's leadership, and ends its session", async () => {
    const { machines, ranked, stop, voters, assertServes } = await persistent("abc");
    const [controller, other] = ranked();
    await stop(controller);
    assertEquals(voters(), "abc");
    await assertServes(other, 200);
    assertEquals(machines.of(other).cluster.members.filter(({ live }) => live).length, 2);
  });

  it("keeps its vote if it was configured without weight", async () => {
    const { machines, stop, voters } = await persistent("ab");
    machines.start("c", { weight: 0 });
    await machines.advance(3_000);
    await stop("c");
    assertEquals(voters(), "abc");
  });

  for (const rank of [0, 1]) {
    it(`gives its vote to a spare first (${rank === 0 ? "controller" : "follower"})`, async () => {
      const { machines, ranked, stop, voters } = await persistent("abcd");
      const name = ranked().filter((one) => machines.of(one).strategy.hasVote)[rank];
      await stop(name);
      assertEquals(voters(), "abcd".replace(name, ""));
    });
  }

  it("gives its vote to a member that joins later", async () => {
    const { machines, stop, voters } = await persistent("abc");
    await stop("c");
    machines.start("d");
    await machines.within(3_000, () => voters() === "abd");
  });

  it("gives the only vote to the other of two members", async () => {
    const { ranked, stop, voters } = await persistent("ab");
    const [controller, other] = ranked();
    await stop(controller);
    assertEquals(voters(), other);
  });

  it("gives up its vote if another voter was evicted after a crash", async () => {
    const { machines, stop, voters } = await persistent("abc");
    machines.kill("c");
    await machines.advance(EVICT_AFTER_MS + 8_000);
    assertEquals(voters(), "abc");
    await stop("b");
    assertEquals(voters(), "a");
  });

  it("tells its server to keep listening only if the majority needs it", async () => {
    const { machines, time } = await persistent("abc");
    const needs = [];
    for (const name of "ab") {
      const drain = ({ needsServer }) => needs.push(needsServer);
      await time.during(machines.of(name).cluster.close({ drain }));
    }
    // A member with a thread has its own port, so it never needs the application's server.
    assertEquals(needs, [false, !isThreaded()]);
  });
});

describe("the voters of a persistent cluster shrink", () => {
  it("at once after leave()", async () => {
    const { stop, voters } = await persistent("abc");
    await stop("c", "leave", 5_000);
    assertEquals(voters().length, 1);
  });

  it("at once when a drained member closes", async () => {
    const { machines, time, stop, voters } = await persistent("abc");
    await time.during(machines.of("a").cluster.drain("c"));
    await stop("c");
    assertEquals(voters().length, 1);
  });

  it("without a health reason for a drained member, which remove() still finds", async () => {
    const { machines, time, stop } = await persistent("abc");
    const { cluster } = machines.of("a");
    await time.during(cluster.drain("c"));
    await stop("c");
    await machines.advance(3_000);
    assertEquals(cluster.health, {
      status: "healthy",
      ready: true,
      reasons: [],
      failureTolerance: 0,
    });
    await time.during(cluster.remove("c"));
  });

  it("with each eviction of a member that has closed", async () => {
    const { machines, stop, voters, assertServes } = await persistent("abcde");
    for (const [name, before, after] of [["e", 5, 3], ["d", 3, 3], ["c", 3, 1], ["b", 1, 1]]) {
      await stop(name);
      assertEquals(voters().length, before);
      await machines.advance(EVICT_AFTER_MS + 5_000);
      assertEquals([voters().length, voters().includes(name)], [after, false]);
      await assertServes("a", 200);
    }
  });
});

describe("a persistent cluster that is stopped", () => {
  for (const names of ["ab", "abc", "abcd", "abcde"]) {
    const orders = {
      "together": (ranked) => [ranked],
      "from the controller on": (ranked) => ranked,
      "up to the controller": (ranked) => ranked.toReversed(),
    };
    for (const [how, order] of Object.entries(orders)) {
      it(`${how} stops and starts quickly (${names.length} members)`, async () => {
        const { machines, ranked, stop, assertServes } = await persistent(names);
        for (const group of order(ranked())) await stop(group);
        for (const name of names) machines.start(name);
        for (const name of names) await assertServes(name, 2_000);
      });
    }
  }

  it("in turn starts again without any one disk", async () => {
    for (const lost of "abc") {
      const { machines, stop, assertServes } = await persistent("abc");
      for (const name of "abc") await stop(name);
      const rest = "abc".replace(lost, "");
      for (const name of rest) machines.start(name);
      // A loaded replica waits for the other in-sync one, or for its eviction.
      await assertServes(rest[0], lost === "a" ? LISTEN_MS + 2_000 : EVICT_AFTER_MS + 5_000);
    }
  });

  it("but for one member says that it needs another back", async () => {
    const { machines, stop, assertServes } = await persistent("abc");
    await stop("a");
    const { log } = machines.of("b");
    await stop("b");
    assert(log.some((line) => line.startsWith("no majority of the voters remains")), `${log}`);
    await machines.advance(EVICT_AFTER_MS + 5_000);
    assertSays(
      machines.of("c"),
      /no majority: start a .* or b .*; close\(\) has kept the vote of a and of b.*recover\(\)/,
    );
    machines.start("a");
    await assertServes("c", 5_000);
  });

  it("but for one member continues after recover()", async () => {
    const { machines, time, stop, assertServes } = await persistent("abc");
    for (const name of "ab") await stop(name);
    await machines.advance(5_000);
    await time.during(machines.of("c").cluster.recover());
    await assertServes("c", 10_000);
  });

  it("by a crash waits for the old leases, although an earlier process has closed", async () => {
    const { machines, time, stop, assertServes } = await persistent("abc");
    for (const name of "abc") await stop(name);
    for (const name of "abc") machines.start(name);
    await assertServes("c", 2_000);
    machines.kill("c");
    const sinceMs = time.nowMs;
    await time.during(machines.start("c").started);
    assert(time.nowMs - sinceMs > 1_800, `${time.nowMs - sinceMs} ms`);
  });
});
