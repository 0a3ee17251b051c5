// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf, range } from "../_harness.ts";
import { MAX_ROUND_MS, MIN_ROUND_CHANGES, ReplicationRounds } from "./replication_rounds.ts";

function manual(ledPartitions = 1) {
  const [deferred, timers, appends] = [[], new Set(), []];
  const clock = {
    setTimer(ms, fire) {
      const timer = { ms, fire };
      timers.add(timer);
      return () => timers.delete(timer);
    },
  };
  const defer = (act) => deferred.push(act);
  const rounds = new ReplicationRounds({ clock, defer, leaders: { size: ledPartitions } });
  return {
    rounds,
    deferred,
    timers,
    appends,
    write: (changes) => rounds.add({ flush: () => appends.push(rounds.sent(changes)) }),
    turn: () => deferred.splice(0).forEach((act) => act()),
  };
}

describe("ReplicationRounds", () => {
  it("holds the next round until every append of a large one is answered", () => {
    const { rounds, deferred, timers, appends, write, turn } = manual();
    write(MIN_ROUND_CHANGES - 1), write(1);
    assertEquals(deferred.length, 1);
    turn(), write(1), write(1);
    rounds.answered(appends[0]), turn();
    assertEquals(appends.length, 2);
    rounds.answered(appends[1]), turn();
    assertEquals([appends.length, timers.size], [4, 0]);
  });

  it("holds nothing behind a round that is small, or smaller than the number of led partitions", () => {
    const rows = [[1, MIN_ROUND_CHANGES - 1, 2], [300, 299, 2], [300, 300, 1]];
    for (const [led, changes, expected] of rows) {
      const { appends, write, turn } = manual(led);
      write(changes), turn(), write(1), turn();
      assertEquals(appends.length, expected);
    }
  });

  it("gives up on a round, whose late answer then ends no other", () => {
    const { rounds, timers, appends, write, turn } = manual();
    write(100), turn(), write(100);
    const [{ ms, fire }] = timers;
    fire(), turn(), write(1);
    rounds.answered(appends[0]), turn();
    assertEquals([ms, appends.length], [MAX_ROUND_MS, 2]);
  });

  it("waits neither for appends that fail at once, nor for those outside a round", () => {
    const { rounds, deferred, timers, appends, write, turn } = manual();
    rounds.add({ flush: () => (rounds.answered(rounds.sent(100)), write(1)) });
    turn(), turn();
    assertEquals([appends.length, timers.size, rounds.sent(100)], [1, 0, undefined]);
    rounds.release();
    assertEquals(deferred.length, 0);
  });

  it("lets a paused follower delay other partitions briefly, and only behind a burst", async () => {
    const { world, members } = await clusterOf("abcde", { partitions: 40 });
    const followerSetsOf = ({ partitions }) =>
      new Set(
        partitions.filter(({ leader }) => leader.self)
          .map(({ replicas }) => replicas.map(({ name }) => name).sort().join()),
      );
    const leader = members.find((member) => followerSetsOf(member).size > 1);
    const store = leader.store("s");
    const keys = range(2_000).map(String).filter((key) => leader.leader(key).self);
    const has = (key, member) => leader.replicas(key).some(({ name }) => name === member);
    const paused = [..."abcde"].find((name) =>
      new Set(keys.map((key) => has(key, name))).size === 2
    );
    const isStalled = (key) => has(key, paused);
    const healthy = keys.find((key) => !isStalled(key));
    await Promise.all(keys.map((key) => store.set(key, 0)));
    await world.advance(1_000);
    const writeMs = async () => {
      let [ms, isDone] = [0, false];
      store.set(healthy, 1).then(() => isDone = true);
      for (; !isDone && ms < 100; ms++) await world.advance(1);
      return ms;
    };
    const usualMs = await writeMs();
    world.pause(paused, 300);
    const burst = keys.filter(isStalled).map((key) => store.set(key, 1));
    await world.advance(1);
    const [behindMs, laterMs] = [await writeMs(), await writeMs()];
    assert(behindMs > usualMs && behindMs <= usualMs + MAX_ROUND_MS, `${usualMs}, ${behindMs}`);
    assertEquals(laterMs, usualMs);
    await world.advance(1_000);
    await Promise.all(burst);
  });
});
